"""A running etcd of another tool: what is found, and whether it can be adopted."""
