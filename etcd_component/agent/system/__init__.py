"""The machine, whatever runs on it: files, processes, systemd, output."""
