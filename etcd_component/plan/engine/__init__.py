"""Checks how Pulumi is used: its options, saved plans, several reviews and migrated states."""
