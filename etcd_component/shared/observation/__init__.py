"""The one type for what was observed of a member."""
