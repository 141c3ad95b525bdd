"""Plans and checks changes of etcd's settings, its version, the zones and the timers."""
