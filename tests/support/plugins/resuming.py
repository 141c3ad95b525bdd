"""A plugin for `make test-release`: it runs a shard of slow tests, and goes on where it stopped."""

import json
import math
import time
from collections import defaultdict
from pathlib import Path

import pytest

from dev.shards import Shard, by_commit, current_commit


def pytest_addoption(parser):
    add = parser.getgroup("slow tests").addoption
    add("--results", type=Path, metavar="FILE", help="has a line for each run of a test")
    add("--shard", type=Shard.parse, default=Shard(), metavar="1/2", help="a part of the tests")
    add("--failed", action="store_true", help="repeat the tests that failed, and no others")
    add("--again", action="store_true", help="also run the tests that have a result")
    add("--minutes", type=float, default=math.inf, help="hand out no file after so long")


def pytest_configure(config):
    # Only the main process sees all results.
    if not hasattr(config, "workerinput"):
        config.pluginmanager.register(Recorder(config))


def last_results(file):
    """Return the last result of each test, by its name."""
    lines = file.read_text().splitlines() if file.exists() else ()
    return {result["test"]: result for result in map(json.loads, lines)}


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(config, items):
    """Deal the shards before `-k` selects, so that it moves no test to another one."""
    options = config.option
    slow = sorted(item.nodeid for item in items if item.get_closest_marker("slow"))
    yield
    selected = {item.nodeid for item in items}.intersection(options.shard.of(slow))
    config.workeroutput["selected"] = selected
    known = last_results(options.results)
    if options.failed:
        due = {name for name in selected & known.keys() if not known[name]["passed"]}
    else:
        due = selected if options.again else selected - known.keys()
    items[:] = [item for item in items if item.nodeid in due]


class Recorder:
    """Stores each result at once. A test that was skipped or interrupted has none."""

    def __init__(self, config):
        self._config = config
        self._file = config.option.results
        self._file.parent.mkdir(parents=True, exist_ok=True)
        self._deadline = time.monotonic() + 60 * config.option.minutes
        self._commit = current_commit()
        self._reports = defaultdict(list)
        self._selected = set()
        self._is_interrupted = False

    def pytest_runtest_logreport(self, report):
        # xdist reports the test of an interrupted process as a crash.
        if self._is_interrupted:
            return
        reports = self._reports[report.nodeid]
        reports.append(report)
        passed = report.when == "teardown" and all(each.passed for each in reports)
        if passed or report.failed:
            self._store(report.nodeid, passed=passed)
        if time.monotonic() > self._deadline:
            # The processes then end in order, with their search for secrets.
            self._config.pluginmanager.get_plugin("dsession").sched.workqueue.clear()

    def _store(self, test, *, passed):
        seconds = round(sum(each.duration for each in self._reports[test]))
        result = {"test": test, "passed": passed, "seconds": seconds, "commit": self._commit}
        with self._file.open("a") as lines:
            lines.write(json.dumps(result) + "\n")

    def pytest_testnodedown(self, node, error):
        if error == "keyboard-interrupt":
            self._is_interrupted = True
        elif not error:
            self._selected.update(node.workeroutput.get("selected", ()))
            teardowns = [each[-1] for each in self._reports.values() if each[-1].node is node]
            # The last one includes the search for secrets, which any of these may have exposed.
            if teardowns and teardowns[-1].failed:
                for each in teardowns:
                    self._store(each.nodeid, passed=False)

    def _results(self):
        return [each for name, each in last_results(self._file).items() if name in self._selected]

    def pytest_sessionfinish(self, session):
        """A failure of an earlier run counts until the test has passed."""
        code = pytest.ExitCode
        if self._selected and session.exitstatus in {code.OK, code.NO_TESTS_COLLECTED}:
            passed = all(each["passed"] for each in self._results())
            session.exitstatus = code.OK if passed else code.TESTS_FAILED

    def pytest_terminal_summary(self, terminalreporter):
        if not self._selected:
            return
        results = self._results()
        failed = [each["test"] for each in results if not each["passed"]]
        counts = (
            f"{len(self._selected)} slow tests: {len(results) - len(failed)} passed,"
            f" {len(failed)} failed, {len(self._selected) - len(results)} not run"
        )
        terminalreporter.section("with earlier runs")
        for line in (
            *(f"failed: {name}" for name in failed),
            counts,
            *by_commit(each["commit"] for each in results),
            f"--failed repeats the failed ones. To start over, delete {self._file}",
        ):
            terminalreporter.write_line(line)
