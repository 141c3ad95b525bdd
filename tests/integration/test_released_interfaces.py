"""What programs, inventories and scripts used with each release from 0.3 on still works."""

import functools
import json
import os
import re
import runpy
import subprocess
import sys
from pathlib import Path

import pulumi
import pytest

from dev import released
from etcd_component.testing import EtcdMocks

ROOT = Path(__file__).parents[2]
_INTERFACE = r"""
import contextlib, inspect, io, json, re, runpy, sys
import etcd_component as package
from etcd_component import testing
from etcd_component.agent.commands import NODE
from etcd_component.agent.monitor.commands import MONITOR
from etcd_component.agent.runtime import frame

names, required = set(), set()

def add_parameters(name, function):
    try:
        parameters = inspect.signature(function).parameters.values()
    except ValueError:
        return
    for position, each in enumerate(parameters):
        names.add(f"{name}({each.name})")
        if each.kind == each.POSITIONAL_OR_KEYWORD:
            names.add(f"{name}({each.name} at {position})")
        if each.default is each.empty:
            required.add((name, each.name))

for module in (package, testing):
    for name in module.__all__:
        value = getattr(module, name)
        names.add(name)
        add_parameters(name, value)
        for cls in getattr(value, "__mro__", ()):
            if cls.__module__.startswith(package.__name__):
                for attribute in {*vars(cls), *vars(cls).get("__annotations__", ())}:
                    if attribute[0] != "_":
                        names.add(f"{name}.{attribute}")
                        if inspect.isfunction(method := getattr(value, attribute, None)):
                            add_parameters(f"{name}.{attribute}", method)

def help_of(run, *words):
    with contextlib.redirect_stdout(io.StringIO()) as text, contextlib.suppress(SystemExit):
        run([*words, "--help"])
    return text.getvalue()

def add_command(program, run, word):
    flags = re.findall(r"(?m)^  (--[a-z0-9-]+)", help_of(run, word))
    names.update(f"{program} {word} {flag}".strip() for flag in ["", *flags])

def cluster(words):
    sys.argv[1:] = words
    runpy.run_module(package.__name__, run_name="__main__")

for word in re.findall(r"(?m)^    ([a-z][a-z-]+)", help_of(cluster)):
    add_command("etcd-cluster", cluster, word)
for program in (NODE, MONITOR):
    for word, command in program.commands.items():
        if not command.raw:
            add_command(program.name, lambda words: frame.main(program, words), word)
print(json.dumps([[*names], [*required]]))
"""


@pytest.fixture(scope="module", params=[*released.COMMITS][2:])
def release(request):
    return request.param


@pytest.fixture(scope="module")
def program(release, tmp_path_factory):
    directory = tmp_path_factory.mktemp("release")
    released.unpack(release, directory)
    return directory


def shown(release, path):
    line = ["git", "-C", ROOT, "show", f"{released.COMMITS[release]}:{path}"]
    return subprocess.check_output(line, text=True)


@functools.cache
def interface(directory):
    """All names, arguments, commands and flags; and the required arguments, by function."""
    environment = os.environ | {"PYTHONPATH": str(directory), "COLUMNS": "200"}
    line = [sys.executable, "-c", _INTERFACE]
    names, required = json.loads(subprocess.check_output(line, cwd=directory, env=environment))
    return {*names}, {*map(tuple, required)}


def test_every_name_argument_command_and_flag_exists(program):
    (former, was_required), (current, required) = interface(program), interface(ROOT)
    samples = {"Review(plan at 0)", "NodeArgs.seq", "EtcdMocks.run(preview)"}
    assert samples | {"etcd-cluster defrag --compact", "etcd-node guard --remove"} <= former
    # The releases differ in the order of the fields of Settings, so no signature can match all.
    # test_public_names.py calls it in the order of each release.
    positions = {name for name in former if re.fullmatch(r"Settings\(\w+ at \d+\)", name)}
    assert former - positions - current == set()
    assert {each for each in required - was_required if each[0] in former} == set()


def properties(schema, path=""):
    """The places of all properties and enumerated values in a JSON Schema."""
    found = set()
    for key, value in schema.items() if isinstance(schema, dict) else ():
        if key in {"properties", "inputProperties", "enum"}:
            found |= {f"{path}/{key}/{each}" for each in value}
        for part in value if isinstance(value, list) else [value]:
            # What becomes one of several alternatives is still accepted at its place.
            found |= properties(part, path if key == "anyOf" else f"{path}/{key}")
    return found


@pytest.mark.parametrize(
    "path", ["docs/schema/inventory.json", "docs/schema/stack.json", "plugin/schema.json"]
)
def test_every_parameter_setting_and_output_exists(release, path):
    former = properties(json.loads(shown(release, path)))
    assert len(former) > 10
    assert former - properties(json.loads((ROOT / path).read_text())) == set()


def test_every_make_target_exists(release):
    def targets(text):
        return {*" ".join(re.findall(r"(?m)^([a-z][a-z% -]*):", text)).split()}

    former = targets(shown(release, "Makefile"))
    assert {"up", "test"} <= former <= targets((ROOT / "Makefile").read_text())


def test_its_program_runs_and_exports_the_same_outputs(release, program, monkeypatch):
    inventory, state = (
        (ROOT / "tests/released" / release / name).read_text()
        for name in ("inventory.json", "state.json")
    )
    monkeypatch.setattr(pulumi.runtime, "get_config", {"etcd:inventory": inventory}.get)
    # The program tunes the garbage collector of its process.
    monkeypatch.setattr("gc.set_threshold", lambda _: None)
    monkeypatch.setattr("atexit.register", lambda _: None)
    exports = EtcdMocks().run(lambda: runpy.run_path(program / "__main__.py"))
    resources = json.loads(state)["deployment"]["resources"]
    (stack,) = (each for each in resources if each["type"] == "pulumi:pulumi:Stack")
    assert stack["outputs"].keys() <= exports.keys()
    assert exports["endpoints"] == stack["outputs"]["endpoints"]
