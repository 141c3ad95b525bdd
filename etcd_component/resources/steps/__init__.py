"""These modules register the resources of a plan. They read no record of the last update."""
