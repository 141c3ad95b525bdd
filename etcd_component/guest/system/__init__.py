"""The server's users, processes, units and mounts."""
