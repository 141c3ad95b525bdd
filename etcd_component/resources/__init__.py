"""This package defines the Pulumi resources. Only it and the program import Pulumi.

Released programs import `sdk`, and released plugins import `provider`, so those two cannot move.
"""
