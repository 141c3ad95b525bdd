"""Room in a database and on its disk: the quota, free space and defragmentation."""
