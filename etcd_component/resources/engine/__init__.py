"""These modules control how Pulumi's engine orders, compares and stores resources."""
