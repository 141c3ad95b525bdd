"""The systems on which the program and `etcd-cluster` run."""

import sys

import pytest

from etcd_component.toolchain import workstation


@pytest.mark.parametrize("platform", ["linux", "darwin", "win32"])
def test_only_windows_is_refused(monkeypatch, platform):
    with monkeypatch.context() as patch:
        patch.setattr(sys, "platform", platform)
        refusal = workstation.refusal()
    assert ("Windows is not supported" in refusal) if platform == "win32" else not refusal
