"""A sample depends on its seed alone, and a whole run leaves nothing out."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from tests.support.plugins import sampling

CASES = [*"abcdefghij"]


def kept(seed, cases=CASES):
    markers = {"one": pytest.mark.sampled(3), "two": pytest.mark.sampled(3), "plain": None}
    items = [
        Mock(
            function=name,
            callspec=SimpleNamespace(id=case),
            get_closest_marker={"sampled": marker}.get,
        )
        for name, marker in markers.items()
        for case in cases
    ]
    sampling.pytest_collection_modifyitems(Mock(getoption={"sample": seed}.get), items)
    return [{item.callspec.id for item in items if item.function == name} for name in markers]


def test_a_whole_run_has_every_case():
    assert kept(None) == [{*CASES}] * 3


def test_only_marked_tests_are_sampled_and_they_share_their_cases():
    one, two, plain = kept("0")
    assert (len(one), two, plain) == (3, one, {*CASES})


def test_the_seed_chooses_the_cases_and_their_order_does_not():
    assert kept("0", CASES[::-1]) == kept("0") != kept("1")
