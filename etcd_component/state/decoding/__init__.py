"""Pure functions that turn the resources in the state into `state.records`.

Every run decodes everything, so a value that is encrypted or missing must give an empty field and
no error.
"""
