"""From the variables of a group to the model: clusters, their sections, and the monitor."""
