"""All types of finding that the status can report."""

from importlib import import_module
from pkgutil import walk_packages

from etcd_component.shared import diagnosis
from etcd_component.shared.diagnosis.finding_type import FindingType
from etcd_component.shared.operations.operations import INTERRUPTIBLE, Operation
from etcd_component.status import findings
from etcd_component.status.findings.operations.unfinished import UNFINISHED

HALF_DONE = tuple(
    each for each in (*INTERRUPTIBLE, Operation.REPAIR) if each is not Operation.DEFRAG
)
"""The operations that the status can report as unfinished."""


def declared_types() -> set[FindingType]:
    """Return the types that are constants of a module, in any subfolder."""
    return {
        value
        for package in (findings, diagnosis)
        for module in walk_packages(package.__path__, f"{package.__name__}.")
        for value in vars(import_module(module.name)).values()
        if isinstance(value, FindingType)
    }


def all_types() -> list[FindingType]:
    """Return the declared types and those of half-done operations, sorted by key."""
    types = declared_types() | {UNFINISHED[each] for each in HALF_DONE}
    return sorted(types, key=lambda each: each.key)
