"""etcd's process: its start, its readiness and its stop, and temporary ways to run it."""
