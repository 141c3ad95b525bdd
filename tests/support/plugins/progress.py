"""A plugin for long runs: failures as they happen, and the time that each file took."""

from collections import Counter

import pytest

_SLOW_SECONDS = 10


class Progress:
    def __init__(self, config):
        self._config = config
        self._seconds = Counter()

    @pytest.hookimpl(trylast=True)
    def pytest_runtest_logreport(self, report):
        self._seconds[report.nodeid.partition("::")[0]] += report.duration
        # With -x, the run ends here and prints the failure anyway.
        if report.failed and self._config.option.maxfail != 1:
            terminal = self._config.pluginmanager.get_plugin("terminalreporter")
            terminal.write("\n")
            terminal.write_line(f"FAILED in {report.when}: {report.nodeid}", red=True)
            terminal.write_line(report.longreprtext)
            terminal.flush()

    def pytest_terminal_summary(self, terminalreporter):
        least = 0 if self._config.option.verbose > 0 else _SLOW_SECONDS
        slow = [pair for pair in self._seconds.most_common() if pair[1] >= least]
        if slow:
            terminalreporter.section("slowest files")
        for file, seconds in slow:
            terminalreporter.write_line(f"{seconds:6.0f}s {file}")
