"""The environment of a walk: a lab, a stack on it, and clients of its cluster."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator, Mapping
from functools import partial
from pathlib import Path
from subprocess import SubprocessError
from typing import Any
from urllib.parse import urlsplit

from dev.clients.etcdctl import EtcdctlClient, unpack_etcdctl
from dev.driver.person import environment_of_person
from dev.driver.run import SECONDS, Outcome, Run
from dev.driver.stack import Project
from dev.lab import Lab, monitor
from dev.lab.naming import FIRST_NUMBER
from dev.nodes.inspection import Process, process, shell
from dev.walk import clients, damage, faults, machine
from dev.walk.authority import OwnAuthority
from dev.walk.clients import Clients
from dev.walk.election import Election
from dev.walk.faults import Fault
from dev.walk.model import GUEST, MONITOR, SERVERS, WRITER, Cluster
from dev.walk.operations.base import Damage
from dev.walk.postgres import acts, database
from dev.walk.postgres.on_call import OnCall
from dev.walk.postgres.voters import DISCOVERY_SECONDS, Voter

_DISCOVERY = 2 * (DISCOVERY_SECONDS + 30)
"""Seconds for two waits of an update until Patroni knows other members, each with a margin."""
_LOGS = """journalctl -q --no-pager -o short-precise
etcd-node status
systemctl status etcd --no-pager
cat /etc/etcd/etcd/etcd.yaml
ls -lR /data /etc/etcd /run/etcd-node
"""
_NO_REVIEW = """
from etcd_component.plan.checks import CHECKS, CheckStage
for stage in (CheckStage.REPLACEMENT, CheckStage.PRECONDITION, CheckStage.EDIT):
    CHECKS[stage] = []
