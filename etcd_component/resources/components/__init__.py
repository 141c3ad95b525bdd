"""The components and functions that Pulumi programs call, and their arguments."""
