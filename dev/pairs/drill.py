"""Drills: a disaster strikes etcd and a real Patroni, and the person on call follows the status."""

from __future__ import annotations

import base64
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from dev.clients.gateway import encoded
from dev.clients.patroni import SHORT_TIMES, Pair
from dev.clients.patroni_layouts import DIRECTORY
from dev.clients.rows import Rows
from dev.lab import Lab
from dev.pairs.on_call import BALLAST, OnCallInDisaster
from dev.pairs.operations import FIRST
from dev.pairs.scene import Saved, Scene
from dev.walk.damage import number_of
from dev.walk.invariants import NO_ROW_LOST, Violation, require

SERVERS = (5, 6, 7)
"""Positions of the database servers, after the five machines for etcd. Most drills have two."""
DATA = "/var/lib/postgresql/pair"
ONE_PRIMARY = "one primary"
NO_PAUSE = "no pause"
_BEYOND_LAG_LIMIT = 20_000
"""Rows whose WAL exceeds Patroni's default `maximum_lag_on_failover`."""
_FILL_DISK = f"""set -e
systemctl kill --kill-whom=main -s STOP patroni
runuser -u postgres -- /usr/lib/postgresql/15/bin/pg_ctl stop -m immediate -D {DATA}
mv {DATA} /tmp/data
mount -t tmpfs -o size=256M disk /var/lib/postgresql
chown postgres: /var/lib/postgresql
mv /tmp/data {DATA}
cat /dev/zero >{BALLAST} || systemctl kill --kill-whom=main -s CONT patroni
"""
"""The data moves to a small file system, because the lab's disks share the space of the host."""
_LIST_DATA = f"cd {DATA} && ls -d *.signal postmaster.pid pg_wal/0*"


class Drill:
    """A running cluster with a primary, replicas and a writer, and the means to harm them."""

    def __init__(self, scene: Scene, pair: Pair) -> None:
        """The replicas must stream. Rows are written from now until `close`."""
        self.scene, self.pair = scene, pair
        self.rows = Rows(pair)
        self.servers = SERVERS[: len(pair.numbers)]
        by_role = sorted(self.servers, key=lambda each: not self._is_primary(each))
        self.primary, self.replica = by_role[:2]
        """Positions of the servers, by their roles before the disaster."""
        pair.eventually("a row on each replica", lambda: all(map(self._has_rows, self.servers)))

    @contextmanager
    def lagging(self, rows: int = _BEYOND_LAG_LIMIT) -> Iterator[None]:
        """Meanwhile the replica does not reach the primary, and lacks so many rows."""
        lab, primary = self.pair.lab, number_of(self.primary)
        lab.cut(number_of(self.replica), primary)
        try:
            self.pair.sql_on(
                primary, "select pg_terminate_backend(pid, 20000) from pg_stat_replication"
            )
            self.write_rows(rows)
            yield
        finally:
            lab.heal(primary)

    def write_rows(self, count: int) -> None:
        """Commit rows, and wait until the leader has published its position."""
        self.rows.insert_many(count)
        leader = Pair(self.pair.lab, tuple(map(number_of, self._primaries())))
        for _ in range(2):
            leader.wait_for_contact()

    def power_off(self, *machines: int) -> None:
        """Cut the power of machines that can return."""
        self.scene.note(f"power off: {[*map(number_of, machines)]}")
        self.scene.machines.kill(machines)

    def lose(self, *machines: int) -> None:
        """Cut the power of machines that cannot return."""
        self.power_off(*machines)
        self.scene.story.gone |= {*machines}
        if not {*self.servers}.isdisjoint(machines):
            survivors = {*self.servers} - self.scene.story.gone
            (survivor,) = filter(self._has_rows, survivors)
            self.rows.keep_only_those_on(number_of(survivor))

    def power_outage(self) -> None:
        """Cut the power of all machines that run, and boot them again."""
        running = self.scene.machines.running
        self.power_off(*running)
        self.scene.machines.start(running)

    def fill_disk(self, server: int) -> None:
        """Crash PostgreSQL on a full disk, as a failed write of its WAL does. Patroni goes on."""
        self.run(server, _FILL_DISK)

    def switch_over(self, candidate: int) -> None:
        """Make a replica the primary, and wait until all others stream from it."""
        self.pair.patronictl("switchover", "--candidate", f"node{number_of(candidate)}", "--force")
        self.wait_for_primary(candidate)
        self.pair.eventually("streaming replicas", lambda: self.pair.is_replicating)

    def configure(self, *settings: str) -> None:
        """Change Patroni's dynamic configuration by assignments such as `ttl=30`."""
        options = (f"--set={each}" for each in settings)
        self.scene.note("edit-config", self.pair.patronictl("edit-config", "--force", *options))

    def run(self, machine: int, script: str) -> None:
        """Run a script as root, which must succeed."""
        outcome = self.scene.shell_on(machine, script)
        assert not outcome.status, outcome.text

    def pause(self) -> None:
        """Pause Patroni."""
        self.scene.note("patronictl pause", self.pair.patronictl("pause", "--wait"))
        assert self._is_paused()

    def wait_for_primary(self, *expected: int) -> None:
        """Wait until just these servers take writes, or none."""
        self.pair.eventually(
            f"the primaries {expected}", lambda: {*self._primaries()} == {*expected}
        )

    def wait_for_answer(self, server: int, query: str, answer: str) -> None:
        """Wait until a server's PostgreSQL answers a query so."""
        self.pair.eventually(
            f"{answer} for `{query}`", lambda: self.pair.sql_on(number_of(server), query) == answer
        )

    def wait_for_rows_on(self, server: int) -> None:
        """Wait until a replica has all rows that are committed now."""
        query = f"select count(*) >= {len(self.rows.committed)} from written"  # noqa: S608
        self.wait_for_answer(server, query, "t")

    def note_facts(self) -> None:
        """Log Patroni's keys and each data directory, to compare them with the status."""
        prefix = {"key": encoded("/pg/main/"), "range_end": encoded("/pg/main0")}
        answer = next(iter(self.scene.members.answers("kv/range", prefix).values()), {})
        lines = (
            " ".join(base64.b64decode(each.get(part, "")).decode() for part in ("key", "value"))
            for each in answer.get("kvs", ())
        )
        self.scene.note("Patroni's keys", "\n".join(lines))
        for server in sorted({*self.servers} & {*self.scene.machines.running}):
            self.scene.shell_on(server, _LIST_DATA)

    def recover(self) -> int:
        """Follow the status to the end, and return the number of Fixes. Raises Violation."""
        on_call = OnCallInDisaster(self.scene, self._require_end, self.note_facts)
        on_call.follow()
        self.rows.stop()
        if lost := self.rows.lost():
            raise Violation(NO_ROW_LOST, f"{len(lost)} of {len(self.rows.committed)} are missing")
        self.rows.insert_many(1)
        return on_call.rounds

    def _require_end(self) -> None:
        require(ONE_PRIMARY, len(self._primaries()), 1)
        # A primary that lacks rows has already taken other writes, so no Fix can save the drill.
        if not self.rows.lost():
            require(NO_PAUSE, self._is_paused(), expected=False)

    def _primaries(self) -> tuple[int, ...]:
        return tuple(filter(self._is_primary, self.servers))

    def _is_primary(self, server: int) -> bool:
        return self.pair.sql_on(number_of(server), "select pg_is_in_recovery()") == "f"

    def _has_rows(self, server: int) -> bool:
        return self.pair.sql_on(number_of(server), "select count(*) > 0 from written") == "t"

    def _is_paused(self) -> bool:
        return "pause: true" in self.pair.patronictl("show-config")


