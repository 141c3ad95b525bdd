"""The examination of machines without a state, for an inspection, an adoption or a migration."""
