"""What can be restored: its sources, their database files, and whether they fit."""
