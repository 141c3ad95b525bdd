"""The edits that make Patroni demote a primary, with their refusals and warnings."""
