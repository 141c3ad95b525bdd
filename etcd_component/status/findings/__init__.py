"""The types of findings, and the pure functions that report them. `finders` lists the functions."""
