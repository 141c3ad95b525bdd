"""Guards that protect members and their data while the engine runs, even without a review."""
