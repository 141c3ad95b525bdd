"""The table of rollbacks in docs/emergencies/troubleshooting.md, from the table of operations."""

from collections import defaultdict

from dev.reference.markdown import table
from etcd_component.cli.explanations import nouns
from etcd_component.shared.operations.operations import Operation
from etcd_component.shared.operations.row import Outcome
from etcd_component.shared.operations.table_rows import ROWS


def tables() -> dict[str, str]:
    """Return the table by the name of its marker. Operations with the same ways share a row."""
    ways: dict[Operation, list[Operation]] = defaultdict(list)
    for row in ROWS:
        if row.outcome is Outcome.TAKE_BACK:
            (half_done,) = row.when
            assert isinstance(half_done, Operation)
            ways[half_done] += row.asked
    alike = defaultdict(list)
    for half_done, found in ways.items():
        alike[" or ".join(nouns([each]) for each in found)].append(half_done)
    rows = ((nouns(operations), way) for way, operations in alike.items())
    return {"taken back": table(("a half-done", "is rolled back by"), rows)}
