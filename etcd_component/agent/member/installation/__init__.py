"""The member's installed files: etcd's programs and configuration, and their checksums."""
