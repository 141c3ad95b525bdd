"""The declared parameters and their fields, from which the reference and the schemas are made."""
