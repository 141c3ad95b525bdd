"""Command `serve`: start or reload the servers, and report targets that are not scraped."""

from __future__ import annotations

import contextlib
import hashlib
import re
from typing import TYPE_CHECKING, NoReturn

from etcd_component.agent.monitor import client, targets
from etcd_component.agent.monitor.package import PROGRAMS
from etcd_component.agent.system import process, systemd
from etcd_component.agent.system.waits import attempts
from etcd_component.shared.io import files
from etcd_component.shared.io.output import doing, refuse, say, warn
from etcd_component.shared.machine.monitor_paths import (
    ALERTS,
    CONFIGURATION,
    RUN,
    STORE,
    read_value,
)
from etcd_component.shared.machine.paths import UNITS
from etcd_component.shared.values.parsing import first_group

if TYPE_CHECKING:
    from pathlib import Path

    from etcd_component.agent.monitor.options import ServeOptions
    from etcd_component.agent.runtime.frame import Run

_RULES = CONFIGURATION / "rules"
_SCRAPED = CONFIGURATION / "scrape.yml"
_RESTARTS = 3
_LINES, _LINE, _JOURNAL = 5, 600, 300
_MEND = "Fix what the lines above show and run `pulumi up` again"


def run(run: Run[ServeOptions]) -> None:
    """Start or reload the servers. Targets that are down are reported, but are not an error."""
    RUN.mkdir(exist_ok=True)
    _check_files()
    _apply_changes(STORE, _SCRAPED)
    _wait_for_unit(STORE, f"{read_value(targets.URL)}/health", run.waits.start)
    _apply_changes(ALERTS, _RULES)
    _wait_for_unit(ALERTS, f"http://{_alerts_address()}/health", run.waits.start)
    _await_targets(run.waits.scrape)


def _check_files() -> None:
    """Check the files first: a running program silently ignores files that it cannot load."""
    store, alerts = map(str, PROGRAMS)
    for what, argv in {
        "scrape.yml": (store, f"-promscrape.config={_SCRAPED}", "-promscrape.config.dryRun"),
        "the rules": (alerts, "-dryRun", f"-rule={_RULES}/*.yml"),
    }.items():
        done = process.run(*argv)
        if not done.ok:
            refuse(
                f"{what} cannot be loaded; the previous version stays in use. {_MEND}",
                complaints(f"{done.out}\n{done.err}"),
            )


def complaints(text: str) -> str:
    """Return the error lines in the output of both programs, without their stack traces."""
    lines = [line for line in text.splitlines() if re.search(r"\s(error|panic|fatal)\s", line)]
    return "\n".join(f"  {line[:_LINE]}" for line in lines[-_LINES:])


def _apply_changes(unit: str, reloaded: Path) -> None:
    """Restart the unit if its file changed; reload it if the files at `reloaded` changed.

    The servers reload targets and certificates by themselves. The checksums of the unit file and of
    `reloaded` are saved last, so the next run repeats an interrupted restart or reload.
    """
    path = RUN / f"{unit}.started"
    now = [files.sha256_of(UNITS / unit), _fingerprint(reloaded)]
    last = files.read_text(path).split()
    systemd.enable(unit)
    doing(f"starting {unit}")
    if last[:1] != now[:1] or not systemd.is_active(unit):
        if not systemd.systemctl("restart", unit):
            _break_off(unit, "it does not start")
    elif last != now:
        systemd.require("reload", unit)
    files.atomic_write(path, " ".join(now) + "\n")


def _fingerprint(path: Path) -> str:
    """Return a checksum of a file, or of all files below a directory."""
    result = sorted(files.walk(path)) if path.is_dir() else [path]
    named = "".join(f"{files.sha256_of(file)} {file}\n" for file in result)
    return hashlib.sha256(named.encode()).hexdigest()


def _alerts_address() -> str:
    """Return the address that vmalert listens on, from its unit."""
    return first_group(r"-httpListenAddr=(\S+)", files.read_text(UNITS / ALERTS))


def _wait_for_unit(unit: str, url: str, seconds: float) -> None:
    """Wait until the unit answers. Raises Refusal if it does not."""
    doing(f"waiting for {unit}")
    before = systemd.show(unit).restarts
    for _ in attempts(seconds, 0.1):
        with contextlib.suppress(client.NoAnswer):
            client.get(url)
            return
        if systemd.show(unit).restarts >= before + _RESTARTS:
            _break_off(unit, "it keeps failing and restarting")
    _break_off(unit, f"it does not answer at {url}")


def _break_off(unit: str, problem: str) -> NoReturn:
    files.remove(RUN / f"{unit}.started")
    errors = complaints(systemd.journal(unit, _JOURNAL))
    refuse(f"{unit}: {problem}. {_MEND}", f"errors in `journalctl -u {unit}`:\n{errors}")


def _await_targets(seconds: float) -> None:
    """Wait until every target has been scraped at least once, then report the failing ones."""
    doing("waiting for the targets to be scraped")
    desired = targets.read_addresses()
    for more in attempts(seconds):
        try:
            result = targets.parse(targets.fetch())
        except client.NoAnswer:
            result = []
        addresses = [target.address for target in result]
        if addresses == desired and all(target.tried for target in result):
            break
        if not more:
            _break_off(
                STORE, f"its targets still differ from {CONFIGURATION}/targets after a minute"
            )
    down = [target for target in result if not target.is_up]
    if not down:
        say(f"all {len(desired)} targets are scraped")
        return
    reasons = "; ".join(f"{target.address}: {target.error}"[:400] for target in down)
    warn(f"{len(down)} of {len(desired)} targets are not scraped: {reasons}")
