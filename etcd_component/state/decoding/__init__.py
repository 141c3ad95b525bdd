"""From the resources in the state to `state.records`. Pure.

Every run decodes everything, so a value that is encrypted or missing must give an empty field and
no error.
"""
