"""What updates have applied to one instance, read from the results of its steps. Pure."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Final

from etcd_component import render
from etcd_component.model import Login, resource_names, resource_types
from etcd_component.model.resource_names import Step
from etcd_component.remote_agent.command_line import proves, without_sudo
from etcd_component.shared.pki import cert_logins
from etcd_component.shared.protocol.result import Result
from etcd_component.shared.protocol.sections import sections
from etcd_component.shared.values.parsing import value_in
from etcd_component.state.last_update import Command, LastUpdate

RESTORE_STEPS: Final[tuple[Step, ...]] = (
    "restore-prepare",
    "backup-replaced",
    "restore-stop",
    "restore-switch",
    "restore-reset",
)
"""The Commands of a restore, in their order."""


@dataclass(frozen=True, slots=True)
class Counters:
    """The values of `etcd_rejoin`, `etcd_repair` and the restore's number that a step ran with."""

    rejoin: int = 0
    repair: int = 0
    restored: int = 0


@dataclass(frozen=True, slots=True)
class Claim:
    """The claim of a node, and what its uninstall will do."""

    agent: str
    """SHA-256 of the installed agent."""
    counters: Counters
    first_address: str
    """Where the node was claimed, before any move; empty if unknown."""
    data_dir: str
    uninstall_removes: tuple[str, ...]
    """Any of `data` and `software`."""


@dataclass(frozen=True, slots=True)
class Binary:
    """The installed release of etcd."""

    version: str
    method: str
    url_digest: str
    checksums: Mapping[str, str]


@dataclass(frozen=True, slots=True)
class Rollout:
    """What a member ran with after its last rollout."""

    version: str
    fingerprint: str
    """Of its configuration, unit and trust; see `render.fingerprint`."""
    counters: Counters
    is_current: bool
    """Whether the last update that was begun has got this far."""


@dataclass(frozen=True, slots=True)
class Move:
    """The changes of a member's address."""

    count: int = 0
    """How many the node has taken part in."""
    announced: int = 0
    """How many of them the cluster knows."""
    former_address: str = ""


@dataclass(frozen=True, slots=True)
class RestoreProgress:
    """The numbers of the last restores that have reached each stage on an instance; 0 for none."""

    begun: int = 0
    prepared: int = 0
    """Only on the seed, like `switched`."""
    switched: int = 0
    cleaned: int = 0
    """Its former data was deleted."""
    source: str = ""
    """What the seed has prepared."""
    request: str = ""
    """The digest of `from` at that time; release 0.2 recorded none."""


@dataclass(frozen=True, slots=True)
class Applied:
    """An instance after the last update. None stands for a step that has not run."""

    claim: Claim | None = None
    has_agent: bool = False
    """Whether the agent was uploaded, which comes before the claim."""
    has_guard: bool = False
    skips_final_snapshot: bool = False
    """Whether the deletion of its guard takes none."""
    binary: Binary | None = None
    revoked: tuple[str, ...] | None = None
    """The entries of the installed revocation list; None without certificates."""
    pki: Mapping[str, str] = field(default_factory=dict, repr=False)
    """Certificates and keys by file name; empty if the state's secrets are encrypted."""
    kept_certificate: str = ""
    config: Mapping[str, str] | None = None
    """`etcd.yaml` and the unit, by file name."""
    exporter: Mapping[str, str] | None = None
    """Its units by file name."""
    has_pigsty_paths: bool = False
    backed_up_before: str | None = None
    """The change that the last backup before an update was for; see `render.backup.guarded`."""
    defrag_settings: str = field(default="", repr=False)
    has_tried_to_join: bool = False
    is_learner: bool = False
    joined_with: Counters = Counters()
    rollout: Rollout | None = None
    move: Move = Move()
    restore: RestoreProgress = RestoreProgress()
    is_removed_as_lost: bool = False
    knows_adoption_finished: bool = False
    login: Login | None = field(default=None, repr=False)
    """With which its configuration was installed; None if that cannot be decrypted."""
    root_logins: str = field(default="", repr=False)
    """Root's passwords as its last join got them, one JSON document a line."""
    logins_before_join: str = field(default="", repr=False)
    """The same from its installation: an adopted member runs before it joins."""

    @property
    def allows_cert_logins(self) -> bool:
        """Whether its configuration takes the common name of a client's certificate for a login."""
        return cert_logins.are_allowed(self.etcd_config)

    @property
    def etcd_config(self) -> str:
        """The text of `etcd.yaml`; empty without one."""
        return (self.config or {}).get("etcd.yaml", "")

    @property
    def client_url(self) -> str:
        """The URL that its installed configuration advertises to clients; empty without one."""
        return value_in(self.etcd_config, "advertise-client-urls")

    @property
    def peer_url(self) -> str:
        """The same for the other members."""
        return value_in(self.etcd_config, "initial-advertise-peer-urls")

    @property
    def is_rolled_out(self) -> bool:
        """Whether its rollout is the last thing that updates have done, or have begun to do."""
        return self.rollout is not None and self.rollout.is_current and not self.has_other_files

    @property
    def has_other_files(self) -> bool:
        """Whether an interrupted update has installed what its last rollout did not have.

        The member may run with either: a reboot loads the new files, and so does a rollout that
        was not recorded.
        """
        if not (self.rollout and self.rollout.fingerprint):
            return False
        if self.binary and self.binary.version != self.rollout.version:
            return True
        if not (self.config and self.pki):
            return False
        trust = (self.pki.get(name, "") for name in ("ca.crt", "token.pub"))
        return render.fingerprint(*self.config.values(), *trust) != self.rollout.fingerprint


