"""The rules for which operation may run while another is half done, or the cluster has a fault."""
