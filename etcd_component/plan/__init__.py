"""The plan: what an update will do, and which edits it must refuse.

The plan is computed from the configuration (the model) and from what Pulumi's state says about
earlier updates (the record).
"""
