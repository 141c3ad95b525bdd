"""The guest's calls of systemctl."""

import subprocess

import pytest

from etcd_component.guest.system import systemd
from etcd_component.shared.io.output import Refusal


@pytest.fixture
def calls(monkeypatch):
    """The calls of a systemctl that fails."""
    made = []

    def run(argv, _seconds):
        made.append(" ".join(argv))
        raise subprocess.CalledProcessError(1, argv)

    monkeypatch.setattr(systemd, "_run", run)
    return made


def test_a_restart_spares_other_units_and_reports_its_failure(calls):
    with pytest.raises(Refusal, match="`systemctl try-restart vip` has failed"):
        systemd.restart("vip")
    assert calls == ["systemctl try-restart --job-mode=ignore-requirements -- vip"]


def test_only_a_server_without_systemd_has_no_units(calls, tmp_path, monkeypatch):
    monkeypatch.setattr(systemd, "Path", lambda path: tmp_path / path.lstrip("/"))
    assert systemd.units(["patroni"]) == []
    (tmp_path / "run/systemd/system").mkdir(parents=True)
    with pytest.raises(Refusal, match="`systemctl show patroni` has failed"):
        systemd.units(["patroni"])
