"""Values for what an update does to CAs, certificates, revocations and token keys."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from enum import Enum, auto

from etcd_component.model import Authority, Client, Instance
from etcd_component.state.records.former_files import FormerFiles


@dataclass(frozen=True, slots=True)
class Validity:
    """How long a certificate is valid. Pulumi's TLS provider reissues it when this changes."""

    hours: int
    hours_to_reissue: int
    """The validity in hours to request if the certificate must be issued again.

    It differs from the recorded validity by one hour, which makes the provider reissue. It equals
    `hours` if the number of days changes anyway.
    """


@dataclass(frozen=True, slots=True)
class GeneratedCa:
    """A CA of the stack that the update creates, keeps or renews."""

    number: int
    validity: Validity
    is_renewed: bool
    """The CA has expired or is not valid yet, so it gets a new certificate for the same key."""


@dataclass(frozen=True, slots=True)
class TrustPlan:
    """The CAs that members and clients trust after the update."""

    pems: Mapping[Authority, str]
    """The certificate of each declared CA; empty if the update creates or renews that CA."""
    bundle: str | None
    """The PEM of all CAs, which the members get. None while one of `pems` is empty."""
    generated: tuple[GeneratedCa, ...]
    """The generated CAs that the update registers with Pulumi.

    They include an expired CA that is no longer trusted, but must lose Pulumi's `protect` before it
    can be deleted.
    """
    for_logins: frozenset[Authority]
    """The CAs that are made for logins by certificate.

    etcd takes a common name for a user name, so these CAs put one only into the certificates that
    are meant to log in.
    """
    renewed: tuple[Authority, ...]
    added: tuple[Authority, ...]
    removed: tuple[Authority, ...]
    """The CAs that are trusted before the update, but not after it.

    If one external CA replaces another, `EXTERNAL` is both here and in `added`.
    """
    changes_bundle: bool
    changes_signer: bool
    """Another CA signs after the update. A renewed CA counts as the same CA."""

    @property
    def ordinary(self) -> tuple[Authority, ...]:
        """The declared CAs that are not for logins."""
        return tuple(each for each in self.pems if each not in self.for_logins)


@dataclass(frozen=True, slots=True)
class ExpiredCa:
    """A CA in use that has expired, so that members accept no new connection."""

    is_postdated: bool
    """Whether the CA is not valid yet, rather than expired. Effect and fix are the same."""
    is_replaced: bool
    """The update renews or replaces the CA."""

    @property
    def fault(self) -> str:
        """A clause that says whether the CA has expired or is not valid yet."""
        if self.is_postdated:
            return "its CA is not valid yet by this machine's clock"
        return "its CA has expired"


@dataclass(frozen=True, slots=True)
class RotationPlan:
    """The steps of a CA rotation that the update records as complete.

    CAs appear under their labels, which are their names in the state.
    """

    takes_step: bool
    """The update makes a running cluster trust other CAs, or changes its signing CA."""
    is_certified: bool
    """All members run with certificates after the update."""
    signer: str
    """The CA that has issued every certificate in use afterwards. Empty if no single CA has."""
    trusted: tuple[str, ...]
    """The CAs that every member trusts afterwards.

    Empty if there is only one, or if a member may not trust them because the update skips its
    machine.
    """


@dataclass(frozen=True, slots=True)
class TrustChange:
    """The voters at which handshakes may fail after the update, although they succeed before it."""

    voters: tuple[str, ...] = ()
    at_install: tuple[str, ...] = ()
    """The voters whose new certificate or revocation list may cut off a client.

    The change takes effect without a restart, because etcd reads those files for each new
    connection.
    """
    at_restart: tuple[str, ...] = ()
    """The voters whose new CAs or TLS options may cut off a client.

    The change takes effect at the restart, because etcd reads those settings only when it starts.
    """

    @property
    def tries_new_files(self) -> bool:
        """Whether the update resets Patroni's connections to test the members' new files.

        Only a new connection shows whether a new certificate or revocation list cuts Patroni off.
        """
        return bool(self.voters[1:] and self.at_install)


class Reissue(Enum):
    """The reasons to issue an existing certificate again. The first that applies counts."""

    NAMES = auto()
    LOGIN = auto()
    KEY = auto()
    SIGNER = auto()
    VALIDITY = auto()
    POSTDATED = auto()
    EXPIRY = auto()


