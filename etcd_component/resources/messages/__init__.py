"""These modules show warnings, errors and the summary while Pulumi runs."""
