"""The limits that etcd's configuration file sets."""

from __future__ import annotations

from etcd_component.shared.values.parsing import as_number, value_in


def max_learners(configuration: str) -> int:
    """How many learners etcd allows at a time, given the text of its configuration."""
    return as_number(value_in(configuration, "max-learners")) or 1


def quota_in(configuration: str) -> int:
    """The quota in etcd's configuration, in bytes; 0 if it has none."""
    return as_number(value_in(configuration, "quota-backend-bytes"))
