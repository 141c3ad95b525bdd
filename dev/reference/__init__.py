"""Writes what follows from the declared parameters: reference, example stack, JSON Schemas."""
