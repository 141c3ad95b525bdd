"""Root, roles and users in etcd."""
