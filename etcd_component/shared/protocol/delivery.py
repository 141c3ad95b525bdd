"""The request to a machine that runs a client of etcd, and that machine's report.

Such a machine, for example a database server, is called a *server* here. A *delivery* writes the
client's files there. The *guest* is the program that does the work on the server, and a *visit* is
one run of the guest over SSH. No report contains a secret.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final, Literal

from etcd_component.shared.pki import certificates

Mode = Literal["look", "write", "reload"]
LOOK: Final = "look"
"""Change no file of the client, and send no signal."""
WRITE: Final = "write"
"""Put the files and settings in place, after a login with them has worked. Send no signal."""
RELOAD: Final = "reload"
"""Like WRITE, and then make the programs use the new files.

A Patroni is reloaded if its configuration has the requested login, but `has_loaded_login` is false.
Another program is restarted if it `needs_restart` and the client asks for restarts.
"""

USER, PASSWORD, CERTIFICATE, TRUST, ENDPOINTS = "user", "password", "certificate", "CA", "endpoints"
"""The parts in which settings can differ from a request. CERTIFICATE includes its key."""

CA_FILE, CERTIFICATE_FILE, KEY_FILE = "ca.crt", "client.crt", "client.key"
DIRECTORY = "/@directory@"
"""A placeholder for the client's directory in a request's texts. The server chooses the path."""
NOT_ROOT_STATUS = 77
"""The exit status of a guest that does not run as root."""
RELOAD_SECONDS = 90
"""The longest wait for one reload or restart."""


@dataclass(frozen=True)
class DeliveryRequest:
    """What one client should have on a server.

    The fields from `directory` to `restart` come from the client's delivery settings.
    """

    mode: Mode
    cluster: str
    client: str
    kind: str
    keys: str
    """The key prefix that the client may access; for vip-manager, a single key."""
    endpoints: tuple[str, ...]
    user: str
    password: str = field(repr=False)
    files: dict[str, str] = field(repr=False)
    """The texts of the files for the client's directory, by file name."""
    directory: str = ""
    owner: str = ""
    unit: str = ""
    config: str = ""
    restart: bool = False
    former_names: tuple[str, ...] = ()
    """The clients that this one replaces, and whose directories it takes over."""
    tries_login: bool = True
    """Whether a visit tries the login at etcd even if it changes nothing.

    Without that login, the visit cannot report Patroni's role.
    """
    spared: tuple[str, ...] = ()
    """The Patronis that RELOAD must not reload, each by its `ClientProgram.member_key`."""
    members: tuple[str, ...] = ()
    """The Patronis whose configured login the guest tries at `endpoints`.

    Each is named by its `ClientProgram.member_key`.
    """
    local_members: tuple[str, ...] = ()
    """The Patronis in `members` that advertise the address of this server."""
    unmatched_hosts: tuple[str, ...] = ()
    """Names and addresses that primaries advertise, and that are in no client's `hosts`."""
    probed_endpoints: tuple[str, ...] = ()
    """The voters, as `host:port`, that the server tries in parallel. Empty skips the probe."""


@dataclass(frozen=True)
class StoredLogin:
    """The result of trying, at etcd, the login in the configuration of a running Patroni."""

    member: str
    """The Patroni's `member_key`."""
    is_loaded: bool
    """Whether the running Patroni is proved to have loaded the login in its configuration."""
    error: str = ""
    is_rejected: bool = False
    """Whether the login, its certificate or its key is at fault, and not the network."""
    renamed_to: str = ""
    """The new `member_key`, if Patroni's namespace, scope or name was edited since its start."""


@dataclass(frozen=True)
class ProbeFailure:
    """Why a server cannot use one endpoint."""

    endpoint: str
    error: str
    is_connected: bool = False
    """Whether the port is open, so that TLS or the member is at fault, and not the network."""
    is_unresolved: bool = False
    """Whether the server cannot resolve the endpoint's name, so that no port was tried."""


@dataclass(frozen=True)
class Probe:
    """Which endpoints one program reaches from its server, with its own certificate and CAs."""

    reached: tuple[str, ...] = ()
    """The endpoints, as `host:port`, that have answered."""
    failures: tuple[ProbeFailure, ...] = ()
    member: str = ""
    """The `member_key` of a Patroni; empty for another program, or for the delivered files."""
    uses_proxies: bool = False
    """Whether the endpoints that Patroni was started with were tried instead of the voters.

    A Patroni with `use_proxies` never uses any other endpoints.
    """
    is_assumed: bool = False
    """Whether those endpoints are unknown, so that the ones in Patroni's files were tried."""


