"""The action `preflight`: all nodes of the inventory are checked, without a state."""

from __future__ import annotations

import json
import shlex
from contextlib import suppress
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from etcd_component.advice.remedy import Remedy
from etcd_component.agent.preflight import command as on_node
from etcd_component.cli.commands import preflight
from etcd_component.cli.main import main
from etcd_component.model.errors import InvalidInventory, ReportedError
from etcd_component.remote_agent import sudo_probe
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.machine.finding import MachineFinding
from tests.unit.helpers.codes import Code
from tests.unit.helpers.program import recording
from tests.unit.helpers.state import exported

_PULUMI = """#!/bin/sh
case "$1 $2" in
'config --json') cat {directory}/configuration.json ;;
'stack export') cat {directory}/state.json || exit 1 ;;
*) echo "error: no stack named '$*'" >&2; exit 1 ;;
esac
"""
# The command for a node and its output are in files that are named after its address.
_SSH = """#!/bin/sh
[ "$1" != -G ] || exec /usr/bin/ssh "$@"
host=$(sed -n 's/^ *HostName //p' "$2")
for last; do :; done
case $last in *'sudo -n -l'*' true') exec cat {directory}/sudo;; esac
case $last in *etcd-offer-*) echo etcd-offer-accepted;; esac
printf '%s' "$last" >{directory}/$host.command
wc -c >{directory}/$host.bytes
cat {directory}/$host.out
cat {directory}/$host.err >&2 2>/dev/null
exit "$(cat {directory}/$host.status)"
"""
_KEY = "-----BEGIN OPENSSH PRIVATE KEY-----\nabc\n-----END OPENSSH PRIVATE KEY-----\n"
URN = "urn:pulumi:prod::etcd::etcd-component:index"
PASSED = '{"passed": true, "details": "amd64, 9000 MiB free", "warnings": []}\n'
PROOF = "etcd-1: preflight passed (amd64, 9000 MiB free) [etcd-node preflight done]\n"
PROBLEMS = """
  - the peer port 2380 is in use by `perl` (process 7). Fix: stop it.
  - /opt is mounted with noexec. Fix: mount it without."""

OWN = "etcd-component:index"


