"""The records: typed values for what updates have done, on which all decisions are based.

Records hold no resource and name no step, so a decision does not depend on which resources an
interrupted update or destroy has left. `state.decoding` builds them once for each run.
"""
