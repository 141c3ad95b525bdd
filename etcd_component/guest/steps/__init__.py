"""The steps of a delivery: place the files, decide the changes, write them, and report."""
