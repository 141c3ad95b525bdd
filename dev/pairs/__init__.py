"""Half-done operations meet other operations and troubles, on lab nodes."""
