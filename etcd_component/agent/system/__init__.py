"""Access to the machine, independent of etcd: files, processes, systemd, output."""
