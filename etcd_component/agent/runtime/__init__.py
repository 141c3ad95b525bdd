"""What every command runs in: the frame, and the records of whom the machine belongs to."""
