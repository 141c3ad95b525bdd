"""The paths, disks and systemd units of a machine, and the problems that they can have."""
