"""Pure functions that hide symptoms, correct advice, and choose what to fix first."""