"""


class Site:
    """One walk's stack, state and clients, on new machines."""

    def __init__(self, lab: Lab, directory: Path, *, patroni: bool = False) -> None:
        """`directory` is empty. Everything that is printed and recorded stays there."""
        self.lab = lab
        self.directory = directory
        machine.renew_all(lab)
        self.addresses = {
            MONITOR: lab.naming.address(monitor.NUMBER),
            **{node: lab.address(node) for node in range(len(machine.numbers_of(lab)))},
        }
        self._pair = database.install(lab) if patroni else None
        self.on_call: OnCall | None = None
        """Looks after PostgreSQL, once that runs."""
        self._seconds = SECONDS + _DISCOVERY * patroni
        self._program = clients.build(directory)
        self._etcdctl = unpack_etcdctl(lab, directory)
        self.project = Project.make(directory, lab)
        settings = machine.site_without_monitor(lab)
        if patroni:
            self.addresses |= {node: lab.address(node) for node in SERVERS}
            self.project.environment |= environment_of_person(lab, directory, settings)
        else:
            (directory / "site.yaml").write_text(settings)
            self.project.environment["ETCD_SITE"] = str(directory / "site.yaml")
        self.stack = self.project.stack({"inventory": {}})
        self.clients: Clients | None = None
        self.election: Election | None = None
        self._login: dict[str, str] = {}
        self.guests: dict[int, Mapping[str, Any]] = {}
        """What the client whose certificates are revoked was given, by generation."""
        self._authority: OwnAuthority | None = None
        self.former_ca = ""
        """The CAs of an adopted cluster, whose keys the stack lacks."""
        self.passwords: dict[str, str] = {}
        """The passwords that users of an adopted cluster have, as `VARIABLE.NAME`."""
        self.foreign: set[int] = set()
        """Machines that have files of another tool."""
        self.occupied: set[int] = set()
        """Machines without a member whose data directory has files, such as kept data."""
        self._histories = 0
        self._older = self._newer = ""

    @property
    def etcdctl(self) -> EtcdctlClient:
        """A client with the administrator's login from the last successful update."""
        return EtcdctlClient(self._login, self._etcdctl)

    def leader(self) -> int:
        """The lab's number of the leader's machine; of the first one if there is no leader."""
        with contextlib.suppress(AssertionError, LookupError, ValueError, SubprocessError):
            # A fault is meant to hit a running update, so this must not wait for a silent member.
            ask = partial(self.etcdctl.json, "--dial-timeout=2s", "--command-timeout=5s")
            (leader,) = {each["Status"]["leader"] for each in ask("endpoint", "status")}
            members = ask("member", "list")["members"]
            ((url,),) = (each["peerURLs"] for each in members if each["ID"] == leader)
            return self.lab.naming.number(urlsplit(url).hostname or "")
        return FIRST_NUMBER

    def save_logs(self) -> None:
        """Save the journal, status and files of each machine."""
        for node in self.lab.nodes():
            if node.running:
                log = self.lab.exec(node.number, "sh", "-c", _LOGS, check=False).stdout
                (self.directory / f"{node.name}.log").write_text(log)

    def as_client(self, output: Mapping[str, Any]) -> EtcdctlClient:
        """A client with the login in this entry of the stack output `clients`."""
        directory = self.directory / "guest"
        directory.mkdir(exist_ok=True)
        environment = {
            "ETCDCTL_ENDPOINTS": ",".join(
                f"https://{endpoint}" for endpoint in output["endpoints"]
            ),
            "ETCDCTL_USER": output["user"],
            "ETCDCTL_PASSWORD": output["password"],
        }
        for variable, name in (("CACERT", "ca"), ("CERT", "cert"), ("KEY", "key")):
            (directory / name).write_text(output[name])
            environment[f"ETCDCTL_{variable}"] = str(directory / name)
        return EtcdctlClient(environment, self._etcdctl)

    def write(self, cluster: Cluster) -> None:
        """Write the stack file."""
        config = cluster.config(self.addresses)
        if cluster.own_ca:
            self._authority = self._authority or OwnAuthority()
            if "etcd_ca_key" not in self.stack.config:
                self.stack.set_secret("etcd_ca_key", self._authority.key)
            config["etcd_ca_cert"] = self._authority.certificate(cluster.own_ca)
        elif self.former_ca:
            config["etcd_ca_cert"] = self.former_ca
        self.stack.write(config)
        for user, password in self.passwords.items():
            self.stack.set_secret(f"inventory.etcd.vars.{user}.password", password, nested=True)

    def replace_stack(self) -> None:
        """Go on with an empty state."""
        self.stack = self.project.stack({"inventory": {}})

    def run(self, command: str, *options: str) -> Outcome:
        """`pulumi up` or `pulumi destroy` with options; it may fail."""
        if self.on_call and command == "up":
            self.on_call.before_update(
                self.stack, *(e for e in options if e != "--continue-on-error")
            )
        outcome = self.stack.pulumi(
            command, "--yes", "--skip-preview", *options, check=False, seconds=self._seconds
        )
        self.lab.say(f"    {command} {' '.join(options)}: exit {outcome.status}, {outcome.changed}")
        return outcome

    @contextlib.contextmanager
    def without_review(self) -> Iterator[None]:
        """Meanwhile the program refuses nothing early, so the engine and the nodes must."""
        main = self.project.program / "__main__.py"
        text = main.read_text()
        main.write_text(_NO_REVIEW + text)
        try:
            yield
        finally:
            main.write_text(text)

    def shell(self, node: int, script: str) -> str:
        """Run a script on a machine; its output."""
        done = self.lab.exec(damage.number_of(node), "sh", "-ec", script, check=False)
        assert done.returncode == 0, f"{script}: {done.stderr}"
        return done.stdout

    def processes(self, cluster: Cluster) -> list[Process]:
        """The running etcd of each member."""
        return [process(self.lab, damage.number_of(host.node)) for host in cluster.members.values()]

    def read_voters(self, cluster: Cluster) -> list[Voter]:
        """Return the voters of a healthy cluster, the oldest first."""
        members, voters = self.etcdctl.members(), []
        for seq, host in sorted(cluster.voters.items()):
            number = damage.number_of(host.node)
            uptime = shell(self.lab, number, f"ps -o etimes= -p {process(self.lab, number).pid}")
            member_id = members[cluster.name(seq)]["ID"]
            voters.append(Voter(self.addresses[host.node], member_id, float(uptime)))
        return voters

    def credentials(self) -> dict[str, Any]:
        """The outputs with the CA, the administrator's certificate and all passwords."""
        names = ("ca_cert", "client_cert", "root_password", "user_passwords")
        return {name: self.stack.output(name) for name in names}

    def save_snapshot(self, name: str) -> Path:
        """Save a snapshot on this machine."""
        etcdctl, file = self.etcdctl, self.directory / name
        saved = etcdctl.run("snapshot", "save", str(file), ETCDCTL_ENDPOINTS=etcdctl.endpoints[0])
        assert saved.returncode == 0, saved.stderr
        return file

    def up(self, fault: Fault | None = None) -> Outcome:
        """`pulumi up` during a fault. Cleans up after a killed run, as `make up` does."""
        outcome = self._up_once(fault)
        if self.on_call and self.on_call.resolve_deferral(self.stack, outcome):
            outcome = self._up_once(None)
        if self.on_call and self.on_call.resolve_kept_voter(outcome):
            outcome = self._up_once(None)
        if self.on_call and self.on_call.resolve_kept_access(outcome):
            outcome = self._up_once(None)
        if self.on_call and self.on_call.excuses_failure(outcome):
            outcome = self._up_once(None)
        return outcome

    def _up_once(self, fault: Fault | None) -> Outcome:
        if self.on_call:
            self.on_call.before_update(self.stack)
        outcome = (
            self._up_during(fault) if fault else self.stack.up(check=False, seconds=self._seconds)
        )
        if self.on_call:
            self.on_call.after_update(self.stack, outcome)
        return outcome

    def _cause(self, fault: Fault, run: Run) -> faults.Revert | None:
        if fault.kind in acts.DURING:
            assert self.on_call
            return self.on_call.act(fault.kind)
        number = self.leader() if fault.node is None else damage.number_of(fault.node)
        self.expect_fault(fault.kind if fault.kind in faults.OF_MACHINES else "")
        return faults.KINDS[fault.kind](faults.Scene(self.stack, number, run))

    def _up_during(self, fault: Fault) -> Outcome:
        with (
            self.stack.started("up", "--yes", "--skip-preview") as run,
            faults.happening(fault, partial(self._cause, fault, run)),
        ):
            outcome = run.wait(self._seconds)
        self.project.new_file("up").write_text(outcome.text)
        self.stack.recover()
        if outcome.status == 0:
            self.stack.collect_secrets()
        return outcome

    def log_in(self) -> None:
        """Read the administrator's login from the outputs of the last update."""
        self._login = self.stack.login()

    def log_in_as(self, output: Mapping[str, Any]) -> None:
        """Use a login in the form of `as_client`, before the first update."""
        self._login = self.as_client(output).environment

    def serve(self) -> None:
        """Give the clients the outputs of the last update; start them if there are none."""
        outputs = self.stack.output("clients")
        generation = self.stack.config["inventory"]["etcd"]["vars"]["etcd_clients"][GUEST]
        self.guests[generation.get("cert_generation", 1)] = outputs[GUEST]
        self.serve_as(outputs[WRITER])
        if self._pair and not self.on_call:
            self.on_call = OnCall(database.Database(self._pair), self.stack, self.up)

    def serve_as(self, output: Mapping[str, Any]) -> None:
        """The same with this entry of the stack output `clients`."""
        if self.clients and self.election:
            self.clients.give(output)
            self.election.give(output)
            return
        self._histories += 1
        directory = self.directory / f"clients-{self._histories}"
        directory.mkdir()
        self.clients = Clients(self._program, directory, output)
        self.election = Election(directory, output)

    def expect_fault(self, of_machine: str) -> None:
        """The clients may lose their leases in this step.

        If `of_machine` names a fault of a machine or the network, the primary may change too.
        """
        if self.on_call and of_machine:
            self.on_call.database.history.excuse(of_machine)
        if self.election:
            self.election.excuse()

    def keep_state(self) -> None:
        """Keep a copy of the stack's state, as a backup does."""
        self._older, self._newer = self._newer, self.stack.state_file.read_text()

    def restore_state(self) -> None:
        """Put back the state from before the last step."""
        self.stack.state_file.write_text(self._older)

    def damage(self, what: Damage) -> None:
        """Damage a machine."""
        self.expect_fault("" if what.kind in damage.HARMLESS else what.kind)
        damage.inflict(self.lab, what.kind, what.node)
        if what.kind == "wiped":
            machine.prepare(self.lab, damage.number_of(what.node))

    def renew(self, node: int) -> None:
        """Replace a machine by a new one with the same address."""
        damage.renew(self.lab, node)
        self.foreign.discard(node)
        self.occupied.discard(node)
        machine.prepare(self.lab, damage.number_of(node))

    def close(self) -> None:
        """Stop all clients, and remove the database servers."""
        self.stop_clients()
        if self.on_call:
            self.on_call.database.rows.stop()
        machine.remove_servers(self.lab)

    def stop_clients(self) -> None:
        """Stop the clients whose history a restore would break. Patroni goes on."""
        if self.clients:
            self.clients.stop()
            self.clients = None
        if self.election:
            self.election.stop()
            self.election = None
        self.guests.clear()
