"""Code that the Pulumi program shares with the agent, the program `etcd-node` on each node.

It may use only the standard library of Python 3.9.
"""
