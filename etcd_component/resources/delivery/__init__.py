"""Deliver the files of etcd's clients to the machines that run them, such as database servers.

A delivery writes the files and reloads the programs that read them. It runs before or after an
update's steps, and registers no Pulumi resources.
"""
