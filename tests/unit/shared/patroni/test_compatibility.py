"""The release and the times of a Patroni must suit etcd."""

import re

import pytest

from etcd_component.advice.clients import FIXED_PATRONI
from etcd_component.shared.patroni.compatibility import (
    Times,
    election_seconds,
    is_too_old,
    times_to_outlast,
)


@pytest.mark.parametrize("release", ["1.6", "2.1.12", "3.2.9", "3.3.8", "4.0.7", "4.1.0"])
def test_an_old_release_fails_only_where_leases_need_a_login(release):
    assert is_too_old(release, "3.6.9", requires_login=True)
    assert not is_too_old(release, "3.6.8", requires_login=True)
    assert not is_too_old(release, "3.6.9", requires_login=False)
    assert not is_too_old(release, "", requires_login=True)


@pytest.mark.parametrize(
    "release", [*re.findall(r"\d\.\d\.\d+", FIXED_PATRONI), "4.0.10", "5.0", "", "x", "9" * 5000]
)
def test_a_fixed_or_unknown_release_is_not_too_old(release):
    assert not is_too_old(release, "3.7.0", requires_login=True)


def test_an_election_must_end_within_the_retry_timeout():
    assert times_to_outlast(election_seconds(4500), Times()) is None
    assert times_to_outlast(election_seconds(4501), Times()) == Times(34, 10, 12)


@pytest.mark.parametrize("times", [Times(), Times(30, 10, 60), Times(300, 2, 3)])
def test_advised_times_suffice_and_shorten_nothing(times):
    advised = times_to_outlast(30, times)
    assert times_to_outlast(30, advised) is None
    assert all(new >= old for new, old in zip(advised, times, strict=True))
