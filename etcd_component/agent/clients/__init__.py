"""Commands that show whether Patroni still reaches etcd while the members change their TLS."""
