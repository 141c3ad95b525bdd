"""Members, their status, versions and alarms, parsed from etcd's answers.

IDs are integers, which the gRPC gateway writes in decimal.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from etcd_component.etcd_api import hidden_urls
from etcd_component.etcd_api.errors import UnexpectedAnswer

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

NOSPACE = "NOSPACE"
CORRUPT = "CORRUPT"


@dataclass(frozen=True)
class Member:
    """An entry of the member list."""

    id: int
    name: str
    """Empty if the member was added to a running cluster and has never started."""
    peer_urls: tuple[str, ...]
    client_urls: tuple[str, ...]
    """The URLs at which the member serves clients; empty if it has never started.

    A learner may advertise `unixs` URLs to hide from Patroni (see `hidden_urls`). This field has
    the real `https` URLs in that case too.
    """
    is_learner: bool = False
    is_hidden: bool = False
    """Whether the member list shows its client URLs with a scheme that Patroni cannot use."""

    @classmethod
    def from_json(cls, member_id: int, record: Mapping[str, Any]) -> Member:
        """Parse an entry of a member list, except for its ID.

        etcd's APIs write the ID in different ways, so the caller parses it and passes `member_id`.
        """
        advertised = [str(url) for url in record.get("clientURLs") or ()]
        return cls(
            member_id,
            str(record.get("name") or ""),
            tuple(str(url) for url in record.get("peerURLs") or ()),
            tuple(map(hidden_urls.reveal, advertised)),
            is_learner=bool(record.get("isLearner")),
            is_hidden=bool(advertised) and all(map(hidden_urls.is_hidden, advertised)),
        )

    @property
    def advertised_urls(self) -> tuple[str, ...]:
        """The client URLs for a member list. Hidden ones get the form that every version has."""
        if self.is_hidden:
            form = hidden_urls.UrlForm.HIDDEN_AS_HOST
            return tuple(hidden_urls.convert(url, form) for url in self.client_urls)
        return self.client_urls

    @property
    def is_voter(self) -> bool:
        """Whether the member counts for the quorum."""
        return not self.is_learner

    @property
    def started(self) -> bool:
        """Whether the member has ever started and announced itself."""
        return bool(self.client_urls)

    @property
    def peer_url(self) -> str:
        """The first peer URL."""
        return self.peer_urls[0]

    @property
    def client_url(self) -> str:
        """The first client URL; empty if the member never started."""
        return self.client_urls[0] if self.client_urls else ""

    @property
    def label(self) -> str:
        """The name, or `member-ID` if it has none."""
        return self.name or f"member-{self.id:x}"

    def is_at(self, peer_urls: Iterable[str]) -> bool:
        """Return whether the member has one of these peer URLs."""
        return any(url in self.peer_urls for url in peer_urls)


@dataclass(frozen=True)
class Membership:
    """A cluster's ID and member list, as a peer port reports them."""

    cluster_id: int
    members: tuple[Member, ...]


@dataclass(frozen=True)
class Alarm:
    """An alarm of a member."""

    member_id: int
    kind: str


@dataclass(frozen=True)
class MemberStatus:
    """The status of a member. Indexes are raft indexes, sizes are in bytes."""

    member_id: int
    cluster_id: int
    leader: int
    """The ID of the leader; 0 if there is none."""
    term: int = 0
    index: int = 0
    applied: int = 0
    size: int = 0
    errors: tuple[str, ...] = ()
    downgrade_target: str = ""
    """The target version of a downgrade in progress; empty if there is none."""


@dataclass(frozen=True)
class Versions:
    """The versions in `/version`; empty if missing."""

    server: str
    cluster: str
    storage: str


def parse_members(answer: Any) -> tuple[Member, ...]:
    """Parse a member list of the gateway or of the peer port. Raises UnexpectedAnswer.

    An empty or malformed list is an error.
    """
    records = answer.get("members") if isinstance(answer, dict) else answer
    if not isinstance(records, list) or not records:
        raise UnexpectedAnswer("the member list cannot be read")
    try:
        members = tuple(_parse_member(record) for record in records)
    except (KeyError, TypeError, ValueError, AttributeError):
        raise UnexpectedAnswer("the member list cannot be read") from None
    if not all(member.peer_urls for member in members):
        raise UnexpectedAnswer("the member list cannot be read: a member has no peer URL")
    return members


def _parse_member(record: Mapping[str, Any]) -> Member:
    return Member.from_json(int(record["ID"] if "ID" in record else record["id"]), record)


def parse_status(answer: Mapping[str, Any]) -> MemberStatus:
    """Parse the answer of `maintenance/status`. Raises UnexpectedAnswer if it is invalid."""
    try:
        header = answer["header"]
        downgrade = answer.get("downgradeInfo") or {}
        return MemberStatus(
            int(header["member_id"]),
            int(header["cluster_id"]),
            int(answer.get("leader") or 0),
            int(answer.get("raftTerm") or 0),
            int(answer.get("raftIndex") or 0),
            int(answer["raftAppliedIndex"]),
            int(answer.get("dbSize") or 0),
            tuple(str(text) for text in answer.get("errors") or ()),
            str(downgrade.get("targetVersion") or ""),
        )
    except (KeyError, TypeError, ValueError, AttributeError):
        raise UnexpectedAnswer("the status cannot be read") from None


def parse_versions(answer: Any) -> Versions:
    """Parse the answer of `/version`. Raises UnexpectedAnswer if it is not etcd's."""
    if not isinstance(answer, dict) or not answer.get("etcdserver"):
        raise UnexpectedAnswer("it does not say which version of etcd it is")
    return Versions(
        str(answer["etcdserver"]),
        str(answer.get("etcdcluster") or ""),
        str(answer.get("storage") or ""),
    )


def parse_alarms(answer: Mapping[str, Any]) -> tuple[Alarm, ...]:
    """Parse the answer of `maintenance/alarm`. Raises UnexpectedAnswer."""
    try:
        return tuple(
            Alarm(int(record.get("memberID") or 0), str(record["alarm"]))
            for record in answer.get("alarms") or ()
        )
    except (KeyError, TypeError, ValueError, AttributeError):
        raise UnexpectedAnswer("the alarms cannot be read") from None


def find_by_peer_url(members: Iterable[Member], urls: Sequence[str]) -> Member | None:
    """Return the member with one of these peer URLs, or None."""
    return next((member for member in members if member.is_at(urls)), None)


def voter_urls(members: Iterable[Member], excluding: Sequence[str] = ()) -> list[str]:
    """Return a client URL for each started voter that has no peer URL in `excluding`.

    Callers try the URLs in order, so members with low numbers in their names come first. Those with
    high numbers may be about to leave, or may have just joined, and a member rejects membership
    changes during its first five seconds.
    """
    voters = [member for member in members if member.is_voter and member.started]
    voters.sort(key=lambda voter: (len(voter.name), voter.name))
    return [voter.client_url for voter in voters if not voter.is_at(excluding)]
