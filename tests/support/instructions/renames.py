"""Edits an inventory as the errors about former names say."""

import copy
import functools
import re

_ERROR = re.compile(r"(\w+\.vars\.[\w.]+): this (parameter|kind) was renamed\b.*? write (\w+)")


def follow_renames(inventory, errors):
    """Return the inventory with each rename that the text `errors` gives, and no other edit."""
    inventory = copy.deepcopy(inventory)
    renames = set(_ERROR.findall(" ".join(errors.split())))
    assert renames, errors
    for location, what, present in renames:
        *path, key = location.split(".")
        parent = functools.reduce(dict.__getitem__, path, inventory)
        if what == "parameter":
            parent[present] = parent.pop(key)
        else:
            parent[key] = present
    return inventory
