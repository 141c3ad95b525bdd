"""Reading, editing and watching files that another user may control."""
