"""A sample of the cells of `dev/pairs/run`."""

import pytest

from dev.pairs import cells
from dev.pairs.runner import Runner
from tests.live.sampled_pairs import SAMPLE

pytestmark = pytest.mark.slow


def test_sample_of_half_done_operations_ends_well(nodes, tmp_path):
    (tmp_path / "site").mkdir()
    runner = Runner(nodes, tmp_path / "site", tmp_path)
    try:
        results = [runner.run(cell) for cell in cells.matching(cells.every_cell(), SAMPLE)]
    finally:
        runner.close()
    assert [str(result) for result in results if result.causes] == [], f"see {tmp_path}"
