"""The refusing cells of the table, and the scenes in which the product has to obey each."""

from dataclasses import replace
from typing import NamedTuple

from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation
from etcd_component.shared.operations.row import OperationStage, Outcome, TableRow
from etcd_component.shared.operations.table_rows import ROWS


class Cell(NamedTuple):
    row: TableRow
    stage: OperationStage
    asked: Operation

    def __str__(self):
        return f"{self.row.name}:{self.stage.name.lower()}:{self.asked.value}"

    @property
    def key(self):
        return frozenset(self.row.when), self.stage, self.asked

    def isolate(self, monkeypatch):
        """Leave its row no other cell, which could print the same name."""
        alone = replace(self.row, asked=(self.asked,), stages=(self.stage,), not_advised=())
        monkeypatch.setattr(table, "ROWS", [alone if row is self.row else row for row in ROWS])

    def assert_named_in(self, refusals):
        assert any(f"[rule: {self.row.name}]" in str(each) for each in refusals), (
            f"nothing refuses by {self};"
            " see 'The rule behind a refusal' in docs/contributing/recipes.md"
        )


class Scenes(dict):
    """Functions that bring a cell about and return the product's refusal, by the cell's key."""

    def of(self, when, *asked, stage=OperationStage.PRESENT):
        def register(scene):
            self.update({(frozenset(when), stage, each): scene for each in asked})
            return scene

        return register


_REFUSING = [
    (row, stage) for row in ROWS if row.outcome is not Outcome.TAKE_BACK for stage in row.stages
]
REFUSED = [Cell(row, stage, each) for row, stage in _REFUSING for each in row.asked]
NOT_ADVISED = [Cell(row, stage, each) for row, stage in _REFUSING for each in row.not_advised]
