"""The review: the phase that plans and checks an update before its resources are registered."""
