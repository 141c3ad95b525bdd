"""The arguments of the components, which go through the same validation as an inventory."""
