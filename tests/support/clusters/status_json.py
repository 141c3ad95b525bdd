"""Checks the output of `status --json` against its schema."""

import functools
import json

from jsonschema import Draft7Validator

from dev.reference.status_schema import schema


@functools.cache
def _validator():
    Draft7Validator.check_schema(schema())
    return Draft7Validator(schema())


def violations(document):
    """Return where the document, as it would be printed, differs from the schema."""
    errors = _validator().iter_errors(json.loads(json.dumps(document)))
    return [f"{each.json_path}: {each.message}" for each in errors]
