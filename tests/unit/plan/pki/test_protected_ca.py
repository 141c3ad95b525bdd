"""An unfinished creation may change its CA, unless Pulumi would refuse to delete the first one."""

import pytest

from tests.unit.helpers.codes import Code
from tests.unit.helpers.plan.checking import refused
from tests.unit.helpers.program.recording import cluster
from tests.unit.helpers.state.half_done import EMPTY, exported, interrupted


@pytest.mark.parametrize("safeguard", [False, True])
def test_only_the_safeguard_keeps_the_first_ca(safeguard):
    model = cluster(1, safeguard=safeguard)
    state = dict(interrupted(EMPTY, exported(model)))["after etcd-1-tls"]
    expected = Code("first-ca-protected").worded(
        "etcd_safeguard protects CA 1, and the first update has not finished"
    )
    assert refused(state, cluster(1, ca_trusted=(2,))) == [expected] * safeguard
    assert refused(state, model) == []
