"""The end of an update follows one list, whenever its hooks were added."""

import ast
import re
from contextlib import contextmanager, nullcontext
from contextvars import ContextVar, copy_context
from functools import partial
from itertools import pairwise

import pulumi
import pytest
from hypothesis import given
from hypothesis import strategies as st

from etcd_component.resources.engine.update_end import After, Before, During, UpdateEnd
from tests.unit.helpers.source_code import called, sources, walk

ENTRIES = [*Before, *During, *After]
DELETIONS = "the deletions"
LIST = "resources/engine/update_end.py"


class Update:
    """An update whose hooks record that they ran. Those in `raising` then raise an error."""

    def __init__(self, entries=ENTRIES, raising=(), objecting=()):
        self.end, self.events, self.told = UpdateEnd(), [], []
        self._raising, self._objecting = raising, objecting
        for entry in entries:
            match entry:
                case Before():
                    self.end.before(entry, partial(self._record, entry))
                case During():
                    self.end.during(entry, partial(self._enclose, entry))
                case After():
                    self.end.after(entry, partial(self._judge, entry))

    def run(self):
        """Return the error of the update; empty if there is none."""
        try:
            self.end.run(partial(self._record, DELETIONS))
        except pulumi.RunError as error:
            return str(error)
        return ""

    def _record(self, entry):
        self.events.append(entry)
        if entry in self._raising:
            raise pulumi.RunError(str(entry))

    @contextmanager
    def _enclose(self, entry):
        self.events.append(entry)
        try:
            yield
        finally:
            self._record(entry)

    def _judge(self, entry, is_applied):
        self.told.append(is_applied)
        self._record(entry)
        if entry in self._objecting:
            yield f"{entry} objects"


@given(st.permutations(ENTRIES * 2))
def test_the_hooks_of_two_components_run_in_the_order_of_the_list(added):
    update = Update(added)
    before, during, after = ([e for e in each for _ in "ab"] for each in (Before, During, After))
    assert not update.run()
    assert update.events == [*before, *during, DELETIONS, *reversed(during), *after]
    assert all(update.told)


@pytest.mark.parametrize(
    ("first", "second"),
    [
        (Before.DROPPED_CLUSTERS, Before.REACHED_VOTER),
        (Before.REACHED_VOTER, Before.LAUNCHER),
        (Before.REACHED_VOTER, Before.FAILED_STEPS),
        (After.DELIVERY, After.PRIMARIES),
    ],
)
def test_an_entry_follows_the_one_that_it_relies_on(first, second):
    assert ENTRIES.index(first) < ENTRIES.index(second)


@pytest.mark.parametrize("entry", Before)
def test_a_refusal_skips_all_but_the_entries_after_the_deletions(entry):
    update = Update(raising=[entry], objecting=[*After])
    assert update.run() == str(entry)
    assert update.events == [*ENTRIES[: ENTRIES.index(entry) + 1], *After]
    assert not any(update.told)


@pytest.mark.parametrize("entry", [DELETIONS, *During, *After])
def test_a_later_error_skips_nothing_and_is_the_one_that_is_shown(entry):
    update, whole = Update(raising=[entry, [*After][-1]], objecting=[*After]), Update()
    assert (update.run(), whole.run()) == (str(entry), "")
    assert update.events == whole.events
    assert update.told == [entry in update.events[update.events.index(e) :] for e in After]


def test_all_reasons_to_fail_after_the_deletions_are_shown_together():
    update = Update(objecting=[*After])
    assert update.run().splitlines() == [f"{entry} objects" for entry in After]
    assert DELETIONS in update.events
    assert all(update.told)


def test_a_hook_has_the_context_variables_of_its_caller():
    end, variable, seen = UpdateEnd(), ContextVar("component"), []

    def look(*_):
        seen.append(variable.get())
        yield from ()

    def add():
        variable.set("etcd")
        end.before(Before.LAUNCHER, lambda: seen.append(variable.get()))
        end.during(During.JOURNALS, lambda: nullcontext(seen.append(variable.get())))
        end.after(After.DELIVERY, look)

    copy_context().run(add)
    assert end.run(lambda: "the response") == "the response"
    assert seen == ["etcd"] * 3


def listed():
    """Return each entry with the method that takes it, and the module that its docstring names."""
    return sorted(
        (
            f"{group.name.lower()}({group.name}.{entry.targets[0].id})",
            "resources/" + re.search(r"`(\S+\.py)`", text.value.value)[1],
        )
        for group in sources()[LIST].body
        if isinstance(group, ast.ClassDef)
        for entry, text in pairwise(group.body)
        if isinstance(entry, ast.Assign)
    )


def hooks(trees):
    """Return each use of `update_end()` like `listed`. It must add its hook in the same place."""
    found = []
    for path, tree in trees.items():
        added = {
            node.func.value: f"{node.func.attr}({ast.unparse(node.args[0])})"
            for node in walk(tree)
            if called(node) and called(getattr(node.func, "value", None)) == "update_end"
        }
        found += [(added.get(e, "no entry"), path) for e in walk(tree) if called(e) == "update_end"]
    return sorted(found)


def test_each_hook_has_an_entry_of_its_own():
    assert len(listed()) == len(ENTRIES)
    assert hooks(sources()) == listed(), f"add an entry to {LIST}"


@pytest.mark.parametrize(
    "code",
    [
        "interceptor.update_end().after(After.PRIMARIES, hook)",
        "interceptor.update_end().after(After.NEW, hook)",
        "end = interceptor.update_end()",
    ],
)
def test_a_hook_without_an_entry_is_found(code):
    assert hooks({**sources(), "resources/new.py": ast.parse(code)}) != listed()


def test_only_the_interceptor_sees_the_signal_for_the_deletions():
    def users(name):
        return {
            path
            for path, tree in sources().items()
            for node in walk(tree)
            if name in (getattr(node, field, None) for field in ("id", "attr", "value"))
        }

    assert users("SignalAndWaitForShutdown") == {"resources/engine/interceptor.py"}
    assert users("UpdateEnd") == {"resources/engine/interceptor.py"}
