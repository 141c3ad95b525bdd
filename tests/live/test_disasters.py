"""After each disaster, the Fixes of the status lead to a primary that has all rows."""

import pytest

from dev.pairs.drill import Drills
from tests.live import disasters

pytestmark = [pytest.mark.feature("on-call", "patroni"), pytest.mark.slow]


@pytest.fixture(scope="module")
def drills(lab_of_file, tmp_path_factory):
    drills = Drills(lab_of_file, tmp_path_factory.mktemp("drills"))
    yield drills
    drills.close()


@pytest.fixture
def drill(drills, tmp_path):
    log = tmp_path / "commands.log"
    print(f"see {log}")
    with drills.start(log) as drill:
        yield drill


@pytest.mark.parametrize("disaster", disasters.DISASTERS, ids=lambda each: each.__name__)
def test_fixes_end_the_disaster(drill, disaster):
    disaster(drill)
    print(f"{drill.recover()} Fixes")
