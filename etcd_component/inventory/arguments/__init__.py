"""Loads the Python arguments of `EtcdCluster` and `Monitor`, validated like an inventory."""