@dataclass(frozen=True, slots=True)
class CertificatePlan:
    """A certificate that the update issues or keeps."""

    name: str
    holder: Instance | Client | None
    """The member or client; None for the certificates of the administrator and of monitoring."""
    key_name: str
    """The resource name of the private key. A new name creates a new key."""
    subject: str
    has_common_name: bool
    """Whether `subject` becomes the certificate's common name.

    Otherwise it becomes the organizational unit, which etcd never takes for a login.
    """
    validity: Validity
    exists: bool
    reissue: Reissue | None
    changes_signer: bool
    added_names: tuple[str, ...]
    removed_names: tuple[str, ...]
    other_generations: tuple[int, ...]
    """A client's certificate generations other than the declared one.

    The state keeps their serial numbers, so that they can be revoked later.
    """


@dataclass(frozen=True, slots=True)
class Certificates:
    """The certificates of a cluster. Those of members and clients are keyed by name."""

    members: Mapping[str, CertificatePlan]
    admin: CertificatePlan
    monitoring: CertificatePlan
    clients: Mapping[str, CertificatePlan]
    adopted: tuple[str, ...]
    """The members that, before the update, still use certificates from before their adoption."""

    def by_holder(self, members: Iterable[str]) -> dict[str, CertificatePlan]:
        """Return the existing certificates, by a readable name of their holder.

        Of the members' certificates, only those of `members` are included.
        """
        named = {
            **{name: self.members[name] for name in members},
            "etcd-cluster etcdctl": self.admin,
            "monitoring": self.monitoring,
            **{f"client {name}": each for name, each in self.clients.items()},
        }
        return {holder: each for holder, each in named.items() if each.exists}


@dataclass(frozen=True, slots=True)
class PermanentRevocations:
    """The entries of the revocation list that an earlier update has finished, and no edit lifts."""

    entries: tuple[str, ...]
    omitted: tuple[str, ...]
    """The entries that the configuration does not list."""
    ignored_generations: Mapping[str, int]
    """The declared `cert_generation` of each client that keeps another, because it is revoked."""


@dataclass(frozen=True, slots=True)
class RevocationPlan:
    """The client certificates that the members refuse after the update.

    A certificate has *ended* if it is revoked for good, because its client was removed or changed
    its kind of login.
    """

    ended: Mapping[str, list[str]]
    """The serial numbers that a client's removal or change of login revokes for good, by client."""
    ended_labels: Mapping[str, str]
    """The one entry of the revocation list that stands for all ended certificates, by client."""
    labels: tuple[str, ...]
    """The entries that the revocation list of every member gets."""
    ending: tuple[str, ...]
    """The clients whose ended certificates some member does not refuse yet."""
    added: tuple[str, ...]
    """The revocation entries of the inventory that some member does not have yet."""
    lifted: tuple[str, ...]
    """The entries of an unfinished update whose certificates the members accept again."""
    permanent: PermanentRevocations
    of_generations: Mapping[str, list[str]]
    """The serial numbers of each client's revoked generations."""
    absent: tuple[str, ...]
    """The members that do not get `labels`, because the update leaves their machines out."""
    locked_out: tuple[str, ...]
    """The declared clients whose current certificate the update revokes."""
    incomplete_cas: tuple[int, ...]
    """The generated CAs that may have signed client certificates that the state has forgotten."""
    may_miss_certificates: bool
    """The members may accept client certificates that the state does not know.

    That is so if they trust one of `incomplete_cas`, or an external CA.
    """


@dataclass(frozen=True, slots=True)
class TokenKeyPlan:
    """The key that signs auth tokens. Its strings are empty if tokens are not signed."""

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
    """What the update does to the CAs, certificates and keys of a cluster."""

    trust: TrustPlan
    expired_ca: ExpiredCa | None
    rotation: RotationPlan
    certificates: Certificates
    revocations: RevocationPlan
    token_key: TokenKeyPlan
    former_files: FormerFilesPlan

    @property
    def replaces_expired_ca(self) -> bool:
        """Whether the update renews or replaces a CA that has expired while in use."""
        return self.expired_ca is not None and self.expired_ca.is_replaced