Disaster = Callable[[Drill], None]
"""Causes a disaster, and knows nothing of its cure."""


class Drills:
    """Has a lab to itself, from construction to `close`. All drills boot the same saved disks."""

    def __init__(self, lab: Lab, directory: Path, servers: int = 2) -> None:
        """`directory` is empty. `servers` is the number of database servers."""
        self._servers = SERVERS[:servers]
        self._pair = pair = Pair(lab, tuple(map(number_of, self._servers)))
        lab.up_with_postgres(*pair.numbers)
        client = {"kind": "patroni", "prefix": "/pg/main/", "hosts": pair.addresses}
        self.scene = Scene(lab, directory, FIRST.using(etcd_clients={"pg": client}))
        self._saved: Saved | None = None

    @contextmanager
    def start(self, log: Path, release: str = "") -> Iterator[Drill]:
        """Start a new database on the saved cluster. At the end, all commands are in `log`.

        `release` replaces the lab's Patroni for this drill.
        """
        scene, pair = self.scene, self._pair
        scene.log = []
        try:
            self._saved = self._saved or self._create()
            scene.put_back(self._saved)
            scene.machines.start(self._servers)
            scene.settle()
            if release:
                pair.install_patroni(release)
            pair.start_patroni()
            drill = Drill(scene, pair)
            try:
                yield drill
            finally:
                drill.rows.stop()
                drill.note_facts()
        finally:
            scene.note("Patroni's journals", pair.journals(60))
            log.write_text("\n".join([*scene.log, ""]))

    def close(self) -> None:
        """Turn the machines off, and delete the database servers and the saved disks."""
        self.scene.machines.close()
        for number in self._pair.numbers:
            self._pair.lab.remove(number)
        if self._saved:
            self._saved.disks.delete()

    def _create(self) -> Saved:
        """Patroni has its files and has never run, so each drill begins on timeline 1."""
        self._pair.configure([DIRECTORY] * len(self._servers), **SHORT_TIMES)
        outcome = self.scene.up()
        assert not outcome.status, outcome.text
        return self.scene.save()
