"""The types of findings, and the pure functions that find them. `finders` has the list."""
