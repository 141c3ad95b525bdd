"""How the walk judges defragmentations, watchers and the advice about a full database."""

import json
from collections import Counter

import pytest

from dev.walk import advice, defragmentations, faults
from dev.walk.advice import Cure
from dev.walk.invariants import Violation
from dev.walk.operations.space import FAULTS
from dev.walk.watcher import next_revision
from etcd_component.agent.defrag import usage
from etcd_component.cli import advised_commands
from tests.unit.helpers.etcd.observed import answering

BEGUN, FINISHED = "defragmenting", "finished defragmenting directory"


def journal(*seconds):
    """Beginnings and ends in turn; None for a line that was never written."""
    return "".join(
        json.dumps({"ts": f"2030-01-01T00:00:{second:09.6f}Z", "msg": (BEGUN, FINISHED)[at % 2]})
        + "\n"
        for at, second in enumerate(seconds)
        if second is not None
    )


@pytest.mark.parametrize(
    ("first", "second", "count"),
    [
        ((1, 2, 5, 6), (3, 4), 0),
        ((1, 3), (2, 4), 1),
        ((1, 9), (2, 3, 4, 5), 2),
        ((1, None, 5, 6), (3, 4), 0),
        ((2, None), (1, 3), 1),
        ((None, 4), (1, 3), 0),
    ],
    ids=["in turn", "overlap", "within", "killed before", "killed within", "rotated journal"],
)
def test_journals_show_defragmentations_at_the_same_time(first, second, count):
    found = [
        *defragmentations.read("etcd-1", journal(*first)),
        *defragmentations.read("etcd-2", journal(*second)),
    ]
    assert len(defragmentations.overlaps(found)) == count


def printed(*answers):
    events = ([{"kv": {"mod_revision": each}} for each in answer] or None for answer in answers)
    return "".join(json.dumps({"Events": each}) + "\n" for each in events)


def test_a_watcher_may_get_several_keys_of_a_revision_and_be_cancelled():
    assert next_revision(5, printed([5, 5, 6], [7], []) + '{"Eve') == 8


@pytest.mark.parametrize("answers", [[[6]], [[5], [7]], [[5], [5]]])
def test_a_watcher_must_neither_skip_nor_repeat_a_revision(answers):
    with pytest.raises(Violation, match="each revision once"):
        next_revision(5, printed(*answers))


@pytest.mark.parametrize(
    ("history", "raises_quota", "cure"),
    [
        (0, False, Cure(("defrag", "--compact"), prefix="/space/")),
        (9000, False, Cure(("defrag", "--compact"))),
        (0, True, Cure(("defrag",), raises_quota=True)),
    ],
)
def test_the_cure_is_read_from_the_message_of_the_command(history, raises_quota, cure):
    counted = usage.Usage(Counter({b"/space/": 900, b"/walk/": 9}), history, is_complete=True)
    text = usage.advice(counted, answering("etcd-1", size=2**24, quota=2**24))
    assert advice.for_space(text, raises_quota=raises_quota) == cure
    with advised_commands.with_arguments("walk-1", asks_sudo=False):
        printed = advised_commands.render_node_output(text)
    assert advice.for_space(printed, raises_quota=raises_quota) == cure


def test_a_quota_is_not_raised_unless_that_is_advised():
    text = "! alarm NOSPACE: writes are rejected; run `etcd-cluster\n  defrag`"
    assert advice.for_space(text, raises_quota=True) == Cure(("defrag",))
    assert advice.for_space("! etcd-1 is slow", raises_quota=True) is None


def test_the_faults_of_a_defragmentation_need_no_update():
    assert set(FAULTS) <= set(faults.OF_MACHINES)
