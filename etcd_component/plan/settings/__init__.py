"""This package plans and checks changes of etcd's settings and version, zones and timers."""
