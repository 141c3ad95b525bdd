"""This package plans the claims of machines, and checks those that are new, replaced or down."""
