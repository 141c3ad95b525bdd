"""A PostgreSQL pair under Patroni on two nodes of the lab, with a virtual IP for its leader.

Patroni and vip-manager use only the files of their clients, copied or delivered. Patroni has its
default times (ttl 30, loop_wait 10, retry_timeout 10 seconds), unless it is configured with others.
"""

from __future__ import annotations

import json
import subprocess
import threading
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path

from dev.clients.patroni_layouts import DIRECTORY, LAYOUTS, Layout
from dev.lab import Lab
from dev.lab.errors import LabError
from dev.lab.postgres import older_urllib3, other_patroni
from dev.nodes.inspection import shell
from dev.waiting import eventually
from etcd_component.advice.database_servers import FIND_CONFIGURATION

NUMBERS = (20, 21)
"""Numbers of the two nodes, apart from those of etcd, which other tests count."""
VIP_OCTET = 99
"""Last octet of the virtual IP."""

TTL, LOOP_WAIT, RETRY_TIMEOUT = 30, 10, 10
FAILOVER_SECONDS = TTL + 2 * LOOP_WAIT + RETRY_TIMEOUT
"""Limit for a failover in seconds: the dead leader's key expires, and the replica takes it."""
SHORT_TIMES = {"ttl": 20, "loop_wait": 2, "retry_timeout": 9}
"""Patroni allows no lower ttl. The rest of it goes to retries, which a busy machine needs."""

_ANSWER_SECONDS = 5
_WATCH_SECONDS = 15
"""A watch takes a leader that does not answer for none, so it must outwait a busy machine."""

PATRONI = "/etc/patroni"
CERTIFICATES = DIRECTORY.certificates
LINK = "/etc/patroni/zz-etcd.yml"
VIP_CERTIFICATES = "/etc/vip-manager"

_OWN_SETTINGS = """\
name: node{number}
restapi: {{listen: '{address}:8008', connect_address: '{address}:8008'}}
bootstrap:
  dcs: {dynamic}
  initdb: [{{encoding: UTF8}}, {{locale: C.UTF-8}}, data-checksums]
postgresql:
  listen: '*:5432'
  connect_address: {address}:5432
  data_dir: /var/lib/postgresql/pair
  bin_dir: /usr/lib/postgresql/15/bin
  basebackup: {{checkpoint: fast}}
  pg_hba:
    - local all all trust
    - host all all samenet scram-sha-256
    - host replication all samenet scram-sha-256
  authentication:
    superuser: {{username: postgres, password: of-the-lab}}
    replication: {{username: replicator, password: of-the-lab}}
    rewind: {{username: rewinder, password: of-the-lab}}
"""

_JOURNAL = "journalctl -q -o cat --no-pager -u patroni"
_LOGS = " ".join(f"{each.log}/patroni.log" for each in LAYOUTS.values() if each.log)

_DYNAMIC = {"postgresql": {"use_pg_rewind": True, "parameters": {"shared_buffers": "16MB"}}}

_LAY_OUT = """set -e
mkdir -p /etc/patroni $(dirname {0.file})
cat >{0.file}
chown {0.owner}: {0.file}
chmod {0.mode} {0.file}
[ -e {0.argument} ] || ln -s {0.file} {0.argument}
[ -z '{0.log}' ] || install -d -o postgres {0.log}
sed -i 's,bin/patroni .*,bin/patroni {0.argument},' /etc/systemd/system/patroni.service
systemctl daemon-reload
"""

_VIP_SETTINGS = """\
ip: {ip}
netmask: 24
interface: eth0
"""


@dataclass(frozen=True)
class Member:
    """The state of a member, as its REST API reports it."""

    name: str
    role: str
    state: str
    timeline: int
    started: str
    """When its PostgreSQL was started."""
    last_etcd_contact: float
    """When it last reached etcd."""


