"""What a node measures for a diagnosis: one module for each probe, and their runner."""
