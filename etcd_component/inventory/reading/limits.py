"""How large an inventory may be. Below these limits the cost of a load is linear.

Each limit is checked by counting, before the work that it bounds. `docs/reference/inventory.md`
lists the limits, and `text/yaml_nodes.py` has those of YAML.
"""

from collections.abc import Mapping
from typing import Any, Final

from etcd_component.inventory.reading import host_ranges
from etcd_component.model.errors import ConfigurationError
from etcd_component.text.yaml_nodes import MAX_DEPTH, SPLIT, TOO_DEEP

MAX_BYTES: Final = 64 * 1024**2
"""The maximum size of one file."""
MAX_NAME: Final = 255
"""The maximum length of a group's or host's name.

It is limited because the name is copied into the location of every variable below it.
"""
MAX_GROUPS: Final = 20_000
MAX_HOSTS: Final = 100_000
"""The maximum number of entries below all `hosts`, after ranges are expanded."""
MAX_INSTANCES: Final = 10_000
MAX_NEIGHBOURS: Final = 100
"""The maximum number of instances on one machine, since all pairs of them are compared."""
MAX_FILES: Final = 20_000
"""The maximum number of files and directories for one name in `group_vars` or `host_vars`."""
MAX_FOLDER_BYTES: Final = 64 * 1024**2
"""The maximum total size of the parsed files in `group_vars` and `host_vars`."""


def find_violation(tree: Mapping[Any, Any]) -> tuple[str, str] | None:
    """Return the problem and the fix if the groups of an inventory exceed a limit."""
    if _is_too_deep(tree):
        return TOO_DEEP
    groups, hosts, instances = set[Any](), 0, 0
    pending = [tree]
    while pending:
        for name, body in pending.pop().items():
            groups.add(name)
            if len(groups) > MAX_GROUPS:
                return f"it exceeds the limit of {MAX_GROUPS} groups", SPLIT
            lines = _section(body, "hosts")
            for key in (name, *lines):
                if len(str(key)) > MAX_NAME:
                    problem = f"{str(key)[:40]}... exceeds the limit of {MAX_NAME} characters"
                    return problem, "shorten it"
            for key, line in lines.items():
                is_instance = isinstance(line, Mapping) and "etcd_seq" in line
                instances += is_instance
                hosts += 1 if is_instance else host_ranges.count(key) or 1
                if hosts > MAX_HOSTS:
                    problem = f"with {key}, it exceeds the limit of {MAX_HOSTS} hosts"
                    return problem, f"use smaller ranges, or {SPLIT}"
            pending.append(_section(body, "children"))
    if instances > MAX_INSTANCES:
        return f"its {instances} instances exceed the limit of {MAX_INSTANCES}", SPLIT
    return None


def too_many_neighbours(location: str) -> ConfigurationError:
    """Return the error for the first instance that exceeds MAX_NEIGHBOURS."""
    problem = f"its machine exceeds the limit of {MAX_NEIGHBOURS} instances"
    return ConfigurationError(location, problem, "use more machines")


def _section(body: Any, name: str) -> Mapping[Any, Any]:
    section = body.get(name) if isinstance(body, Mapping) else None
    if isinstance(section, str):
        return {section: None}
    return section if isinstance(section, Mapping) else {}


def _is_too_deep(tree: Mapping[Any, Any]) -> bool:
    """Return whether the nesting exceeds MAX_DEPTH.

    The YAML parser checks this for files. An inventory in the stack's settings bypasses that
    parser, so it needs this check.
    """
    level: list[Any] = [tree]
    for _ in range(MAX_DEPTH):
        level = [
            child
            for value in level
            for child in (value if isinstance(value, list) else value.values())
            if isinstance(child, dict | list)
        ]
    return bool(level)
