"""The plan for an update that follows an unfinished destroy, and keeps the cluster if it can."""
