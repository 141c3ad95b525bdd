"""The Pulumi resources. Only this package and the program import Pulumi.

Released programs import `sdk`, and released plugins import `provider`, so those two cannot move.
"""
