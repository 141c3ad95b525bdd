"""The check for a damaged state, which Pulumi can export but refuses to update."""

from collections.abc import Mapping
from itertools import chain
from typing import Any

from etcd_component.advice.text import Text
from etcd_component.model import resource_names
from etcd_component.model.errors import ReportedError


def require(deployment: Mapping[str, Any], stack: str) -> None:
    """Raise ReportedError if a resource refers to another that does not come before it."""
    earlier: set[str] = set()
    for resource in deployment.get("resources") or ():
        if missing := _references(resource) - earlier:
            name, needed = map(resource_names.of_urn, (resource["urn"], min(missing)))
            raise ReportedError(
                Text(
                    "the state of the stack {stack} is damaged: {name} depends on {needed}, which"
                    " is missing or out of order. Fix: run {pulumi:state repair --stack {stack}},"
                    " which changes no machine, and then repeat the command that failed",
                    stack=stack,
                    name=name,
                    needed=needed,
                )
            )
        earlier.add(resource["urn"])


def _references(resource: Mapping[str, Any]) -> set[str]:
    by_input = (resource.get("propertyDependencies") or {}).values()
    lists = filter(None, (resource.get("dependencies"), *by_input))
    return set(filter(None, (resource.get("parent"), resource.get("deletedWith"), *chain(*lists))))
