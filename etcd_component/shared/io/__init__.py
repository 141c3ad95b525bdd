"""Input and output: files, printed lines, HTTPS through a proxy, and parallel requests."""
