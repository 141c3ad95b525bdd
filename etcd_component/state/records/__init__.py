"""The records: what updates have left behind, as typed values for all decisions.

They hold no resource and name no step, so a decision does not depend on which resources an
interrupted update or destroy has left. `state.decoding` builds them once for each run.
"""
