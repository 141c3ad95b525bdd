"""The examples of the contributors' guide run as they are written."""

import re
import textwrap

import pytest

from etcd_component.plan import checks
from etcd_component.status.findings import finders
from tests.docs.pages import ROOT
from tests.unit.helpers import codes

GUIDE = (ROOT / "CONTRIBUTING.md").read_text()


def recipe(heading):
    """Return the text of a section, the source of its example, and the source of its tests."""
    text = GUIDE.partition(f"## {heading}\n")[2].partition("\n## ")[0]
    example, tests = map(textwrap.dedent, re.findall(r"(?s)```python\n(.*?) *```", text))
    return text, example, tests


def defined(source):
    """Run the source alone, so that a missing import fails, and return its names."""
    names = {}
    exec(source, names)
    return names


def assert_only_the_entry_is_missing(names, add_entry):
    """Require that each test among the names fails without the entry, and passes with it."""
    tests = [test for name, test in names.items() if name.startswith("test_")]
    assert tests
    for test in tests:
        with pytest.raises((AssertionError, ValueError)):
            test()
    add_entry()
    for test in tests:
        test()


def test_the_refusal(monkeypatch, tmp_path):
    text, example, tests = recipe("Add a refusal or a warning")
    entry, module, function, stage = re.search(
        r"as `(\w+\((\w+)\.(\w+)\))`\. Under `CheckStage\.(\w+)`", text
    ).groups()
    monkeypatch.setattr(getattr(checks, module), function, defined(example)[function], False)
    # `Code` looks for its code in the package's source, where the example would be.
    (tmp_path / "example.py").write_text(example)
    monkeypatch.setattr(codes, "PACKAGE", tmp_path)
    monkeypatch.setattr(codes, "declared_codes", codes.declared_codes.__wrapped__)
    stage = checks.CheckStage[stage]
    listed = [*checks.CHECKS[stage], eval(entry, vars(checks))]
    assert_only_the_entry_is_missing(
        defined(tests), lambda: monkeypatch.setitem(checks.CHECKS, stage, listed)
    )


def test_the_finding(monkeypatch):
    text, example, tests = recipe("Add a finding of the status")
    function, stage = re.search(r"Import `(\w+)` .* under `FinderStage\.(\w+)`", text).groups()
    stage, names = finders.FinderStage[stage], defined(tests)
    names["plain_certificates"].__wrapped__(monkeypatch)
    listed = (*finders.FINDERS[stage], defined(example)[function])
    assert_only_the_entry_is_missing(
        names, lambda: monkeypatch.setitem(finders.FINDERS, stage, listed)
    )
