"""The registration of a plan's resources. The plan decides what each step has to do."""
