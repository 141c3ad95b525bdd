"""Two Patroni servers in synchronous mode, a client that writes rows, and their history."""

from __future__ import annotations

import json
import shlex
import time
from contextlib import suppress

from dev.clients.candidates import choose_candidate
from dev.clients.patroni import FAILOVER_SECONDS, Pair
from dev.clients.patroni_layouts import DEBIAN
from dev.clients.rows import Rows
from dev.lab import Lab
from dev.nodes.inspection import shell
from dev.waiting import TimedOut
from dev.walk.machine import KEEP_JOURNAL, SERVER_NUMBERS
from dev.walk.postgres.firewall import Firewall
from dev.walk.postgres.history import History, Primary
from dev.walk.postgres.voters import LOOP_WAIT, Voters

_RECOVERY = 3 * FAILOVER_SECONDS
"""Seconds for a failover, and for the rewind of the former primary."""
_PRIMARY = """select left(pg_walfile_name(pg_current_wal_lsn()), 8), pg_postmaster_start_time()
where not pg_is_in_recovery()"""


def install(lab: Lab) -> Pair:
    """Start both servers, with a Patroni that waits for its files."""
    lab.up_with_postgres(*SERVER_NUMBERS)
    pair = Pair(lab, SERVER_NUMBERS)
    pair.run_on_both(KEEP_JOURNAL)
    # Without the failsafe mode, no outage of etcd is hidden.
    pair.configure((DEBIAN, DEBIAN), loop_wait=LOOP_WAIT, synchronous_mode=True)
    pair.run_on_both(f"printf 'namespace: /pg\\nscope: main\\n' >>{DEBIAN.file}")
    return pair


class Database:
    """PostgreSQL from its start. Only `await_recovery` needs the network to its servers."""

    def __init__(self, pair: Pair) -> None:
        """Start Patroni, which must have its files, and begin to write."""
        self.pair = pair
        self.is_paused = False
        self.files: list[list[str]] = []
        """The configurations that updates have left on both servers, the newest last."""
        self.is_overwritten = False
        """Whether a playbook has run since the last update."""
        self.silent: set[int] = set()
        """The servers that this machine does not reach."""
        self.firewall = Firewall(pair.lab)
        self.voters = Voters()
        """etcd's voters at the start of the step, the oldest first."""
        pair.run_on_both("systemctl -q enable patroni")
        self._last_primaries: list[Primary] = []
        self.await_recovery()
        self.history = History(self.primaries, pair.lab.say)
        self.rows = Rows(pair)

    def primaries(self) -> list[Primary]:
        """Ask each PostgreSQL itself, because Patroni may be cut off, paused or stopped."""
        found = []
        for number in self.pair.numbers:
            timeline, _, started = self.pair.sql_on(number, _PRIMARY).partition("|")
            if started:
                found.append(Primary(f"node{number}", int(timeline, 16), started))
        self._last_primaries = found or self._last_primaries
        return found

    def servers(self) -> list[int]:
        """Return the numbers of both servers, the primary or the last one first."""
        primaries = {each.server for each in self.primaries() or self._last_primaries}
        return sorted(self.pair.numbers, key=lambda number: f"node{number}" not in primaries)

    def patronictl(self, *argv: str) -> str:
        """Run it on the primary and return its output, which is empty if it cannot reach etcd."""
        command = f"timeout 40 patronictl -c {DEBIAN.argument} {shlex.join(argv)}"
        return shell(self.pair.lab, self.servers()[0], command, check=False)

    def roles(self) -> list[str]:
        """Return the roles in `patronictl list`."""
        listed = json.loads(self.patronictl("list", "-f", "json") or "[]")
        return sorted(each["Role"] for each in listed)

    def pause(self) -> bool:
        """Try to pause Patroni, unless that would keep it from electing a missing primary."""
        if not self.is_paused and self.primaries():
            printed = self.patronictl("pause", "--wait")
            self.is_paused = "Success" in printed or "request sent" in printed
        return self.is_paused

    def resume(self) -> None:
        """End the pause as the manual says. If there is no primary, no leader can be awaited."""

        def shows_all() -> bool:
            roles = self.roles()
            has_leader = "Leader" in roles or not self.primaries()
            return has_leader and len(roles) == len(self.pair.numbers)

        self.pair.eventually("every member and the Leader", shows_all)
        self.pair.eventually("the resume", lambda: "Success" in self.patronictl("resume", "--wait"))
        self.is_paused = False

    def end_block(self) -> None:
        """Name the leader as the manual says, unless a running primary takes its lock."""
        self.pair.run_on_both("systemctl start patroni")

        def has_leader() -> bool:
            listing = self.patronictl("list", "-f", "json")
            candidate = choose_candidate(listing, len(self.pair.numbers))
            if candidate and not self.primaries():
                self.patronictl("failover", "--candidate", candidate, "--force")
            return "Leader" in self.roles()

        self.pair.eventually("the end of the block", has_leader, _RECOVERY)

    def write_file(self, number: int, files: list[str]) -> None:
        """Give a server its configuration from an entry of `files`, and reload Patroni."""
        script = f"cat >{DEBIAN.file} && systemctl reload patroni"
        shell(self.pair.lab, number, script, stdin=files[self.pair.numbers.index(number)] + "\n")

    def reconnect(self) -> None:
        """Let the silent servers answer again."""
        while self.silent:
            self.pair.lab.heal(self.silent.pop())

    def await_contact_or_demotion(self) -> None:
        """Wait until the primary has read etcd again or is demoted. In a pause, neither is due."""
        if self.is_paused:
            return
        now = time.time()

        def is_decided() -> bool:
            in_contact = {each.name for each in self.pair.members() if each.last_etcd_contact > now}
            return all(each.server in in_contact for each in self.primaries())

        # A pause that has timed out may have been stored all the same.
        with suppress(TimedOut):
            self.pair.eventually("the primary's contact with etcd", is_decided, FAILOVER_SECONDS)

    def await_row(self) -> None:
        """Wait for a commit, because a client that writes nothing cannot lose a row."""
        count = len(self.rows.committed)
        self.pair.eventually("a new row", lambda: len(self.rows.committed) > count)

    def await_recovery(self) -> None:
        """Wait for a primary with a synchronous standby, and note their files."""
        pair = self.pair
        # Patroni ends if etcd rejects it at its start. The status then says to start it.
        pair.run_on_both("systemctl start patroni")
        # Patroni demotes in its next cycle, so each member must complete one.
        for _ in range(2):
            pair.wait_for_contact()
        pair.eventually(
            "a primary with a synchronous standby",
            lambda: pair.is_replicating and self.roles() == ["Leader", "Sync Standby"],
            _RECOVERY,
        )
        if [files := pair.run_on_both(f"cat {DEBIAN.file}")] != self.files[-1:]:
            self.files.append(files)
