"""The member's data: its directory, its owner, and the free space in its database."""
