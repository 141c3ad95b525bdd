"""Collection of the input for a status: the declared state, and what members and nodes report."""
