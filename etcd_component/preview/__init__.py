"""What an update will do, in words: its summary, and what the nodes would refuse. Pure."""
