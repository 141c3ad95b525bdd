"""A review plans and checks an update before its resources are registered."""
