"""This package plans the adoption of a running cluster, and refuses the edits that it rules out."""
