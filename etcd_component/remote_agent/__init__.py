"""Packs the agent into one file, builds the commands that run it, and calls it over SSH.

The agent is the program `etcd-node`, which does the work on each node.
"""
