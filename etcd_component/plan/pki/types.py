"""Values for what an update does to CAs, certificates, revocations and token keys."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from enum import Enum, auto

from etcd_component.model import Authority, Client, Instance
from etcd_component.state.records.former_files import FormerFiles


@dataclass(frozen=True, slots=True)
class Validity:
    """The provider issues a certificate again whenever its validity changes."""

    hours: int
    hours_to_reissue: int
    """A validity that has the same days, and differs from the one in the state."""


@dataclass(frozen=True, slots=True)
class GeneratedCa:
    """The update creates, keeps or renews a CA of the stack."""

    number: int
    validity: Validity
    is_renewed: bool
    """Its certificate has expired or is not valid yet, so it gets a new one with the same key."""


@dataclass(frozen=True, slots=True)
class TrustPlan:
    """Members and clients trust these CAs after the update."""

    pems: Mapping[Authority, str]
    """Each declared CA has its certificate here. It is empty if the update creates or renews it."""
    bundle: str | None
    """The members get this PEM of all CAs. It is None while one of `pems` is empty."""
    generated: tuple[GeneratedCa, ...]
    """The update registers these CAs. They include an expired one that it only unprotects."""
    for_logins: frozenset[Authority]
    """The CAs that give a common name only to certificates that are logins."""
    renewed: tuple[Authority, ...]
    added: tuple[Authority, ...]
    removed: tuple[Authority, ...]
    """An external CA that another one replaces is both added and removed."""
    changes_bundle: bool
    changes_signer: bool
    """Another CA signs from now on. A renewed CA counts as the same."""

    @property
    def ordinary(self) -> tuple[Authority, ...]:
        """Return the declared CAs that are not for logins."""
        return tuple(each for each in self.pems if each not in self.for_logins)


@dataclass(frozen=True, slots=True)
class ExpiredCa:
    """The CA in use has expired, so members accept no new connection."""

    is_postdated: bool
    """Whether it is not valid yet instead, which has the same effect and the same cure."""
    is_replaced: bool
    """The update renews or replaces it."""

    @property
    def fault(self) -> str:
        """Say which of the two it is, for the summary and for refusals."""
        if self.is_postdated:
            return "its CA is not valid yet by this machine's clock"
        return "its CA has expired"


@dataclass(frozen=True, slots=True)
class RotationPlan:
    """The update records which steps of a CA rotation are complete. CAs appear as their labels."""

    takes_step: bool
    """A running cluster trusts other CAs afterwards, or has another signer."""
    is_certified: bool
    """All members run with certificates afterwards."""
    signer: str
    """The CA that has then issued every certificate in use. Empty if no single CA has."""
    trusted: tuple[str, ...]
    """Every member then trusts these CAs. Empty if there is only one, or a member may not."""


@dataclass(frozen=True, slots=True)
class TrustChange:
    """Handshakes that succeed before the update may fail with some of the `voters` after it."""

    voters: tuple[str, ...] = ()
    at_install: tuple[str, ...] = ()
    """Voters that change with their certificate or revocation list; etcd reads those per client."""
    at_restart: tuple[str, ...] = ()
    """Voters that change with their CAs or TLS options, which etcd reads only when it starts."""

    @property
    def tries_new_files(self) -> bool:
        """Whether the update makes Patroni connect anew. An open connection proves nothing."""
        return bool(self.voters[1:] and self.at_install)


class Reissue(Enum):
    """An existing certificate is issued again for the first of these reasons that applies."""

    NAMES = auto()
    LOGIN = auto()
    KEY = auto()
    SIGNER = auto()
    VALIDITY = auto()
    POSTDATED = auto()
    EXPIRY = auto()


@dataclass(frozen=True, slots=True)
class CertificatePlan:
    """The update issues or keeps one certificate."""

    name: str
    holder: Instance | Client | None
    """The certificates of the administrator and of monitoring have none."""
    key_name: str
    """Another name gives it a new private key."""
    subject: str
    has_common_name: bool
    """If false, the subject is the organizational unit, which etcd never takes for a login."""
    validity: Validity
    exists: bool
    reissue: Reissue | None
    changes_signer: bool
    added_names: tuple[str, ...]
    removed_names: tuple[str, ...]
    other_generations: tuple[int, ...]
    """The state keeps the serial numbers of these generations of a client, to revoke them."""


@dataclass(frozen=True, slots=True)
class Certificates:
    """A cluster has these certificates. Members and clients appear under their names."""

    members: Mapping[str, CertificatePlan]
    admin: CertificatePlan
    monitoring: CertificatePlan
    clients: Mapping[str, CertificatePlan]
    adopted: tuple[str, ...]
    """Before the update, these members still use the certificates from before their adoption."""

    def by_holder(self, members: Iterable[str]) -> dict[str, CertificatePlan]:
        """Return the existing ones of these members and of all clients, by a name for people."""
        named = {
            **{name: self.members[name] for name in members},
            "etcd-cluster etcdctl": self.admin,
            "monitoring": self.monitoring,
            **{f"client {name}": each for name, each in self.clients.items()},
        }
        return {holder: each for holder, each in named.items() if each.exists}


@dataclass(frozen=True, slots=True)
class RevocationPlan:
    """The members refuse these certificates of clients after the update."""

    ended: Mapping[str, list[str]]
    """The removal of a client, or a change of its login, revokes these serial numbers for good."""
    ended_labels: Mapping[str, str]
    """One entry of the revocation list stands for all ended certificates of a client."""
    labels: tuple[str, ...]
    """The revocation list of every member gets these entries."""
    ending: tuple[str, ...]
    """Some member does not refuse the ended certificates of these clients yet."""
    added: tuple[str, ...]
    """Some member does not have these other entries yet."""
    lifted: tuple[str, ...]
    """The members accept the certificates of these entries again."""
    locked_out: tuple[str, ...]
    """The update revokes the current certificate of these declared clients."""
    incomplete_cas: tuple[int, ...]
    """The generated CAs that may have signed client certificates that the state has forgotten."""
    may_miss_certificates: bool
    """Members trust such a CA, or an external one."""


@dataclass(frozen=True, slots=True)
class TokenKeyPlan:
    """The members sign auth tokens with this key. Its texts are empty if tokens are not signed."""

    name: str
    public_key: str | None
    """The public key; None if the update creates the key."""
    is_replaced: bool


@dataclass(frozen=True, slots=True)
class FormerFilesPlan:
    """The files that clients without `hosts` may still have after the update."""

    by_client: Mapping[str, FormerFiles]
    changes: bool


@dataclass(frozen=True, slots=True)
class PkiPlan:
    """The update does this to the CAs, certificates and keys of a cluster."""

    trust: TrustPlan
    expired_ca: ExpiredCa | None
    rotation: RotationPlan
    certificates: Certificates
    revocations: RevocationPlan
    token_key: TokenKeyPlan
    former_files: FormerFilesPlan

    @property
    def replaces_expired_ca(self) -> bool:
        """Tell whether the update renews or replaces a CA that has expired while in use."""
        return self.expired_ca is not None and self.expired_ca.is_replaced
