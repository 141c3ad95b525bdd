"""The help of `etcd-cluster`."""

import re
import shlex

import pytest

from etcd_component.cli.arguments import COMMANDS, parse
from etcd_component.cli.main import main


@pytest.fixture
def shown(capsys, monkeypatch):
    def run(*words):
        monkeypatch.setattr("sys.argv", ["etcd-cluster", *words])
        assert main() == 0
        return capsys.readouterr().out

    return run


def test_without_arguments_it_lists_each_command_once(shown):
    assert shown() == shown("--help")
    assert sorted(re.findall(r"^    ([a-z][a-z-]+)  ", shown(), re.MULTILINE)) == sorted(COMMANDS)


def test_the_examples_are_accepted(shown):
    examples = re.findall(r"etcd-cluster (\w+ prod[^#)]*)", shown())
    assert len(examples) > 3
    assert {parse(shlex.split(example))["stack"] for example in examples} == {"prod"}


def test_it_says_how_to_restore_and_what_deletes_data(shown):
    assert "etcd_restore: " in shown()
    assert "DELETE THEIR DATA" in shown("destroy", "--help")


@pytest.mark.parametrize("name", COMMANDS)
def test_only_an_optional_stack_is_called_optional(shown, name):
    text = " ".join(shown(name, "--help").split())
    assert text.startswith(f"usage: etcd-cluster {name} [-h]")
    assert ("if omitted, the selected one" in text) == ("[STACK]" in text)


@pytest.mark.parametrize("name", ["", *COMMANDS])
def test_it_fits_80_columns(shown, monkeypatch, name):
    monkeypatch.setenv("COLUMNS", "80")
    assert max(map(len, shown(*name.split(), "--help").splitlines())) < 80
