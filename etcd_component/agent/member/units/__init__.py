"""Drop-ins for etcd's unit, and the units of other tools that are in its way."""
