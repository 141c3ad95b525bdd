"""The findings of `status` about what the former tool of an adopted member has changed."""

import pytest

from tests.unit.status.observations import plain_certificates, three, with_facts
from tests.unit.status.reports import REPAIR, edits, finding_of

__all__ = ["plain_certificates"]


@pytest.mark.parametrize(
    ("facts", "key", "text", "proposed"),
    [
        ({"harmful_changes": ("it was replaced",)}, "former-tool", "it was replaced", REPAIR),
        ({"harmless_changes": ("x was rewritten",)}, "former-files", "x was rewritten", []),
        ({"adoption": "claimed", "stage": "not-joined"}, "former-unit", "hand-back", REPAIR),
    ],
)
def test_changes_are_named(facts, key, text, proposed):
    observation = with_facts(three(), 2, **{"adoption": "finished", **facts})
    assert text in finding_of(observation, key).message
    assert edits(observation) == proposed
