"""Which operation may run while another one is under way, or the cluster is in trouble."""
