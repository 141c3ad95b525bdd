"""Which runs hand the leadership over, and which machines they do without."""

import pytest

from etcd_component.observe import absent
from etcd_component.observe.pulumi_arguments import is_whole_update
from tests.unit.exported import state_after
from tests.unit.recording import recorded
from tests.unit.zoned import zoned


@pytest.mark.parametrize("line", ["", "up --refresh --run-program", "-s dn up", "up -m destroy"])
def test_a_whole_update(line):
    assert is_whole_update(["pulumi", *line.split()], {})
    assert not is_whole_update(["pulumi", *line.split()], {"PULUMI_OPTION_TARGET": "urn"})


@pytest.mark.parametrize(
    "line", ["refresh", "-C up destroy", "up -t urn", "up --target=urn", "preview --exclude urn"]
)
def test_other_runs(line):
    assert not is_whole_update(["pulumi", *line.split()], {})


@pytest.mark.parametrize(
    ("before", "after", "down", "kept"),
    [
        ("c", "a", [3], [3]),
        (None, "a", [3], [3]),
        ("c", None, [3], [3]),
        (None, None, [3], []),
        ("c", "c", [3], []),
        ("c", "a", [1, 2, 3], []),
    ],
)
def test_a_machine_that_is_down_keeps_its_preference(monkeypatch, before, after, down, kept):
    monkeypatch.setattr(absent, "_is_up", lambda instance: instance.seq not in down)
    previous = state_after(recorded(zoned("abc", before)))
    marked = absent.with_kept_preferences(previous, zoned("abc", after))
    assert [each.seq for each in marked.instances if each.keeps_preference] == kept
