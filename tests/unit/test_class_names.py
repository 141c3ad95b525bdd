"""A class name has one meaning in the package, so that a search for it finds one type."""

import ast
from collections import defaultdict

from tests.unit.helpers.source_code import sources

SHARED = {
    # The same instance as it is declared, as a resource, and on its node.
    "Instance": {
        "model/cluster.py",
        "resources/steps/instance/__init__.py",
        "agent/runtime/instance.py",
    },
    # The declaration and the component. Both names are public.
    "Monitor": {"model/monitor.py", "resources/components/monitor.py"},
}


def test_no_two_classes_share_a_name():
    """A private name is exempt, because no other module uses it."""
    paths = defaultdict(set)
    for path, tree in sources().items():
        for node in tree.body:
            if isinstance(node, ast.ClassDef) and not node.name.startswith("_"):
                paths[node.name].add(path)
    repeated = {name: found for name, found in paths.items() if len(found) > 1}
    assert repeated == SHARED, "give the new class a name that says how it differs"
