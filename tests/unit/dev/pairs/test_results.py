"""A run of cells can be resumed from its file of results."""

from dev.pairs import results
from dev.pairs.results import Result


def test_last_result_of_a_cell_counts(tmp_path):
    file = tmp_path / "results.jsonl"
    assert results.read(file) == {}
    for cell, causes in (
        ("a", ("health",)),
        ("b", ("advice", "preview", "preview")),
        ("a", ()),
        ("not selected", ()),
    ):
        results.append(file, Result(cell, causes, "", 1, 30))
    with file.open("a") as lines:
        lines.write('{"cell": "c", "causes": [], "guesses": 1}\n')

    first, counts, *causes = results.summary(["a", "b", "c"], results.read(file))

    assert first == "failed: b: advice, preview"
    assert counts == "3 cells: 1 passed, 1 failed, 1 not run"
    assert causes == ["    1 advice", "    1 preview"]
