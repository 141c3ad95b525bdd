"""The user of an ended login by certificate is gone, unless a new state reports it as unmanaged."""

from types import SimpleNamespace

import pytest

from dev.driver.run import Outcome
from dev.pairs import cert_logins
from dev.pairs.operations import FIRST
from dev.pairs.scene import Story
from dev.walk.invariants import Violation

REPORTED = "not in the inventory: user tool+cert and role tool"


def check(users, status, *, has_lost_state):
    cert_logins.check(
        SimpleNamespace(
            cluster=FIRST,
            story=Story([FIRST], has_lost_state=has_lost_state),
            site=SimpleNamespace(etcdctl=lambda *_: users),
            status=lambda: Outcome(0, status),
        )
    )


@pytest.mark.parametrize(("status", "has_lost_state"), [(REPORTED, False), ("", True)])
def test_a_user_may_stay_only_after_a_lost_state_and_if_it_is_reported(status, has_lost_state):
    check("root", "", has_lost_state=has_lost_state)
    check("root tool+cert", REPORTED, has_lost_state=True)
    with pytest.raises(Violation, match="instead of"):
        check("root tool+cert", status, has_lost_state=has_lost_state)
