"""The phases of `make up` on the lab, and the database servers of `make up PATRONI=1`."""
