"""What is where on a machine: paths, disks, units, and the problems that they can have."""
