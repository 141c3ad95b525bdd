"""Finding a server's etcd clients, and reading how each is configured."""
