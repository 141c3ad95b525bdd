"""Whether a member may stop, leave, move or change its version."""
