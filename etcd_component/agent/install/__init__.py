"""Installing an etcd instance on a machine, and uninstalling it."""
