"""Text for people and from people: lists of words, line breaks, suggestions, and pasted input."""
