"""The delivery of files to the servers of clients, and what stays valid until they use them."""
