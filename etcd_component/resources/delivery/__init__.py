"""What an update does on the servers of clients after its steps. It registers no resource."""