@dataclass(frozen=True)
class FoundSettings:
    """The settings for etcd that are found on a server, compared with the request."""

    user: str = ""
    endpoints: tuple[str, ...] = ()
    certificate: str = ""
    """The client's certificate as PEM. It and `ca` are empty if their files cannot be read."""
    ca: str = ""
    differs: tuple[str, ...] = ()
    """Which of USER, PASSWORD, CERTIFICATE, TRUST and ENDPOINTS are not as requested."""
    login_works: bool = False
    """Whether a login with these settings just worked from the server, with rights on the keys."""
    login_error: str = ""
    """Why the login failed; empty if none was tried."""

    @property
    def serial(self) -> int | None:
        """The serial number of the certificate."""
        found = certificates.first(self.certificate)
        return found.serial if found else None

    @property
    def end(self) -> int | None:
        """When the certificate expires, in seconds since 1970."""
        found = certificates.first(self.certificate)
        return found.end if found else None


@dataclass(frozen=True)
class ClientProgram:
    """A Patroni, a vip-manager or the unit of another client, as it is after the visit."""

    unit: str = ""
    """The program's systemd unit; empty if systemd does not run the program."""
    is_running: bool = False
    config: str = ""
    """The file or directory of its configuration."""
    settings: FoundSettings = FoundSettings()
    """The settings in its configuration and its environment.

    For a running Patroni, the certificate and the CAs are read from the paths that it was started
    with.
    """
    problem: str = ""
    """Why a delivery cannot give it the requested settings, with the fix."""
    is_foreign: bool = False
    """Whether the program uses another Patroni scope or another DCS, and so is left alone.

    `problem` has the details.
    """
    overrides: tuple[str, ...] = ()
    """The variables, flags and files whose values override the delivered ones."""
    keeps_login: bool = False
    """Whether its login comes from a variable, flag or file that no delivery changes."""
    needs_restart: bool = False
    """Whether only a restart makes the program use its files.

    That is so for a Patroni that was started with other certificate paths, and for another program
    that was started before its files changed.
    """
    has_loaded_login: bool = False
    """Whether the process is proved to have the login of `settings`, by its start or a reload."""
    reload_is_due: bool = False
    """Whether a reload, or a requested restart, was left for a later visit with RELOAD."""
    was_reloaded: bool = False
    """Whether this visit has reloaded or restarted it."""
    name: str = ""
    """Patroni's member name."""
    scope: str = ""
    prefix: str = ""
    """The prefix of Patroni's keys: `/NAMESPACE/SCOPE/`, with Citus `/NAMESPACE/SCOPE/GROUP/`."""
    variables: tuple[str, ...] = ()
    """The assignments in Patroni's environment that name its scope, and that patronictl needs."""
    role: str = ""
    """The role according to Patroni's keys in etcd: `leader` or `replica`.

    Empty if this Patroni has no keys there, or the keys were not read.
    """
    uptime: int | None = field(default=None, compare=False)
    """The seconds since a running Patroni was started; None for any other program."""
    timeline: int = field(default=0, compare=False)
    """The highest timeline in the data directory of Patroni's PostgreSQL; 0 if unknown."""
    has_postmaster: bool = field(default=False, compare=False)
    """Whether a postmaster was seen to run on that data directory, with or without Patroni."""
    is_standby: bool | None = field(default=None, compare=False)
    """Whether that data directory makes PostgreSQL a standby; None if it cannot be read."""
    data_directory: str = field(default="", compare=False)
    """The absolute path of that directory; empty unless it holds a database that can be read."""
    obeys_standby_signal: bool = field(default=False, compare=False)
    """Whether `standby.signal` makes that database a standby, as it does from PostgreSQL 12 on."""

    @property
    def member_key(self) -> str:
        """The key of a Patroni in etcd, which distinguishes it from the others on its server."""
        return f"{self.prefix}members/{self.name}"


@dataclass(frozen=True)
class DeliveryReport:
    """What one client has on a server after a visit."""

    client: str
    error: str = ""
    """Why the request was not carried out in full, with the fix."""
    has_answered: bool = True
    """Whether the server has answered. If not, only `error` is known."""
    directory: str = ""
    """The client's directory on the server.

    Empty if `error` kept the guest from inspecting the server; the other fields are then unknown.
    """
    settings: FoundSettings = FoundSettings()
    """The settings according to the files in the client's directory."""
    programs: tuple[ClientProgram, ...] = ()
    """The client's installed programs. A client may have several Patronis on one server."""
    outdated: tuple[str, ...] = ()
    """The paths that WRITE would change."""
    written: tuple[str, ...] = ()
    """The paths that this visit has changed."""
    notes: tuple[str, ...] = ()
    """What else the user should know, such as that the owner does not exist yet."""
    stored_logins: tuple[StoredLogin, ...] = ()
    """The results of trying the logins of the Patronis in `DeliveryRequest.members` that run here.

    They describe the state before the visit, and are reported despite an `error`.
    """
    probes: tuple[Probe, ...] = ()
    """The connection tests: one for each Patroni or vip-manager, else one for the delivered files.

    Empty if the request has no `probed_endpoints`, or the guest could not inspect the server.
    """
    own_hosts: tuple[str, ...] = ()
    """Those of `DeliveryRequest.unmatched_hosts` that belong to this server."""
    is_cut_short: bool = False
    """Whether `error` has ended work that had begun, so that `written` may be incomplete."""
