"""The fence: a service that stops a member whose cluster was restored without it.

Such a member would otherwise keep serving the data from before the restore.
"""
