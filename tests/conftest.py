"""Shared configuration of all tests, with a summary by part that shows parts that did not run.

The parts are the directories of tests/. On a build machine (CI=true) a test that could not run, and
a part of which nothing ran, fail the whole run.
"""

from __future__ import annotations

import asyncio
import functools
import gc
import os
import signal
import sys
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

import pytest

from dev.lab import check, lean
from etcd_component.ssh.connections import denials
from etcd_component.ssh.settings import config as ssh_config
from tests.support.plugins.progress import Progress

# Many images set it, and then each of some thousand programs compiles all modules again.
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
sys.dont_write_bytecode = False

# No test may hang. In pyproject.toml, this setting would be an error without pytest-timeout.
os.environ.setdefault("PYTEST_TIMEOUT", "900")
os.environ.setdefault(lean.VARIABLE, "1")
# Pulumi and etcdctl run for seconds, and would spend a third of them on collecting garbage.
os.environ.setdefault("GOGC", "400")

# Garbage is collected between tests: see `pytest_runtest_logfinish`.
gc.set_threshold(5_000_000)

# Background jobs of shell scripts ignore SIGINT, and so would the programs that tests interrupt.
signal.signal(signal.SIGINT, signal.default_int_handler)

# Pulumi's mocks need an event loop, which Python 3.14 no longer creates on demand.
asyncio.set_event_loop(asyncio.new_event_loop())

pytest_plugins = ["tests.support.plugins.quick"]
# Failed assertions in helper modules then show their values, as those in tests do.
pytest.register_assert_rewrite(
    "tests.backup", "tests.live", "tests.monitoring", "tests.node", "tests.scripts", "tests.unit"
)

TESTS = Path(__file__).parent
collect_ignore = ["vm"]
"""Runs only when it is named."""
OUTCOMES = ("passed", "failed", "error", "skipped")
FROM_SKIPPED = "Skipped: "


class Parts:
    """Counts outcomes by part, and remembers why tests were skipped."""

    def __init__(self) -> None:
        self.outcomes: dict[str, Counter[str]] = defaultdict(Counter)
        self.reasons: dict[str, Counter[str]] = defaultdict(Counter)

    def pytest_collection_finish(self, session: pytest.Session) -> None:
        self.add_selected(item.nodeid for item in session.items)

    @pytest.hookimpl(optionalhook=True)
    def pytest_xdist_node_collection_finished(self, ids: Sequence[str]) -> None:
        self.add_selected(ids)

    def add_selected(self, nodeids: Iterable[str]) -> None:
        for nodeid in nodeids:
            self.outcomes[part_of(nodeid)].update()

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        part = part_of(report.nodeid)
        if report.skipped:
            self.outcomes[part]["skipped"] += 1
            if isinstance(report.longrepr, tuple):
                self.reasons[part][report.longrepr[2].removeprefix(FROM_SKIPPED)] += 1
        elif report.when == "call":
            self.outcomes[part][report.outcome] += 1
        elif report.failed:
            self.outcomes[part]["error"] += 1

    def did_not_run(self) -> list[str]:
        """The selected parts of which no test ran."""
        return [
            part
            for part, outcome in self.outcomes.items()
            if not any(outcome[name] for name in OUTCOMES if name != "skipped")
        ]

    def left_out(self) -> list[str]:
        """The selected parts of which some or all tests did not run."""
        skipped = {part for part, outcome in self.outcomes.items() if outcome["skipped"]}
        return sorted(skipped.union(self.did_not_run()))

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if os.environ.get("CI") == "true" and self.left_out() and session.exitstatus == 0:
            session.exitstatus = pytest.ExitCode.TESTS_FAILED

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        terminalreporter.section("parts")
        for part, outcome in self.outcomes.items():
            counts = ", ".join(f"{outcome[name]} {name}" for name in OUTCOMES if outcome[name])
            terminalreporter.write_line(f"{part:10} {counts or 'nothing ran'}")
            for reason, count in self.reasons[part].items():
                terminalreporter.write_line(f"{'':10} {count} not run: {reason}")
        if os.environ.get("CI") == "true" and (parts := self.left_out()):
            terminalreporter.write_line(
                f"FAILED, because on a build machine every test must run: {', '.join(parts)}",
                red=True,
            )


def part_of(nodeid: str) -> str:
    """The part a test belongs to: the first directory below tests/."""
    names = nodeid.split("::", maxsplit=1)[0].split("/")
    return names[1] if len(names) > 2 and names[0] == TESTS.name else TESTS.name


def pytest_configure(config: pytest.Config) -> None:
    # Only the main process sees all parts.
    if not hasattr(config, "workerinput"):
        config.pluginmanager.register(Parts(), "parts")
        config.pluginmanager.register(Progress(config), "progress")


def pytest_runtest_setup(item: pytest.Item) -> None:
    if item.get_closest_marker("root") and os.geteuid() != 0:
        pytest.skip("needs root")


def pytest_collection_finish() -> None:
    """The tests and their modules stay, so the garbage collector need not look at them."""
    gc.freeze()


def pytest_runtest_logfinish() -> None:
    """Collect garbage now: during a test, the pause would stop its servers but no time limit."""
    if gc.get_count()[0] > 200_000:
        gc.collect(0)
        gc.freeze()  # Hypothesis starts full collections, which would search all caches.


def pytest_sessionfinish() -> None:
    """Spare pytest and Python their last collections, which take seconds."""
    gc.freeze()


def lab_of_this_process(first: str) -> tuple[str, str]:
    """Name and subnet of this process's lab, given those of the first process."""
    name, subnet = first.split(":")
    number = int(os.environ.get("PYTEST_XDIST_WORKER", "gw0").removeprefix("gw"))
    if number == 0:
        return name, subnet
    network, _, last = subnet.rpartition(".")
    return f"{name}{number}", f"{network}.{int(last) + 30 * number}"


@functools.cache
def live_unit(file: Path) -> str:
    """The unit of live tests that this file belongs to. One process runs a unit in order."""
    text = file.read_text()
    if "three: Stack" in text:
        return "live, on one cluster"
    # Each process that uses a saved cluster creates it once.
    return "live, with backups" if "backed_up" in text else file.name


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config: pytest.Config, log: object) -> object:
    from tests.support.plugins.scheduling import FileByFile  # xdist may not be installed

    config.option.loadscopereorder = False
    return FileByFile(config, log)


@pytest.fixture(scope="session", autouse=True)
def separate_logins() -> Iterator[None]:
    """Keep the developer's own ~/.ssh, and the refused logins of other tests, from a test."""
    with pytest.MonkeyPatch.context() as monkeypatch:
        monkeypatch.setattr(ssh_config, "passwd_home", lambda: None)
        monkeypatch.setattr(denials, "SECONDS", 0)
        monkeypatch.delenv("ETCD_SUDO_ASKPASS", raising=False)
        yield


@pytest.fixture(scope="session")
def lab_or_fail() -> None:
    """Skip the test if no lab can run on this machine; fail it on a build machine."""
    check.install_packages(print)
    problems = "; ".join(check.problems())
    if problems and os.environ.get("CI") == "true":
        pytest.fail(f"a lab cannot run here: {problems}")
    if problems:
        pytest.skip(f"a lab cannot run here: {problems}")
