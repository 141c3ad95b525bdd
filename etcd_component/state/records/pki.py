"""The record of a cluster's CAs, keys and certificates."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from etcd_component.debug_log.errors import log_ignored
from etcd_component.model.rbac import LoginMethod
from etcd_component.state.records.former_files import FormerFiles


@dataclass(frozen=True, slots=True)
class CertificateRecord:
    """A certificate that the stack has issued; empty if there is none. Texts are PEM."""

    pem: str = ""
    hours: int = 0
    """The validity period in hours."""
    end: str = ""
    """The end of its validity, in RFC 3339."""
    request: str = field(default="", repr=False)
    chain: str = ""
    """The CA that signed the certificate, followed by the CAs above it."""
    private_key: str = field(default="", repr=False)
    """The private key. Like `ca_key`, it is empty if the state's secrets are encrypted."""
    ca_key: str = field(default="", repr=False)

    @property
    def identity(self) -> tuple[str, str]:
        """The certificate and its key; both are empty without the key."""
        return (self.pem, self.private_key) if self.private_key else ("", "")

    @property
    def names(self) -> set[str]:
        """Its DNS names and IP addresses."""
        if not self.request:
            return set()
        # Imported only here, because the import takes a tenth of a second.
        from cryptography import x509

        try:
            extensions = x509.load_pem_x509_csr(self.request.encode()).extensions
            names = extensions.get_extension_for_class(x509.SubjectAlternativeName).value
        except x509.ExtensionNotFound:
            return set()
        except ValueError:
            log_ignored()
            return set()
        return {str(name.value) for name in names}


@dataclass(frozen=True, slots=True)
class Revocations:
    """The revocations that must outlive a client's own resources.

    An update records them before it reaches a node, and a destroy deletes them after the CAs.
    """

    ended: Mapping[str, Sequence[str]] = field(default_factory=dict)
    """The serial numbers that a client's removal or change of login has revoked, by client."""
    labels: Sequence[str] = ()
    """The names of the revocations that every member's revocation list should contain."""
    incomplete_cas: Sequence[int] = ()
    """The generated CAs that may have signed client certificates which the state has forgotten."""
    permanent: Sequence[str] = ()
    """The `labels` that no edit lifts, without those that the last update has added."""
    omitted: Sequence[str] = ()
    """The `permanent` labels that the configuration of the last update did not list."""
    of_generations: Mapping[str, Sequence[str]] = field(default_factory=dict)
    """The serial numbers of each client's revoked generations."""
    absent: Sequence[str] = ()
    """The members that the last update left out, because their machines were down."""


@dataclass(frozen=True, slots=True)
class Issued:
    """The certificates of one client, by their serial numbers in lower-case hex."""

    generations: Mapping[int, Sequence[str]]
    current: str
    """The current certificate's serial number; empty without a certificate.

    After an interrupted update it may not be in `generations` yet.
    """
    login: LoginMethod | None
    """The login method that the current certificate was issued for."""

    @property
    def serials(self) -> set[str]:
        """The serial numbers of all generations, and the current one."""
        return {self.current}.union(*self.generations.values()) - {""}


@dataclass(frozen=True, slots=True)
class PkiRecord:
    """A cluster's CAs, keys and certificates.

    Certificates and keys are named as in `resource_names`, and CAs by `Settings.label_of`.
    """

    bundle: str = ""
    """PEM of the CAs that the members are to trust."""
    external_ca: str | None = None
    """The bundle without the generated CAs; None if nothing else is in it."""
    generated_cas: Mapping[int, CertificateRecord] = field(default_factory=dict)
    """The generated CAs, by number."""
    protected_cas: tuple[int, ...] = ()
    """The numbers of the generated CAs that Pulumi refuses to delete."""
    signers: frozenset[str] = frozenset()
    """The PEM chains of the CAs that signed the clients' certificates, each signer first.

    Clients get new certificates only after all nodes, so a previous CA stays listed until no node
    uses it either. The external CA is listed too while adopted members keep the certificates that
    they had before.
    """
    certificates: Mapping[str, CertificateRecord] = field(default_factory=dict)
    """The certificates of members and clients, by name."""
    kept_certificates: Mapping[str, str] = field(default_factory=dict)
    """PEM of the certificates that members had before their adoption and still use, by member."""
    public_keys: Mapping[str, str] = field(default_factory=dict)
    """The public key of each private key, as PEM."""
    clients: Mapping[str, Issued] = field(default_factory=dict)
    """The serial numbers of each client by name, whether or not its user was created."""
    revocations: Revocations = field(default_factory=Revocations)
    former_files: Mapping[str, FormerFiles] = field(default_factory=dict)
    """The outdated endpoints and certificates that each client without `hosts` may still use.

    An update records them before it changes any node.
    """
    is_certified: bool = False
    """Whether an update has once installed certificates on all members and seen them all run."""
    signing: frozenset[str] = frozenset()
    """The label of the CA that has issued every certificate in use.

    An interrupted update may leave the labels of both the previous and the new CA.
    """
    trusted: frozenset[tuple[str, ...]] = frozenset()
    """The sets of several CAs that all members have trusted at once, each as a tuple of labels."""

    def ca(self, number: int) -> CertificateRecord:
        """Return a generated CA, or an empty record if it does not exist."""
        return self.generated_cas.get(number, CertificateRecord())

    def certificate(self, name: str) -> CertificateRecord:
        """Return the certificate of a member or a client, or an empty record."""
        return self.certificates.get(name, CertificateRecord())

    def issued_to(self, client: str) -> Issued:
        """Return the serial numbers of a client, which has none if it is new."""
        return self.clients.get(client, Issued({}, "", None))
