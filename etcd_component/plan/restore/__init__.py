"""This package plans a restore, and the fencing of the machines that miss it."""
