"""Drop-ins for etcd's systemd unit, and units of other tools that conflict with it."""
