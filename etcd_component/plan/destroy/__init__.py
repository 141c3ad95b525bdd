"""The plan of what an update can take back after a destroy that has not finished."""
