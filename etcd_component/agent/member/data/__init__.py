"""The member's data: its directory, its owner, and the room in its database."""
