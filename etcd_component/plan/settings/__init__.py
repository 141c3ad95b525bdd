"""The plan and the checks for changes of etcd's settings and version, zones and timers."""
