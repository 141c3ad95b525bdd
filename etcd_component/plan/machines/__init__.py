"""The plan for the claims of machines, and checks of those that are new, replaced or down."""
