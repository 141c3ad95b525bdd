"""The readings of the probes, and the one list of the causes that they can show."""
