"""The fixtures `sweep` and `changes_nothing`."""

import os

import pytest

from tests.unit.sweep.harness import EXIT, Sweep

_SWEPT = pytest.StashKey()


def pytest_configure(config):
    config.addinivalue_line("markers", "sweeps(command): breaks this command at each effect")


def _report(test, problems):
    for text, cases in problems.items():
        yield text
        yield from (f"    {case.id} at `{case.effect}`" for case in cases[:4])
        if cases:
            yield f"    {len(cases)} in all; replay: SWEEP_CASE={cases[0].id} pytest '{test}'"


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item):
    """test_commands.py trusts the markers, so each must name the command that its test has run."""
    swept = item.stash[_SWEPT] = set()
    yield
    assert swept == {marker.args[0] for marker in item.iter_markers("sweeps")}


@pytest.fixture
def sweep(request):
    """Sweeps a command, and returns the state at the end of its unbroken run."""
    test, replayed = request.node.nodeid, os.environ.get("SWEEP_CASE")

    def run(world, command, *permitted, **options):
        request.node.stash[_SWEPT].add(command.name)
        assert world.foreign, "the scenario has nothing that belongs to others"
        swept = Sweep(world, command, **options)
        assert len(swept.effects) > 1, "the command changes nothing in this scenario"
        cases = swept.cases
        if replayed:
            print(*(f"{at} {each.text}" for at, each in enumerate(swept.effects)), sep="\n")
            cases = [case for case in swept.cases if replayed in {case.id, case.fault.value}]
            assert cases, f"there is no case {replayed}"
        print(f"swept {len(cases)} cases at {len(swept.effects)} effects")
        if problems := swept.problems(cases, permitted):
            pytest.fail("\n".join(_report(test, problems)), pytrace=False)
        return swept.end

    return run


@pytest.fixture
def changes_nothing(request):
    """Asserts that a command succeeds without an effect."""

    def run(world, command):
        request.node.stash[_SWEPT].add(command.name)
        swept = Sweep(world, command)
        assert [each.text for each in swept.effects] == [EXIT]
        assert swept.end == swept.start

    return run
