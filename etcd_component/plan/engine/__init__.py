"""Checks of how Pulumi is used: its options, saved plans, and migrated states."""
