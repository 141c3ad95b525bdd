"""The plan for preparing machines, and checks of machines that are new, replaced or down."""
