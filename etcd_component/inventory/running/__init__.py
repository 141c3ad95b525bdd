"""Generates the inventory with which a stack takes over (adopts) a running etcd cluster."""
