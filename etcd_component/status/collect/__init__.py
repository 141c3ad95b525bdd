"""The reading of what the stack declares, and the queries of its members and nodes."""
