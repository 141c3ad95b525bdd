"""Sizes, times and other plain values, read from text and written as text."""
