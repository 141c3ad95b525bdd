"""Host keys: where they are found, and which of them a login accepts."""
