"""The preflight on a machine with fapolicyd."""

import re
from types import SimpleNamespace

import pytest

from etcd_component.advice.message import Message
from etcd_component.agent.preflight import fapolicyd
from etcd_component.agent.system import systemd
from etcd_component.shared.machine.finding import MachineFinding
from tests.unit.agent.claims import PACKAGED_ONLY


@pytest.fixture
def check(tmp_path, monkeypatch):
    monkeypatch.setattr(fapolicyd, "CONFIGURATION", tmp_path)

    def run(rules=PACKAGED_ONLY, *, active=True, permissive=0, trust="", method="archive", **facts):
        monkeypatch.setattr(systemd, "show", lambda _: SimpleNamespace(is_active=active))
        (tmp_path / "fapolicyd.conf").write_text(f"permissive = {permissive}\n")
        (tmp_path / "compiled.rules").write_text(rules)
        (tmp_path / "fapolicyd.trust").write_text(trust)
        facts = {"has_joined": False, "is_adopted": False} | facts
        return [
            *fapolicyd.programs(
                SimpleNamespace(options=SimpleNamespace(name="etcd-1", method=method), **facts)
            )
        ]

    return run


def test_the_default_rules_are_refused_and_the_advised_ones_cure_that(check):
    (finding,) = check()
    assert "etcd would not start" in finding.problem
    advised = "".join(f"{rule}\n" for rule in re.findall("`(allow .*?)`", finding.fix))
    assert check(advised + PACKAGED_ONLY) == []
    assert check(PACKAGED_ONLY + advised) == [finding]


@pytest.mark.parametrize(
    ("situation", "kinds"),
    [
        ({"active": False}, []),
        ({"permissive": 1}, []),
        ({"rules": "allow perm=any all : all\n" + PACKAGED_ONLY}, []),
        ({"rules": "allow perm=execute all : trust=1\n"}, []),
        ({"rules": "allow perm=any all : dir=/opt/,/usr/local/\n" + PACKAGED_ONLY}, []),
        (
            {"rules": "allow perm=execute uid=etcd : dir=/opt/etcd/\n" + PACKAGED_ONLY},
            [Message],
        ),
        ({"rules": "allow perm=any all : dir=/opt/other/\n" + PACKAGED_ONLY}, [MachineFinding]),
        ({"trust": "/opt/etcd/versions/3.6.16/bin/etcd 1 00\n"}, [Message]),
        ({"method": "package"}, [Message]),
        ({"has_joined": True}, [Message]),
        ({"has_joined": True, "is_adopted": True}, [MachineFinding]),
    ],
)
def test_only_a_member_that_could_not_start_is_refused(check, situation, kinds):
    assert [*map(type, check(**situation))] == kinds


@pytest.mark.parametrize(
    ("program", "kind"),
    [("/usr/local/bin/etcd", MachineFinding), ("/usr/bin/etcd", Message)],
)
def test_a_preinstalled_etcd_is_refused_unless_it_is_packaged(check, monkeypatch, program, kind):
    monkeypatch.setattr(fapolicyd.software, "system_program", lambda _: program)
    assert [*map(type, check(method="preinstalled"))] == [kind]


@pytest.mark.parametrize(("denies", "advised"), [("20-site", "20-site"), ("90-deny", "35-etcd")])
def test_the_advised_rules_precede_the_one_that_denies(check, tmp_path, denies, advised):
    (tmp_path / "rules.d").mkdir()
    (tmp_path / f"rules.d/{denies}.rules").write_text(PACKAGED_ONLY)
    assert f"rules.d/{advised}.rules" in check()[0].fix
