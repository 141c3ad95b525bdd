"""Programs call these components and functions, and pass them these arguments."""
