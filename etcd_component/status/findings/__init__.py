"""This pure package declares the types of findings, and finds them. `finders` has the list."""
