"""Changes of etcd's minor version, in both directions."""
