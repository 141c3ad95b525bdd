"""The plan for a restore, and for the fencing of the machines that miss it."""
