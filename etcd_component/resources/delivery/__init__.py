"""What an update does on the servers of clients around its steps. It registers no resource."""
