"""Pure functions that render reports as text and JSON, and the summary after an update."""
