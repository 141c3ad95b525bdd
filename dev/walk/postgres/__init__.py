"""PostgreSQL under Patroni, as a client of the cluster of a walk."""
