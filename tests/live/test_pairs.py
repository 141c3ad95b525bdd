"""A sample of the cells of `make test-pairs`, with a fixed seed."""

from random import Random

import pytest

from dev.pairs import cells
from dev.pairs.runner import Runner

pytestmark = [pytest.mark.feature("half-done"), pytest.mark.slow]

SEED = 50267
"""Half an upgrade, and half a downgrade with a full database."""
SAMPLE = Random(SEED).sample(cells.matching(cells.every_cell(), ["created:*:revert"]), 2)


def test_sample_of_half_done_operations_ends_well(nodes, tmp_path):
    (tmp_path / "site").mkdir()
    runner = Runner(nodes, tmp_path / "site", tmp_path)
    try:
        results = [runner.run(cell) for cell in SAMPLE]
    finally:
        runner.close()
    assert [str(result) for result in results if result.causes] == [], f"see {tmp_path}"
