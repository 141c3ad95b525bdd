"""The fence: a member whose cluster was restored without it must not serve its former data."""
