"""Runs a preview, an update or a destroy, and shows the events of Pulumi to a person.

A step is a Pulumi resource that runs one command on a machine.
"""
