"""Runs a preview, an update or a destroy, and shows the events of Pulumi to a person."""
