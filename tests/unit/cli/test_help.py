"""The help of `etcd-cluster`."""

import re
import shlex

import pytest

from etcd_component.cli.arguments import parse
from etcd_component.cli.command_table import COMMANDS
from etcd_component.cli.main import main
from etcd_component.manual import topics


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


@pytest.mark.parametrize("name", COMMANDS)
def test_a_command_has_an_example_that_is_accepted(shown, name):
    (example,) = re.findall(r"(?m)^example:\n.*?etcd-cluster ([^)\n]*)", shown(name, "--help"))
    assert parse(shlex.split(example))["command"] == name


@pytest.mark.parametrize("name", COMMANDS)
def test_a_command_names_a_page_that_mentions_it(shown, name):
    (topic,) = re.findall(r"in the manual:\n  etcd-cluster help (.*)", shown(name, "--help"))
    place = topics.find(topic)
    assert place.topic == topic
    assert re.search(rf"(etcd-cluster\s|`){name}(?![\w-])", place.text)


def test_the_verification_of_a_backup_does_not_sound_like_a_restore(shown):
    text = " ".join(shown("backup-verify", "--help").split())
    assert "the cluster is untouched" in text
    assert "restore" not in text.lower()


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
