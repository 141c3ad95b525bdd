"""Each public name of each release, read from its commit, exists and takes the same arguments."""

import importlib
import json
import pkgutil
import re
import subprocess
import sys
from pathlib import Path

import pytest

from dev import released

ROOT = Path(__file__).parents[2]
pytestmark = pytest.mark.filterwarnings("ignore::DeprecationWarning")

GONE = {"etcd_component.inventory:read"}
"""Of 0.1, which docs/reference/upgrading.md names. Its argument's class was not public."""
TRANSLATED = {"etcd_component:EtcdCluster", "etcd_component:Monitor"}
"""Their calls of 0.1 have another signature, and test_deprecated.py makes them."""
REORDERED = {"0.1": {"Settings", "Monitor"}, "0.3": {"Settings"}}
"""Classes whose fields have moved since a release. Add none: a new field goes last."""
RENAMED = {"reseat": "rejoin", "place": "location", "cure": "fix"}
"""Fields of 0.1 that have kept their position."""


def surface(directory, names):
    line = [sys.executable, Path(__file__).with_name("public_names.py"), *names]
    return json.loads(subprocess.check_output(line, cwd=directory))


def imported(release):
    """What the pages, examples and programs of a release import."""
    paths = ("README.md", "docs", "examples", "plugin", "__main__.py")
    line = ["git", "-C", ROOT, "grep", "-h", "", released.COMMITS[release], "--", *paths]
    text = subprocess.check_output(line, text=True, errors="replace")
    imports = re.findall(r"from (etcd_component[\w.]*) import (\([^)]*\)|[\w, ]+)", text)
    return {f"{module}:{name}" for module, names in imports for name in re.findall(r"\w+", names)}


@pytest.fixture(scope="module", params=released.COMMITS)
def release(request):
    return request.param


@pytest.fixture(scope="module")
def former(release, tmp_path_factory):
    directory = tmp_path_factory.mktemp("release")
    released.unpack(release, directory)
    return surface(directory, imported(release))


@pytest.fixture(scope="module")
def today(former):
    return surface(ROOT, [name for name in former["names"] if "." not in name.split(":")[1]])


def test_every_name_exists(former, today):
    assert "etcd_component.model:Settings.version" in former["names"]
    assert former["names"].keys() - today["names"].keys() - GONE == set()


@pytest.mark.parametrize(
    ("former_path", "current_path"),
    [
        ("model.GIVEN", "model.EXTERNAL"),
        ("model.Mistake", "model.ConfigurationError"),
        ("model.workstation", "toolchain.workstation"),
        ("shared.protocol.sections.sections", "shared.protocol.sections.split_sections"),
    ],
)
def test_a_former_import_path_works_and_warns_of_the_current_one(former_path, current_path):
    module, _, name = f"etcd_component.{former_path}".rpartition(".")
    with pytest.warns(DeprecationWarning, match=f"use etcd_component.{current_path}$") as warned:
        found = getattr(importlib.import_module(module), name)
    assert found is pkgutil.resolve_name(f"etcd_component.{current_path}")
    assert [each.filename for each in warned] == [__file__]


def test_every_function_takes_the_same_arguments(release, former, today):
    skipped = {*GONE, *former["calls"], *(TRANSLATED if release == "0.1" else ())}
    for name, before in former["names"].items():
        if before is None or name in skipped:
            continue
        now = today["names"][name]
        assert {key for key, *_ in before} <= {key for key, *_ in now}, name
        assert required(now) <= required(before), name
        # The parameter of InvalidInventory has two names.
        order = [
            key.replace("mistakes", "errors") for key, is_positional, _ in before if is_positional
        ]
        assert [key for key, is_positional, _ in now if is_positional][: len(order)] == order, name


def required(parameters):
    return {key for key, _, is_required in parameters if is_required}


def test_every_dataclass_keeps_the_order_of_its_fields(release, former, today):
    moved = set()
    for name, fields in former["orders"].items():
        order = [RENAMED.get(key, key) for key in fields]
        positional = [RENAMED.get(key, key) for key in former["calls"][name]]
        # A new field may come between those that a call can only name.
        kept = [key for key in today["orders"][name] if key in order]
        if kept != order or [*today["calls"][name]][: len(positional)] != positional:
            moved.add(name.partition(":")[2])
    assert moved == REORDERED.get(release, set())


def test_every_dataclass_takes_the_same_arguments_by_position_and_by_name(former):
    for name, values in former["calls"].items():
        module, _, attribute = name.partition(":")
        cls = getattr(importlib.import_module(module), attribute)
        least = required(former["names"][name])
        cls(**dict.fromkeys(least, "x"))
        by_name = {
            key: value for key, value in dict.fromkeys(least, "x").items() if key not in values
        }
        # One switch at a time differs from its default, so that exchanged ones show.
        for flipped in ["", *(key for key, value in values.items() if not isinstance(value, str))]:
            given = {key: not value if key == flipped else value for key, value in values.items()}
            for count in range(len(given) + 1):
                named = dict([*given.items()][count:])
                made = cls(*[*given.values()][:count], **named, **by_name)
                assert {key: getattr(made, key) for key in given} == given, (name, count)