class Stack:
    """A stack with two nodes, and the output of its commands on them."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        inventory = {
            "etcd": {
                "hosts": {
                    "10.0.0.1": {"etcd_seq": 1},
                    "10.0.0.2": {"etcd_seq": 2, "ansible_user": "ops"},
                },
                "vars": {"etcd_cluster": "etcd", "etcd_data": "/srv/etcd", "etcd_quota": "4GiB"},
            }
        }
        values = {
            "etcd:inventory": {"value": json.dumps(inventory), "objectValue": inventory},
            "etcd:sshPrivateKey": {"value": _KEY, "secret": True},
            "etcd:sshHostKeyChecking": {"value": "false"},
        }
        (directory / "configuration.json").write_text(json.dumps(values))
        (directory / "sudo").touch()
        self.write_state()
        self.answer("10.0.0.1", PASSED + PROOF)
        self.answer("10.0.0.2", (PASSED + PROOF).replace("etcd-1", "etcd-2"))

    def write_state(self, **owners: str) -> None:
        """Write a state with only the owners of clusters, as an interrupted first update does."""
        resources: list[dict[str, Any]] = [
            {
                "urn": f"urn:pulumi:prod::etcd::{OWN}:{kind}$pulumi:index:Stash::{name}",
                "type": "pulumi:index:Stash",
                "inputs": {"input": owner},
                "outputs": {"input": owner, "output": owner},
            }
            for kind, name, owner in (
                *(("Cluster", f"{cluster}-owner", owner) for cluster, owner in owners.items()),
                ("Monitor", "etcd-owner", "the monitor's"),
            )
        ]
        parent = f"{OWN}:Cluster"
        resources += (
            {"urn": f"urn:pulumi:prod::etcd::{parent}::{name}", "type": parent} for name in owners
        )
        role = {"type": "command:remote:Command", "inputs": {"delete": "etcd-node drop-role"}}
        stem = "urn:pulumi:prod::etcd::etcd-component:index:Cluster$command:remote:Command"
        resources.append(role | {"urn": f"{stem}::etcd-role-owner"})
        state = {"version": 3, "deployment": {"resources": resources} if owners else None}
        (self.directory / "state.json").write_text(json.dumps(state))

    def answer(self, host: str, out: str = "", err: str = "", status: int = 0) -> None:
        for name, text in (("out", out), ("err", err), ("status", str(status))):
            (self.directory / f"{host}.{name}").write_text(text)

    def command(self, host: str) -> list[str]:
        return shlex.split((self.directory / f"{host}.command").read_text().partition("; ")[2])


@pytest.fixture
def stack(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Stack:
    for name, text in (("pulumi", _PULUMI), ("ssh", _SSH)):
        (tmp_path / name).write_text(text.format(directory=tmp_path))
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:/usr/bin:/bin")
    for name in ("ETCD_SITE", "SSH_AUTH_SOCK"):
        monkeypatch.delenv(name, raising=False)
    return Stack(tmp_path)


def run(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> tuple[int, str]:
    monkeypatch.setattr("sys.argv", ["etcd_component", "preflight", "prod"])
    return int(main()), capsys.readouterr().out


def test_preflight_prints_one_line_for_each_node(
    stack: Stack, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    status, output = run(monkeypatch, capsys)
    assert status == 0
    assert output.splitlines() == [
        "etcd-1 (10.0.0.1): preflight passed (amd64, 9000 MiB free)",
        "etcd-2 (10.0.0.2): preflight passed (amd64, 9000 MiB free)",
    ]


def test_each_node_is_checked_for_its_own_instance(stack: Stack) -> None:
    preflight.run("prod")
    first, second = stack.command("10.0.0.1"), stack.command("10.0.0.2")
    assert first[0] == "sh"
    assert second[:3] == ["sudo", "-n", "sh"]
    assert first[first.index("preflight") :][:7] == [
        *("preflight", "--cluster", "etcd", "--name", "etcd-1", "--owner", "none"),
    ]
    for option, value in (
        ("--name", "etcd-2"),
        ("--address", "10.0.0.2"),
        ("--data", "/srv/etcd"),
        ("--quota", str(4 << 30)),
        ("--peers", "etcd-1=https://10.0.0.1:2380"),
    ):
        assert second[second.index(option) + 1] == value
    assert int((stack.directory / "10.0.0.1.bytes").read_text()) > 100_000


def test_preflight_after_an_interrupted_first_update_uses_its_owner(stack: Stack) -> None:
    stack.write_state(etcd="0123", other="4567")
    preflight.run("prod")
    command = stack.command("10.0.0.1")
    assert command[command.index("--owner") + 1] == "0123"


def test_all_problems_of_a_node_are_reported_and_the_status_is_1(
    stack: Stack, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    result = {
        "passed": False,
        "details": PROBLEMS,
        "warnings": ["warning: etcd-2: the disk is slow"],
    }
    stack.answer("10.0.0.2", json.dumps(result), "etcd-node: in any words", 1)
    status, output = run(monkeypatch, capsys)
    assert status == 1
    assert "etcd-1 (10.0.0.1): preflight passed" in output
    assert (
        "etcd-2 (10.0.0.2): preflight failed:\n  - the peer port 2380 is in use by `perl`" in output
    )
    assert "  - /opt is mounted with noexec. Fix: mount it without.\n" in output
    assert "  warning: etcd-2: the disk is slow\n" in output


@pytest.mark.parametrize(
    ("out", "err", "status", "reason"),
    [
        ("", "ssh: connect to host 10.0.0.1 port 22: Connection refused\n", 255, "refused"),
        ("", "etcd-node: this machine has Python 3.6\n", 1, "has Python 3.6"),
        # A forced command that always succeeds.
        ("welcome\n", "", 0, "did not run the command (it printed `welcome`)"),
        (PASSED, "", 0, "did not run the command;"),
    ],
)
def test_a_node_without_a_result_has_not_passed(
    stack: Stack, out: str, err: str, status: int, reason: str, capsys
) -> None:
    stack.answer("10.0.0.1", out, err, status)
    assert preflight.run("prod") == 1
    first, second = capsys.readouterr().out.splitlines()
    assert "not checked" in first
    assert reason in first
    assert "preflight passed" in second


def test_a_node_without_python_fails_with_the_package_to_install(stack: Stack, capsys) -> None:
    stack.answer("10.0.0.1", "", "sh: python3: not found\n", 127)
    assert preflight.run("prod") == 1
    assert "on 10.0.0.1, install the package python3" in " ".join(capsys.readouterr().out.split())


def test_a_stack_that_cannot_be_read_is_an_error(
    stack: Stack, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    good = json.loads((stack.directory / "configuration.json").read_text())
    values = {**good}
    values["etcd:inventory"] = {"value": "{}"}
    (stack.directory / "configuration.json").write_text(json.dumps(values))
    assert run(monkeypatch, capsys) == (3, "")
    (stack.directory / "state.json").unlink()
    (stack.directory / "configuration.json").write_text(json.dumps(good))
    with pytest.raises(ReportedError, match="cannot read the state of the stack prod"):
        preflight.run("prod")
    (stack.directory / "configuration.json").unlink()
    with pytest.raises(ReportedError, match="cannot read the configuration of the stack prod"):
        preflight.run("prod")


def configure(stack, **values):
    file = stack.directory / "configuration.json"
    more = {key: {"value": value} for key, value in values.items()}
    file.write_text(json.dumps(json.loads(file.read_text()) | more))


def test_a_misspelt_setting_is_refused_but_hides_no_backup(stack: Stack) -> None:
    configure(stack, **{"etcd:sshUsr": "dba"})
    with pytest.raises(ReportedError, match="etcd:sshUsr: unknown setting; did you mean sshUser"):
        preflight.run("prod")
    assert not (stack.directory / "10.0.0.1.command").exists()
    assert preflight.Stack("prod").clusters("")


def test_a_program_with_arguments_may_have_settings_of_its_own(stack: Stack) -> None:
    configure(stack, **{"etcd:inventory": "", "etcd:region": "north"})
    assert preflight.run("prod", nodes=["10.0.0.1"]) == 0


def test_the_warnings_of_the_inventory_are_printed(stack: Stack, capsys) -> None:
    configure(stack, **{"dcs:sshUser": "dba"})
    assert preflight.run("prod") == 0
    assert "warning: dcs:sshUser is ignored" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("variables", "message"),
    [
        ({"etcd_cluster": "other"}, "a cluster cannot be renamed"),
        ({"etcd_data": "/srv/other"}, "etcd_data cannot move it"),
        ({"etcd_root_password_generation": 9}, "root never had a password of generation 8"),
        ({"etcd_options": {"cipher-suites": ["TLS_RSA_WITH_AES_128_CBC_SHA"]}}, "only RSA"),
        ({"etcd_restore": {"from": "/absent.db", "number": 1}}, "absent.db"),
    ],
)
def test_an_edit_that_the_preview_refuses_is_refused(stack: Stack, variables, message) -> None:
    recorded = Path(__file__).parents[3] / "released" / "0.2"
    (stack.directory / "state.json").write_text((recorded / "state.json").read_text())
    inventory = json.loads((recorded / "inventory.json").read_text())
    for address in inventory["etcd"]["hosts"]:
        stack.answer(address, PASSED + PROOF)
    configure(stack, **{"etcd:inventory": json.dumps(inventory)})
    assert preflight.run("prod") == 0
    inventory["etcd"]["vars"] |= variables
    configure(stack, **{"etcd:inventory": json.dumps(inventory)})
    with pytest.raises(ReportedError, match=message):
        preflight.run("prod")
    assert preflight.run("prod", nodes=["10.0.0.1"]) == 0


def test_the_firewall_must_admit_the_monitor(stack):
    configure(stack, **{"etcd:etcd_monitor": json.dumps({"host": "10.0.0.9"})})
    assert preflight.run("prod") == 0
    assert "--monitor 10.0.0.9" in " ".join(stack.command("10.0.0.1"))


def test_a_leaving_member_and_its_successor_must_admit_each_other(stack, capsys, monkeypatch):
    monkeypatch.setattr(preflight, "_review", lambda plan: plan)
    state = exported.export(recording.recorded(recording.cluster(3)), revealed=True)
    (stack.directory / "state.json").write_text(json.dumps(state))
    leaving = "10.10.10.12"
    hosts = {f"10.10.10.{seq + 9}": {"etcd_seq": seq} for seq in (1, 2, 4)}
    inventory = {"etcd": {"hosts": hosts, "vars": {"etcd_cluster": "etcd"}}}
    for address in hosts:
        stack.answer(address, PASSED + PROOF)
    stack.answer(leaving, PASSED.replace("[]", '["warning: ufw closes port 2380"]') + PROOF)
    configure(stack, **{"etcd:inventory": json.dumps(inventory)})
    assert preflight.run("prod") == 0
    assert "have joined\n  warning: ufw closes port 2380" in capsys.readouterr().out
    assert {"--only-firewall", "etcd-4=https://10.10.10.13:2380"} <= set(stack.command(leaving))
    assert f"https://{leaving}:2380" in " ".join(stack.command("10.10.10.13"))


def test_a_cloud_image_names_the_user_to_log_in_with(stack, monkeypatch, capsys):
    stack.answer(
        "10.0.0.1", 'Please login as the user "rocky" rather than the user "root".\n\n', status=142
    )
    status, printed = run(monkeypatch, capsys)
    assert status == 1
    assert "set etcd:sshUser to rocky" in printed


def test_a_node_that_takes_no_upload_has_not_passed(stack, capsys):
    stack.answer("10.0.0.1", json.dumps({"home": "it is full", "cure": "free space", "sftp": ""}))
    assert preflight.run("prod") == 1
    assert "because it is full; free space; or log in as" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("findings", "expected"),
    [
        ([], "preflight passed (amd64)"),
        (
            [MachineFinding("it is full", Remedy("free it"))],
            "preflight failed:\n  - it is full. Fix: free it.",
        ),
    ],
)
def test_the_result_that_the_agent_prints_is_shown(stack, monkeypatch, capsys, findings, expected):
    monkeypatch.setattr(on_node, "_describe_machine", lambda _: "amd64")
    monkeypatch.setattr(on_node.ownership, "advise_on_running_etcd", lambda _: ())
    with suppress(Refusal):
        on_node.conclude(Mock(), findings, with_json=True)
    stack.answer("10.0.0.1", capsys.readouterr().out + PROOF, status=len(findings))
    assert preflight.run("prod") == len(findings)
    assert stack.command("10.0.0.1")[-1] == "--json"
    assert f"etcd-1 (10.0.0.1): {expected}\n" in capsys.readouterr().out


def test_a_tainted_node_is_refused_before_any_machine_is_asked(stack: Stack) -> None:
    recorded = Path(__file__).parents[3] / "released" / "0.2"
    state = json.loads((recorded / "state.json").read_text())
    for resource in state["deployment"]["resources"]:
        resource["taint"] = resource["urn"].endswith("::etcd-1-node")
    (stack.directory / "state.json").write_text(json.dumps(state))
    configure(stack, **{"etcd:inventory": (recorded / "inventory.json").read_text()})
    with pytest.raises(ReportedError, match="`taint` of etcd-1-node: this would uninstall etcd-1"):
        preflight.run("prod")
    assert not [*stack.directory.glob("*.command")]


def test_each_new_machine_whose_sudo_records_is_named(stack, monkeypatch, capsys, no_sudo_listings):
    file = stack.directory / "configuration.json"
    values = json.loads(file.read_text())
    inventory = values["etcd:inventory"]["objectValue"]
    hosts = [{"address": "10.0.0.3", "ansible_user": "dba"}]
    app = {"kind": "generic", "prefix": "/a/", "hosts": hosts}
    inventory["etcd"]["vars"]["etcd_clients"] = {"app": app}
    monitor = {"host": "10.0.0.4", "ansible_user": "watch"}
    for key, value in ("inventory", inventory), ("etcd_monitor", monitor):
        values[f"etcd:{key}"] = {"value": json.dumps(value)}
    file.write_text(json.dumps(values))
    for host in "10.0.0.3", "10.0.0.4":
        stack.answer(host, '{"reports": []}')
    monkeypatch.setattr(sudo_probe, "ask", no_sudo_listings)
    listing = "Matching Defaults entries for a on b:\n    log_{}\netcd-sudo-listed 0\n"

    (stack.directory / "sudo").write_text(listing.format("output"))
    status, warned = run(monkeypatch, capsys)
    assert (status, warned.count("warning: sudo records the output of")) == (0, 3)

    (stack.directory / "sudo").write_text(listing.format("input"))
    with pytest.raises(InvalidInventory) as refused:
        preflight.run("prod")
    assert [each.problem for each in refused.value.errors] == [Code("secrets-recorded")] * 3
    for user in "ops", "dba", "watch":
        line = f"`Defaults:{user} !log_input, !log_output`"
        assert (line in warned, line in str(refused.value)) == (True, True)
