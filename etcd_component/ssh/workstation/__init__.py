"""The programs, processes and paths of the computer that runs Pulumi."""
