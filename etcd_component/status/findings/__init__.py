"""Declares the types of findings, and finds them. `finders` lists the functions. Pure."""
