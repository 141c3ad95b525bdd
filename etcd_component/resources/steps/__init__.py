"""The registration of a plan's resources. No module here reads a record of the last update."""
