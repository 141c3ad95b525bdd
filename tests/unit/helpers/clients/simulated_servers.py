"""An etcd and two Patronis in memory, on which a delivery can be killed after each change."""

import threading
from dataclasses import dataclass, replace

from etcd_component.model import Client, Delivery, Permission
from etcd_component.plan.delivery.types import CredentialRotation, CredentialRotations, DeliveryPlan
from etcd_component.render.client_files import ClientBundle
from etcd_component.resources.delivery.procedure import Goal, Procedure, Site
from etcd_component.shared.access.hold import Hold, interim_user, lasting_user
from etcd_component.shared.patroni.scope import Scope, ScopesReading, Server
from etcd_component.shared.protocol import delivery
from etcd_component.shared.protocol.delivery import ClientProgram, DeliveryReport, FoundSettings
from etcd_component.ssh.errors import InspectionError
from tests.unit.helpers.program.recording import node

PREFIX = "/pg/main/"
PRIMARY, REPLICA = "10.10.20.10", "10.10.20.11"
HOSTS = Delivery((node(PRIMARY), node(REPLICA)))
MAIN = Client("main", "patroni", Permission("readwrite", "prefix", PREFIX), delivery=HOSTS)
PASSWORD = CredentialRotation("main", "patroni", PREFIX, Hold(("main",)), ("main",), ("old",))
RENAME = replace(PASSWORD, hold=Hold(("main",), ("main",), ("a1",)), successors=("next",))
REVOCATION = replace(PASSWORD, hold=Hold(serials=("a1",)), passwords=())


class Killed(BaseException):
    pass


@dataclass
class Machine:
    stored: tuple = ("main", "old")
    loaded: tuple = ("main", "old")
    certificate: str = "a1"
    is_down: bool = False
    ignores_reload: bool = False
    is_full: bool = False


class World:
    """`failing` names the requests that etcd carries out without an answer."""

    def __init__(self, kill_after=None):
        self.users, self.revoked, self.declared = {"main": "old"}, set(), {"main"}
        self.machines = {PRIMARY: Machine(), REPLICA: Machine()}
        self.changes, self.visits, self.gaps = [], [], []
        self.kill_after, self.is_paused, self.failing = kill_after, False, set()
        self._lock = threading.Lock()

    def update(self, *rotations, client=MAIN, password="old", certificate="a1", accepted=()):
        self.declared = {client.name}
        self.users.setdefault(client.name, password)
        clients = (client,) if client.delivery else ()
        revoked, users = frozenset({"a1"} - {certificate}), frozenset(self.declared)
        plan = DeliveryPlan(clients, CredentialRotations(rotations, 1), revoked, users)
        bundle = ClientBundle(
            "etcd", client.name, "patroni", PREFIX, (), password, "ca", certificate, "key"
        )
        held = {client.name: password} if client.name in plan.hold.users else {}
        procedure = Procedure(Goal(plan, {client.name: bundle}, held, accepted), self.site)
        procedure.run()
        return procedure

    @property
    def site(self):
        return Site(self, self.visit, self.read, lambda _: None)

    @property
    def logins(self):
        return {login for each in self.machines.values() for login in (each.stored, each.loaded)}

    def _changed(self, what):
        self.changes.append(what)
        certificates = {each.certificate for each in self.machines.values()}
        if not self.logins <= self.users.items() or certificates & self.revoked:
            self.gaps.append(what)
        self._require_alive()
        if what in self.failing:
            raise InspectionError("etcd-1: no answer")

    def _require_alive(self):
        if len(self.changes) == self.kill_after:
            raise Killed

    def outdated(self, passwords):
        if "outdated" in self.failing:
            raise InspectionError("etcd-1: no answer")
        return {user for user, _ in passwords.items() - self.users.items()}

    def admit_interim(self, passwords):
        ((user, password),) = passwords.items()
        names = (interim_user(user, number) for number in range(1, 9))
        name = next(each for each in names if self.users.setdefault(each, password) == password)
        self._changed("interim")
        return {user: name}

    def set_passwords(self, passwords):
        self.users |= passwords
        self._changed("password")

    def release(self, ended, passwords):
        self.users = {
            name: passwords.get(name, password)
            for name, password in self.users.items()
            if name in self.declared or lasting_user(name) not in ended.users
        }
        self.revoked |= {*ended.serials}
        self._changed("release")

    def read(self):
        servers = tuple(
            Server(address, hosts=(address,), is_paused=self.is_paused)
            for address, each in self.machines.items()
            if not each.is_down
        )
        scope = Scope(
            PREFIX, servers=servers, leader=PRIMARY, is_paused=self.is_paused, name="main"
        )
        return ScopesReading((scope,))

    def visit(self, login, requests):
        with self._lock:
            self._require_alive()
            self.visits.append(login.host)
            return [self._serve(login.host, each) for each in requests]

    def _serve(self, address, request):
        machine, error, written, reloads = self.machines[address], "", (), False
        if machine.is_down:
            return DeliveryReport(request.client, "timed out", has_answered=False)
        wanted = (request.user, request.password), request.files["client.crt"]
        if request.mode != delivery.LOOK and wanted != (machine.stored, machine.certificate):
            if machine.is_full:
                error = "the disk is full"
            else:
                (machine.stored, machine.certificate), written = wanted, ("patroni.yml",)
                self._changed("write")
        if request.mode == delivery.RELOAD and not machine.ignores_reload:
            machine.loaded, reloads = machine.stored, True
            self._changed(f"reload {address}")
        differs = {
            delivery.USER: machine.stored[0] != request.user,
            delivery.PASSWORD: machine.stored[1] != request.password,
            delivery.CERTIFICATE: machine.certificate != wanted[1],
        }
        settings = FoundSettings(
            machine.stored[0],
            certificate=machine.certificate,
            differs=tuple(filter(differs.get, differs)),
            login_works=request.tries_login and machine.stored in self.users.items(),
        )
        program = ClientProgram(
            is_running=True,
            settings=settings,
            has_loaded_login=machine.loaded == machine.stored,
            reload_is_due=machine.loaded != machine.stored,
            was_reloaded=reloads,
            name=address,
            prefix=PREFIX,
        )
        return DeliveryReport(
            request.client, error, settings=settings, programs=(program,), written=written
        )
