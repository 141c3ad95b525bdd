"""The manual as `etcd-cluster help` and the site read it."""
