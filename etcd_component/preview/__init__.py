"""Pure functions that describe an update: its summary, and what the nodes would refuse."""
