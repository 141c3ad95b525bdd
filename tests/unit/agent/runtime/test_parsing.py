"""Command lines of the agent."""

import json
import shlex
from pathlib import Path

import pytest

from etcd_component.agent.commands import NODE
from etcd_component.agent.monitor.commands import MONITOR
from etcd_component.agent.runtime import frame, options
from etcd_component.agent.runtime.parsing import parse
from etcd_component.shared.access.permissions import RangePermission
from etcd_component.shared.io.output import Refusal

COMMANDS = [(program, word) for program in (NODE, MONITOR) for word in program.commands]
RELEASED = Path(__file__).parents[3] / "released/0.2/state.json"


def parsed(*argv, program=NODE):
    return parse(program.commands[argv[0]].options, program.name, argv)


@pytest.mark.parametrize("text", ["", "-", "--", "-h", "--remove", "a=b", "-1", "a b\n", "range"])
def test_a_value_is_any_text(text):
    assert parsed("join", "--token", text).token == parsed("join", f"--token={text}").token == text
    grant = ("--role-grant", "app", "read")
    declared = parsed("declare", *grant, "key", text, *grant, "range", text, text)
    assert declared.role_grants == (
        ("app", RangePermission("read", text)),
        ("app", RangePermission("read", text, text)),
    )
    assert not declared.remove


def test_a_repeated_option_is_collected_or_its_last_value_counts():
    declared = parsed(
        *shlex.split("declare --user a --repair 1 --user b --repair 2 --user-role a r")
    )
    assert (declared.users, declared.repair, declared.user_roles) == (("a", "b"), 2, (("a", "r"),))


def test_the_default_cluster_differs_from_a_specified_one():
    assert (parsed("status").cluster, parsed("status").names_cluster) == ("etcd", False)
    assert parsed("status", "--cluster", "etcd").names_cluster


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("uninstall --remove-d", "`uninstall` has no option `--remove-d`"),
        ("uninstall --yes=no", "--yes"),
        ("uninstall --yes=", "--yes"),
        ("uninstall --yes no", "has no option `no`"),
        ("leave --remove-data", "has no option `--remove-data`"),
        ("join -- --learner", "has no option `--`"),
        ("join --peers", "the option --peers needs a value"),
        ("join --rejoin -1", "--rejoin needs a number, not `-1`"),
        ("declare --user-role a", "needs a value"),
        ("declare --role --user", "`--user` is not the name of a role"),
        ("declare --role-grant a all key k", "not `all`"),
        ("declare --role-grant a read range k", "range FIRST END"),
    ],
)
def test_a_mistake_is_one_refusal(line, message, capsys):
    with pytest.raises(Refusal, match=message):
        parsed(*line.split())
    assert capsys.readouterr() == ("", "")


@pytest.mark.parametrize(
    ("program", "word"), [pair for pair in COMMANDS if pair[1] not in {"etcdctl", "relay"}]
)
def test_help_explains_the_options_without_root(program, word, capsys, monkeypatch):
    monkeypatch.setattr("os.geteuid", lambda: 1000)
    with pytest.raises(SystemExit, match="0"):
        frame._parse_command_line(program, [word, "--help"])
    text = " ".join(capsys.readouterr().out.split())
    assert f"{program.name} {word}" in text
    assert "--owner TEXT the ID of the stack" in text


@pytest.mark.parametrize(("program", "word"), COMMANDS)
def test_a_command_gets_the_options_that_its_function_declares(program, word):
    """mypy cannot see this, because the table names the function by a text."""
    command = program.commands[word]
    hint = next(iter(command.load().__annotations__.values()))
    declared = hint.removeprefix("Run").strip("[]") or "NodeOptions"
    assert declared in [kind.__name__ for kind in command.options.__mro__]


def test_options_are_read_only_and_belong_to_their_command():
    with pytest.raises(AttributeError):
        parsed("leave").yes = True
    with pytest.raises(TypeError, match="remove_data"):
        options.LeaveOptions(remove_data=True)


def test_every_command_line_of_release_0_2_is_understood():
    records, seen = [], set()
    json.loads(RELEASED.read_text(), object_hook=records.append)
    for line in (record.get(key) for record in records for key in ("create", "update", "delete")):
        if line and "--cluster" in line:
            words = shlex.split(line.replace("\\\n", " "))
            word = next(word for word in words if word in NODE.commands)
            assert parsed(word, *words[words.index("--cluster") :]).owner
            seen.add(word)
    assert seen >= {"claim", "binary", "join", "rollout", "declare", "leave", "uninstall"}
