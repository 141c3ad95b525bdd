"""Checks of the use of Pulumi: options, saved plans, reviews and migrated states."""
