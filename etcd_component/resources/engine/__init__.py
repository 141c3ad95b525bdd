"""Control over how Pulumi's engine orders, compares and stores resources."""
