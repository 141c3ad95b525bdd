"""The database servers of `make up PATRONI=1`."""
