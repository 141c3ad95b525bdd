"""The plan for the adoption of a running cluster, and refusals of the edits that it rules out."""
