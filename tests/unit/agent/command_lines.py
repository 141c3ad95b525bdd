"""Parses, authorizes and starts the agent's command lines, without running their actions."""

import os
import sys
from unittest.mock import Mock

import pytest

from etcd_component.agent import __main__ as entry
from etcd_component.agent import commands
from etcd_component.agent.runtime import frame
from etcd_component.agent.runtime.parsing import parse
from etcd_component.agent.system import locking, process
from etcd_component.agent.system.waits import Waits
from etcd_component.shared.operations.verdict import RefuseVerdict

ROLLOUT = "etcd-node rollout --owner ours"


def parsed(line):
    word, *argv = line.split()
    command = commands.COMMANDS[word]
    argv += ["--name", "etcd-1", *([] if "--yes" in argv else ["--owner", "us"])]
    return frame.Run(
        commands.NODE, word, command, parse(command.options, "", [word, *argv]), Waits()
    )


def refusal(line):
    verdict = frame._load(parsed(line).command.authorize or commands.NODE.authorize)(parsed(line))
    return verdict.reason if isinstance(verdict, RefuseVerdict) else ""


@pytest.fixture
def events(machine, monkeypatch):
    """The locks that root takes on a claimed machine, and the commands that it gets to."""
    seen = []
    machine.write(machine.paths.claim, "owner=ours\nname=etcd-1\n")
    monkeypatch.setattr(frame.Subcommand, "load", lambda _: lambda run: seen.append(run.word))
    monkeypatch.setattr(locking, "hold", lambda _, name, *rest: seen.append(f"lock {name}"))
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    return seen


@pytest.fixture
def start(events, monkeypatch, capsys):
    """Runs a command line without its settings for the process. Returns status and output."""
    for owner, name in (
        (entry, "gc"),
        (entry, "atexit"),
        (frame, "gc"),
        (frame, "signal"),
        (os, "umask"),
        (process, "clean_environment"),
    ):
        monkeypatch.setattr(owner, name, Mock())

    def run(line):
        monkeypatch.setattr(sys, "argv", line.split())
        return entry.main(), "".join(capsys.readouterr())

    return run
