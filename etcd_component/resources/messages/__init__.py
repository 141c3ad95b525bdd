"""The warnings, errors and summary that are shown while Pulumi runs."""
