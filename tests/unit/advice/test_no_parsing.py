"""No code decides by the words of our own messages, so that any of them can be reworded."""

import ast
import functools
import tomllib
from pathlib import Path

import pytest

from tests.unit.advice.message_readers import readers
from tests.unit.helpers.source_code import sources

_GROUPS = tomllib.loads(Path(__file__).with_name("allowed_readers.toml").read_text())
ALLOWED = {place: count for group in _GROUPS.values() for place, (count, _) in group.items()}

WRITER = """
NO_CHANGES = "No changes"
def write(name):
    return f"a user is created. {NO_CHANGES}. Fix: the {name} client may demote its primary"
"""
READER = r"""
from package import writer
from package.writer import NO_CHANGES
_DEMOTION = "demote"
_HARM = re.compile(r"(demote|lose)s? (its|the) primar")
_FIX = re.compile(r"^etcd-sudo: (.*)\. Fix: (.*)")
_AGE = re.compile(r"\d+ (s|min) ")
def read(errors: str, names: list[str]):
    """
ANYWHERE, COMPOSING, DISPLAYING = "guest/new.py", "plan/new.py", "cli/engine/new.py"


def found_in(path, code):
    return readers({"writer.py": ast.parse(WRITER), path: ast.parse(READER + code)})


@functools.cache
def in_package():
    return readers(sources())


@pytest.mark.parametrize(
    ("path", "code"),
    [
        (ANYWHERE, 'words.partition(". ")'),
        (ANYWHERE, "each.fix == other"),
        (ANYWHERE, "text.startswith(NO_CHANGES)"),
        (ANYWHERE, "text.startswith(writer.NO_CHANGES)"),
        (ANYWHERE, 'text.partition(f"{NO_CHANGES}:")'),
        (ANYWHERE, 'text.endswith(" created")'),
        (ANYWHERE, 're.search("user is", text)'),
        (ANYWHERE, 'text in {"a user is created", ""}'),
        (ANYWHERE, 'str(error).split(":")'),
        (ANYWHERE, "_HARM.search(log)"),
        (ANYWHERE, "_FIX.search(log)"),
        (ANYWHERE, "any(map(_HARM.search, names))"),
        (ANYWHERE, "_DEMOTION in text"),
        (ANYWHERE, '"demote" in text.lower()'),
        (ANYWHERE, 'any(each in log for each in ("user is", "other"))'),
        (ANYWHERE, 'holder in {f"the {kind} client {name}" for name in names}'),
        (ANYWHERE, "{finding.remedy} <= shown"),
        (ANYWHERE, 'copy = each.headline.lower(); copy.replace(name, "")'),
        (ANYWHERE, 'match log:\n        case "No changes": pass'),
        (COMPOSING, 'text.replace(name, "")'),
        (COMPOSING, "text in other_text"),
        (COMPOSING, "each.steps != each.text"),
        (COMPOSING, "re.escape(each.text)"),
        (COMPOSING, "pattern(hosts).search(words)"),
        (DISPLAYING, '_AGE.sub("", shown)'),
        (DISPLAYING, "shown in errors"),
        (DISPLAYING, "shown.removeprefix(subject)"),
        (DISPLAYING, 'line.partition(" ")[0]'),
    ],
)
def test_a_reader_is_found(path, code):
    assert [*found_in(path, code)] == [f"{path}:read"]


@pytest.mark.parametrize(
    ("path", "code"),
    [
        (ANYWHERE, '"Permission denied" in log'),
        (ANYWHERE, "_AGE.search(log)"),
        (COMPOSING, 'address.rpartition(":")'),
        (DISPLAYING, "UP in finding.remedy.steps"),
        (DISPLAYING, '"demote" in names'),
        (DISPLAYING, 'message.code == "member-down"'),
        (DISPLAYING, "each.reason in {Reason.UNLISTED, Reason.OUTDATED}"),
    ],
)
def test_values_and_foreign_output_may_be_read(path, code):
    assert not found_in(path, code)


def test_no_code_splits_searches_or_compares_a_message():
    """Pass a value beside the words: a code, a field, the type of an error, or a remedy's steps."""
    found = in_package().items()
    assert {place: each for place, each in found if len(each) > ALLOWED.get(place, 0)} == {}


def test_no_exception_is_needless():
    found = in_package()
    assert [place for place, count in ALLOWED.items() if len(found.get(place, ())) < count] == []
