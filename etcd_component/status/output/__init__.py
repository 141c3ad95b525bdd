"""This pure package renders reports as text and JSON, and the summary after an update."""
