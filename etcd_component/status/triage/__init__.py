"""Hides symptoms, corrects advice for the situation, and chooses what to fix first. Pure."""