def read(previous: LastUpdate, name: str) -> Applied:
    """What was applied to an instance, or to the monitor."""

    def step(which: Step) -> Command | None:
        return previous.step(name, which)

    node, binary, tls, config = step("node"), step("binary"), step("tls"), step("config")
    member, first_backup, defrag = step("member"), step("backup-first"), step("defrag")
    lost, claimed, joined = step("lost"), _result(node), _joined(previous, name)
    return Applied(
        claim=_claim(node) if node else None,
        has_agent=resource_names.of_step(name, "agent") in previous.copies,
        has_guard=step("guard") is not None,
        skips_final_snapshot=node is not None and node.skips_final_snapshot,
        binary=_binary(binary.result) if binary else None,
        revoked=tls.result.revoked if tls else None,
        pki=sections(tls.stdin or "") if tls else {},
        kept_certificate=_result(tls).kept_certificate,
        config=sections(config.stdin or "") if config else None,
        exporter=previous.files(name, "exporter") if step("exporter") else None,
        has_pigsty_paths=step("pigsty-paths") is not None,
        backed_up_before=first_backup.result.change if first_backup else None,
        defrag_settings=(defrag.stdin or "") if defrag else "",
        has_tried_to_join=member is not None or _is_member(previous, name),
        is_learner=joined.learner,
        joined_with=_counters(joined),
        rollout=_rollout(previous, name),
        move=Move(claimed.move, previous.result(name, "move").move, claimed.moved_from),
        restore=_restore(previous, name),
        is_removed_as_lost=lost is not None,
        knows_adoption_finished=step("adopted") is not None,
        login=config.login if config else None,
        root_logins=(member.stdin or "") if member else "",
        logins_before_join=(binary.stdin or "") if binary else "",
    )


def has_proof_of_removal(previous: LastUpdate, name: str) -> bool:
    """Whether the agent has confirmed that it removed this lost member from its cluster."""
    removal = previous.step(name, "lost")
    return removal is not None and proves(removal.stdout)


def _result(command: Command | None) -> Result:
    return command.result if command else Result()


def _is_member(previous: LastUpdate, name: str) -> bool:
    return name in previous.instances and previous.instances[name].joined


def _joined(previous: LastUpdate, name: str) -> Result:
    """The result of its last join, or what stands in for it after a destroy has deleted it."""
    if previous.step(name, "member") or not _is_member(previous, name):
        return previous.result(name, "member")
    desired = previous.output(resource_types.INSTANCE, name, "desired") or {}
    return replace(previous.result(name, "node"), learner=bool(desired.get("learner")))


def _counters(result: Result) -> Counters:
    return Counters(result.rejoin, result.repair, result.restored)


def _claim(node: Command) -> Claim:
    result = node.result
    first_address, *_ = node.inputs.get("triggers") or [""]
    return Claim(
        result.agent, _counters(result), first_address, result.data, result.uninstall_removes
    )


def _binary(result: Result) -> Binary:
    return Binary(result.version, result.method, result.url, result.checksums)


def _rollout(previous: LastUpdate, name: str) -> Rollout | None:
    command = previous.step(name, "rollout")
    if command is None:
        return None
    # An update records the line that it wants before it runs anything.
    desired = previous.output(resource_types.INSTANCE, name, "desired") or {}
    is_current = desired.get("rollout") == without_sudo(command.text("create"))
    result = command.result
    return Rollout(result.version, result.to, _counters(result), is_current)


def _restore(previous: LastUpdate, name: str) -> RestoreProgress:
    prepared = previous.result(name, "restore-prepare")
    return RestoreProgress(
        begun=max(previous.result(name, step).number for step in RESTORE_STEPS),
        prepared=prepared.number,
        switched=previous.result(name, "restore-switch").number,
        cleaned=previous.result(name, "restore-clean").number,
        source=prepared.source,
        request=prepared.request,
    )