@dataclass(frozen=True)
class Pair:
    """Two Patroni members, each with a vip-manager."""

    lab: Lab
    numbers: tuple[int, ...] = NUMBERS

    # --- configuration

    def own_settings(self, number: int, **dynamic: object) -> str:
        """Return a member's configuration without its scope and its DCS."""
        address, merged = self.lab.naming.address(number), json.dumps(_DYNAMIC | dynamic)
        return _OWN_SETTINGS.format(number=number, address=address, dynamic=merged)

    def configure(
        self, layouts: Sequence[Layout], files: Path | None = None, /, **dynamic: object
    ) -> None:
        """Write the configuration and the unit of each member, as its installer does.

        `files` are those of `etcd-cluster client --at /etc/patroni/etcd`, whose settings and
        certificate the installer takes over. Without them, the member has no DCS yet.
        """
        for number, layout in zip(self.numbers, layouts, strict=True):
            settings = self._take_over(files, number, layout) if files else ""
            settings += f"log: {{dir: {layout.log}}}\n" if layout.log else ""
            settings += self.own_settings(number, **dynamic)
            shell(self.lab, number, _LAY_OUT.format(layout), stdin=settings)

    def _take_over(self, files: Path, number: int, layout: Layout) -> str:
        """Install a client's certificates under the layout's names; return the settings."""
        lines = (files / "patroni.yml").read_text().splitlines(keepends=True)
        settings = "".join(line for line in lines if not line.startswith("#"))
        for name in ("ca.crt", "client.crt", "client.key"):
            path = f"{layout.certificates}/{name.replace('client', layout.stem)}"
            script = f"install -D -m 600 -o postgres /dev/null {path} && cat >{path}"
            shell(self.lab, number, script, stdin=(files / name).read_text())
            settings = settings.replace(f"{CERTIFICATES}/{name}", path)
        return f"---\n# Managed by the installer\n{settings}\n# This server\n"

    def install_patroni_files(self, directory: Path) -> None:
        """Copy the files of `etcd-cluster client` for Patroni, and reload it for a new login."""
        self.copy_patroni_files(directory)
        self.run_on_both("systemctl try-reload-or-restart patroni")

    def copy_patroni_files(self, directory: Path) -> None:
        """Copy the files without a reload. Patroni reads certificates at each connection."""
        for number in self.numbers:
            self._copy(directory, number, CERTIFICATES)
            shell(
                self.lab,
                number,
                f"chown -R postgres: {CERTIFICATES} && ln -sf etcd/patroni.yml {LINK}",
            )

    def install_vip_manager_files(self, directory: Path) -> None:
        """Install the files of `etcd-cluster client` for vip-manager, with the virtual IP.

        vip-manager reads them when it starts, and releases the address when it stops.
        """
        address = _VIP_SETTINGS.format(ip=self.vip)
        for number in self.numbers:
            self._copy(directory, number, VIP_CERTIFICATES)
            shell(
                self.lab,
                number,
                f"cat - {VIP_CERTIFICATES}/vip-manager.yml >/etc/default/vip-manager.yml"
                " && systemctl try-restart vip-manager",
                stdin=address,
            )

    def install_patroni(self, release: str) -> None:
        """Put a release in the place of the lab's, which `install_locked_patroni` brings back."""
        self.run_on_both("mv /opt/patroni/patroni /opt/patroni/locked")
        for number in self.numbers:
            self._copy(other_patroni(release) / "patroni", number, "/opt/patroni/patroni")
        printed = self.run_on_both(
            "python3 -m compileall -q /opt/patroni/patroni; patroni --version"
        )
        assert {*printed} == {f"patroni {release}"}, printed

    def install_older_urllib3(self) -> None:
        """Replace the urllib3 of Patroni, which loads it at its next start."""
        self.run_on_both("rm -r /opt/patroni/urllib3")
        for number in self.numbers:
            self._copy(older_urllib3() / "urllib3", number, "/opt/patroni/urllib3")

    def install_locked_patroni(self) -> None:
        """Bring the lab's Patroni back. The other one runs until it is restarted."""
        self.run_on_both("cd /opt/patroni && mv patroni other && mv locked patroni")

    def restart_patroni(self, name: str) -> None:
        """Restart it on a node, and wait until it has reached etcd."""
        number, now = self.lab.naming.number(name), time.time()
        shell(self.lab, number, "systemctl restart patroni")
        self.eventually(
            f"contact of {name} with etcd",
            lambda: bool((member := self._query(number)) and member.last_etcd_contact > now),
        )

    def _copy(self, directory: Path, number: int, target: str) -> None:
        """Copy a directory as `scp -p` does."""
        packed = subprocess.run(
            ["tar", "-C", directory, "-c", "."], check=True, capture_output=True
        ).stdout
        shell(self.lab, number, f"mkdir -p {target}")
        subprocess.run(
            self.lab.exec_command(number, ["tar", "-C", target, "--no-same-owner", "-x"]),
            input=packed,
            check=True,
        )

    # --- control

    def start(self, **config: object) -> None:
        """Enable and start both programs; wait for a leader and a replica.

        `config` is added to Patroni's dynamic configuration.
        """
        self.configure((DIRECTORY, DIRECTORY), **config)
        self.start_patroni()
        self.run_on_both("systemctl -q enable --now vip-manager")

    def start_patroni(self) -> None:
        """Enable and start the configured Patroni; wait for a leader and a replica."""
        self.run_on_both("systemctl -q enable --now patroni")
        self.eventually("a leader and a replica", lambda: self.is_replicating, FAILOVER_SECONDS)

    def restart_in_a_pause(self) -> None:
        """Restart each Patroni as the manual says, so that PostgreSQL keeps running."""
        leader = self.leader
        assert leader, self.journals()
        assert "Success" in self.patronictl("pause", "--wait")
        for member in sorted(self.members(), key=lambda each: each.name != leader):
            self.restart_patroni(member.name)
        self.assert_replicating(leader)
        assert "Success" in self.patronictl("resume", "--wait")

    def run_on_both(self, script: str) -> list[str]:
        """Run a script on both nodes; return the outputs."""
        with ThreadPoolExecutor() as pool:
            return [*pool.map(lambda number: shell(self.lab, number, script), self.numbers)]

    def run_on(self, name: str, command: str) -> str:
        """Run a command as a message gives it, after the preparation that it asks for."""
        script = f"{FIND_CONFIGURATION}; {command}"
        return shell(self.lab, self.lab.naming.number(name), script)

    def patronictl(self, *argv: str) -> str:
        """Run patronictl on a running node; return its output. Raises LabError."""
        number = next(number for number in self.numbers if self._query(number))
        script = f'{FIND_CONFIGURATION}; timeout 120 patronictl "$@"'
        return self.lab.exec(number, "sh", "-c", script, "sh", *argv).stdout

    def members_in_etcd(self) -> dict[str, tuple[str, str]]:
        """Names and states by role, which `patronictl list` reads from etcd."""
        members = json.loads(self.patronictl("list", "-f", "json"))
        return {member["Role"]: (member["Member"], member["State"]) for member in members}

    # --- state

    @property
    def addresses(self) -> list[str]:
        """The addresses of the servers, for a client's `hosts`."""
        return [*map(self.lab.naming.address, self.numbers)]

    @property
    def has_vip_manager(self) -> bool:
        """Whether vip-manager is enabled."""
        return "enabled" in self.run_on_both("systemctl is-enabled vip-manager || :")

    def reloads(self) -> list[int]:
        """Count the SIGHUPs that each Patroni has passed on to PostgreSQL."""
        return [each.count("received SIGHUP") for each in self.run_on_both(_JOURNAL)]

    @property
    def vip(self) -> str:
        """The virtual IP of the leader."""
        return self.lab.naming.address(VIP_OCTET)

    def members(self, seconds: float = _ANSWER_SECONDS) -> list[Member]:
        """The members whose REST API answers within so many seconds."""
        return [member for number in self.numbers if (member := self._query(number, seconds))]

    def _query(self, number: int, seconds: float = _ANSWER_SECONDS) -> Member | None:
        url = f"http://{self.lab.naming.address(number)}:8008/patroni"
        try:
            with urllib.request.urlopen(url, timeout=seconds) as response:
                state = json.load(response)
        except urllib.error.HTTPError as error:
            state = json.load(error)
        except (OSError, ValueError):
            return None
        return Member(
            f"node{number}",
            state.get("role", ""),
            state.get("replication_state") or state.get("state", ""),
            state.get("timeline", 0),
            state.get("postmaster_start_time", ""),
            state.get("dcs_last_seen", 0),
        )

    @property
    def leader(self) -> str | None:
        """Name of the leader; None if there is none."""
        leaders = [member.name for member in self.members() if member.role in ("primary", "master")]
        assert len(leaders) <= 1, f"two lead: {leaders}"
        return leaders[0] if leaders else None

    @property
    def is_replicating(self) -> bool:
        """Whether there is a leader, and each other member streams from it."""
        return sorted((member.role, member.state) for member in self.members()) == [
            ("primary", "running"),
            *[("replica", "streaming")] * (len(self.numbers) - 1),
        ]

    def assert_replicating(self, leader: str) -> None:
        """`patronictl list` has this leader and a replica that streams from it."""
        replica = next(f"node{number}" for number in self.numbers if f"node{number}" != leader)
        expected = [
            {"Leader": (leader, "running"), role: (replica, "streaming")}
            for role in ("Replica", "Sync Standby")
        ]
        self.eventually("a leader and a replica", lambda: self.is_replicating)
        # Members write their state to etcd only every ten seconds.
        self.eventually(f"{expected[0]} in etcd", lambda: self.members_in_etcd() in expected)

    def wait_for_contact(self) -> None:
        """Wait until both members have read etcd again, which begins a cycle."""
        now = time.time()
        self.eventually(
            "contact of both members with etcd",
            lambda: (
                sum(each.last_etcd_contact > now for each in self.members()) == len(self.numbers)
            ),
        )

    def nodes_with_vip(self) -> list[str]:
        """Names of the nodes that have the virtual IP."""
        script = f"ip -brief address show dev eth0 | grep -c '{self.vip}/' || :"
        return [
            f"node{node.number}"
            for node in self.lab.nodes()
            if node.number in self.numbers
            and node.running
            and shell(self.lab, node.number, script) == "1"
        ]

    def wait_for_vip_on(self, name: str) -> None:
        """Wait until only this node has the virtual IP."""
        self.eventually(f"the address on {name}", lambda: self.nodes_with_vip() == [name])

    def sql_on(self, number: int, statement: str) -> str:
        """Run a statement on a server; return the output with errors, or nothing if it is down."""
        psql = "timeout 30 /usr/lib/postgresql/15/bin/psql -U postgres -qAt 2>&1"
        try:
            return shell(self.lab, number, psql, stdin=statement, check=False)
        except LabError:
            return ""

    def sql(self, statement: str) -> str:
        """Run a statement on the leader, through the virtual IP; return the output."""
        return shell(
            self.lab,
            self.numbers[0],
            f"PGPASSWORD=of-the-lab psql -h {self.vip} -U postgres -qAt",
            stdin=statement,
        )

    def eventually(
        self, what: str, observe: Callable[[], object], seconds: float = FAILOVER_SECONDS
    ) -> None:
        """Call `dev.waiting.eventually` with the time of a failover and the servers' journals."""
        eventually(what, observe, seconds, pause=0.5, details=self.journals)

    def journals(self, lines: int = 30) -> str:
        """The last journal lines of Patroni and vip-manager on each running node."""
        script = f"{_JOURNAL} -n {lines} -u vip-manager; tail -n {lines} {_LOGS} || :"
        running = {node.number for node in self.lab.nodes() if node.running}
        return "\n".join(
            f"--- node{number}\n{shell(self.lab, number, script)}"
            for number in self.numbers
            if number in running
        )

    @contextmanager
    def without_failover(self, what: str) -> Iterator[LeaderWatch]:
        """Require that in this context one member stays leader, without a restart or new timeline.

        Polls both members, and prints the longest time for which one of them did not reach etcd.
        """
        watch = LeaderWatch(self)
        before = watch.start()
        start = time.monotonic()
        try:
            yield watch
        finally:
            watch.stop()
        assert watch.leaders == {before}, f"{what}: {watch.leaders}\n{self.journals()}"
        assert watch.longest_silence < TTL
        print(f"{what}, {time.monotonic() - start:.0f} s:")
        print(f"  {before.name} led all the time, as {watch.count} looks saw;")
        print(f"  etcd was out of its reach for {watch.longest_silence:.1f} s at most")


@dataclass
class LeaderWatch:
    """Polls the members twice a second, and records the leader."""

    pair: Pair
    leaders: set[Member | None] = field(default_factory=set)
    longest_silence: float = 0
    count: int = 0
    _stopped: threading.Event = field(default_factory=threading.Event)

    def start(self) -> Member:
        """Start polling; return the present leader."""
        first = self._poll()
        assert first is not None, "there is no leader"
        self._thread = threading.Thread(target=self._run)
        self._thread.start()
        return first

    def stop(self) -> None:
        """Poll for the last time."""
        self._stopped.set()
        self._thread.join()
        self._poll()

    def _run(self) -> None:
        while not self._stopped.wait(0.5):
            self._poll()

    def _poll(self) -> Member | None:
        leader = None
        for member in self.pair.members(_WATCH_SECONDS):
            self.longest_silence = max(self.longest_silence, time.time() - member.last_etcd_contact)
            if member.role == "primary":
                leader = replace(member, last_etcd_contact=0)
        self.leaders.add(leader)
        self.count += 1
        return leader
