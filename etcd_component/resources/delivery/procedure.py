"""The order in which an update delivers new credentials, and then invalidates the old ones.

During a rotation, the members keep a client's former credentials valid. That is the hold, and its
users are the held users. etcd has only one password for each user, so a client logs in as a
temporary (interim) user while its own password changes.

No progress is recorded. Each step leaves every server with a login that works, and the next update
asks etcd and the servers which credentials they have.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Protocol

from etcd_component.debug_log.errors import ignoring
from etcd_component.model import Client
from etcd_component.plan.delivery import verification
from etcd_component.plan.delivery.types import CredentialRotation, CredentialRotations, DeliveryPlan
from etcd_component.plan.delivery.verification import Reason, ServerObstacle, Successor
from etcd_component.render.client_files import ClientBundle
from etcd_component.resources.delivery.deployer import Deployer, Payload
from etcd_component.resources.steps.held_access import PartlyReleasedError
from etcd_component.shared.access.hold import Hold, interim_users
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.ssh.errors import InspectionError
from etcd_component.status.collect.visit import Visit

_OUT_OF_REACH = {Reason.NO_ANSWER, Reason.UNLISTED, Reason.UNKNOWN_SERVERS}
"""The reasons that block a rotation and that no delivery can remove.

A password change does not begin while such a reason exists, unless etcd accepts none of the user's
known passwords.
"""


class HeldLogins(Protocol):
    """Operations on the etcd users that a hold keeps valid.

    `passwords` maps user names to passwords. Each method may raise InspectionError.
    """

    def outdated(self, passwords: Mapping[str, str]) -> set[str]:
        """Return the users for which etcd does not accept these passwords."""

    def admit_interim(self, passwords: Mapping[str, str]) -> dict[str, str]:
        """Create an interim user for each user, and return the interim names by user.

        Each interim user gets the password that `passwords` has for its user.
        """

    def set_passwords(self, passwords: Mapping[str, str]) -> None:
        """Set these passwords, which invalidates the previous ones."""

    def release(self, ended: Hold, passwords: Mapping[str, str]) -> None:
        """End the part `ended` of the hold, and apply the changes that it has deferred."""


@dataclass(frozen=True, slots=True)
class Site:
    """The interfaces through which a delivery observes and changes etcd and the servers."""

    access: HeldLogins
    visit: Visit
    read_scopes: Callable[[], ScopesReading]
    announce: Callable[[str], None]


@dataclass(frozen=True, slots=True)
class Goal:
    """The declared state that a delivery works towards."""

    plan: DeliveryPlan
    bundles: Mapping[str, ClientBundle] = field(repr=False)
    """The credentials and configuration to deliver to each client, by name."""
    passwords: Mapping[str, str] = field(repr=False)
    """The declared password of each held user that is not being removed."""
    accept_demotion: Sequence[str] = ()
    new_endpoints: tuple[str, ...] = ()
    """The endpoints of the voters that this update has added."""


class Procedure:
    """One delivery to all clients of a cluster. The attributes hold its results."""

    def __init__(self, goal: Goal, site: Site) -> None:
        """Prepare the delivery, without connecting."""
        self.goal, self.site = goal, site
        self.finished: list[CredentialRotation] = []
        self.obstacles: dict[str, list[ServerObstacle]] = {}
        """The reasons why each open rotation cannot finish, by client."""
        self.errors: list[str] = []
        """The errors of the requests to the members."""
        self.released_users: tuple[str, ...] = ()
        """The held users whose former logins have ended, although their rotation stays open."""
        self.has_acted = False
        """Whether etcd was asked to change a login or to revoke a certificate."""
        self.has_released = False
        """Whether etcd was asked to end a former password, login or certificate."""
        self._clients = {each.name: each for each in goal.plan.clients}
        self._in_etcd: dict[str, str] = {}
        """The password that etcd accepts for each held user, or "" if no known one works."""
        payloads = map(self._payload, goal.plan.clients)
        self.deployer = Deployer(site.visit, site.read_scopes, goal.accept_demotion, payloads)

    def run(self) -> None:
        """Deliver, and finish each rotation whose servers use the new credentials."""
        self.find_passwords()
        changing = [each for each in self._clients.values() if self._is_changing(each)]
        interim = self._admit_interim(self._select_for_interim(changing))
        self.deliver(interim)
        if moved := self._set_passwords(interim):
            self.site.announce(f"Delivering the new password of {', '.join(moved)}")
            self.deployer.deliver(self._payload(self._clients[name]) for name in moved)
        self._release()

    def find_passwords(self) -> None:
        """Ask etcd which password each held user has.

        After an interrupted update, etcd may have either the previous or the declared password.
        """
        for user, declared in self.goal.passwords.items():
            rotation = self.goal.plan.rotations.for_client(user)
            candidates = dict.fromkeys([*(rotation.passwords if rotation else ()), declared])
            working = (each for each in candidates if not self.site.access.outdated({user: each}))
            try:
                self._in_etcd[user] = next(working, "")
            except InspectionError as error:
                self.errors.append(str(error))
                return

    def deliver(self, interim: Mapping[str, str]) -> None:
        """Deliver to each client its interim user, or else its own user with the current password.

        Skip a held user that has no interim user and whose current password is unknown.
        """
        payloads = [
            self._payload(client, interim.get(name, ""))
            for name, client in self._clients.items()
            if name in interim or name not in self.goal.passwords or self._in_etcd.get(name)
        ]
        if names := [each.client.name for each in payloads if each.proves]:
            self.site.announce(f"Delivering the files of {', '.join(names)}")
        self.deployer.deliver(payloads)

    @property
    def left(self) -> CredentialRotations:
        """The rotations that stay open, each with the password that etcd has, if that is known."""
        planned = self.goal.plan.rotations
        unfinished = (
            replace(each, passwords=(known,)) if (known := self._in_etcd.get(each.client)) else each
            for each in planned.unfinished
            if each not in self.finished
        )
        return replace(planned, unfinished=tuple(unfinished))

    def lacks_password(self, user: str) -> bool:
        """Return whether etcd is not known to have the declared password of a held user."""
        return self._in_etcd.get(user) != self.goal.passwords.get(user)

    def knows_password(self, user: str) -> bool:
        """Return whether etcd has accepted one of the known passwords of a held user."""
        return bool(self._in_etcd.get(user))

    def _is_changing(self, client: Client) -> bool:
        return client.name in self._in_etcd and self.lacks_password(client.name)

    def _select_for_interim(self, clients: Sequence[Client]) -> list[str]:
        """Return the clients that can move to an interim user, or have already begun to move."""
        if not clients:
            return []
        self.deployer.fetch_reports(map(self._payload, clients))
        reading, able = self.site.read_scopes(), []
        for client in clients:
            found = self._obstacles(client, reading, Successor.LOGIN)
            reports = self.deployer.reports_of(client.name).values()
            has_begun = interim_users(each.settings.user for each in reports)
            lasting = [each for each in found if any(each.reason is r for r in _OUT_OF_REACH)]
            if lasting and self._in_etcd[client.name] and not has_begun:
                self.obstacles[client.name] = lasting
            else:
                able.append(client.name)
        return able

    def _admit_interim(self, users: Sequence[str]) -> Mapping[str, str]:
        self.has_acted |= bool(users)
        try:
            return self.site.access.admit_interim(self._declared_passwords(users)) if users else {}
        except InspectionError as error:
            self.errors.append(str(error))
            return {}

    def _set_passwords(self, interim: Mapping[str, str]) -> list[str]:
        """Set the password of each client whose servers all use the interim user.

        Return the names of the clients whose password is then known to be set.
        """
        if not interim:
            return []
        reading = self.site.read_scopes()
        for name in interim:
            self.obstacles[name] = self._obstacles(self._clients[name], reading, Successor.LOGIN)
        passwords = self._declared_passwords(name for name in interim if not self.obstacles[name])
        if not passwords:
            return []
        self.has_released = True
        try:
            self.site.access.set_passwords(passwords)
        except InspectionError as error:
            self._recover(error, passwords)
        else:
            self._in_etcd |= passwords
        return [name for name in passwords if not self.lacks_password(name)]

    def _release(self) -> None:
        rotations = self.goal.plan.rotations.unfinished
        ready = [
            each
            for each in rotations
            if not (each.client in self._clients and self.lacks_password(each.client))
        ]
        if not ready:
            return
        reading = self.site.read_scopes()
        self.obstacles |= {each.client: self._obstacles_to(each, reading) for each in ready}
        ending = tuple(each for each in ready if not self.obstacles[each.client])
        if not ending:
            return
        staying = tuple(each for each in rotations if each not in ending)
        hold = CredentialRotations(ending).hold - CredentialRotations(staying).hold
        passwords = self._declared_passwords(self.goal.passwords.keys() & {*hold.users})
        self.has_acted = self.has_released = True
        try:
            self.site.access.release(hold, passwords)
        except InspectionError as error:
            if isinstance(error, PartlyReleasedError):
                self.released_users = hold.users
            self._recover(error, [*filter(self.lacks_password, passwords)])
        else:
            self.finished += ending
            self._in_etcd |= passwords

    def _recover(self, error: InspectionError, users: Iterable[str]) -> None:
        """Record a failed request, and ask etcd again for the passwords of these users.

        The request may have set the passwords despite the error.
        """
        self.errors.append(str(error))
        for user in users:
            former = self._in_etcd.pop(user, "")
            with ignoring(InspectionError):
                is_outdated = self.site.access.outdated(self._declared_passwords([user]))
                self._in_etcd[user] = former if is_outdated else self.goal.passwords[user]

    def _obstacles_to(
        self, rotation: CredentialRotation, reading: ScopesReading
    ) -> list[ServerObstacle]:
        if not (needed := verification.needed_by(self.goal.plan, rotation)):
            return []
        clients = [self._clients[name] for name in rotation.successors]
        return [
            *(each for client in clients for each in self._obstacles(client, reading, needed)),
            *verification.uncovered_scopes(rotation, clients, reading, self.goal.accept_demotion),
        ]

    def _obstacles(
        self, client: Client, reading: ScopesReading, needed: Successor
    ) -> list[ServerObstacle]:
        reports, others = self.deployer.reports_of(client.name), self.deployer.reports.values()
        accepted = self.goal.accept_demotion
        return verification.obstacles(client, reports, reading, accepted, needed, others=others)

    def _payload(self, client: Client, interim: str = "") -> Payload:
        bundle = self.goal.bundles[client.name]
        if interim:
            bundle = replace(bundle, user=interim)
        elif password := self._in_etcd.get(client.name):
            bundle = replace(bundle, password=password)
        awaiting = self.goal.plan.rotations.waiting_for(client.name)
        former_names = tuple(each.client for each in awaiting if each.client != client.name)
        proves = verification.needed_by(self.goal.plan, *awaiting)
        return Payload(client, bundle, former_names, proves, self.goal.new_endpoints)

    def _declared_passwords(self, users: Iterable[str]) -> dict[str, str]:
        return {user: self.goal.passwords[user] for user in users}
