"""This pure package hides symptoms, corrects advice, and chooses what to fix first."""
