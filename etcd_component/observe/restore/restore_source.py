"""Finding the backup of a pending restore, before anything is changed.

Each voter is asked, since a backup may be in a directory of one node only. The restore then begins
at a node that has the chosen backup, which is called the seed. The source may also be kept data: a
member's former data that its node has set aside, such as `member.before-restore-1`.
"""

import json
import re
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

from etcd_component.advice.text import Text, join
from etcd_component.etcd_api.versions import minor_of
from etcd_component.model import Backup, Cluster, Instance, Restore
from etcd_component.model.errors import InvalidInventory, InvalidValue
from etcd_component.plan.restore import latest_backup
from etcd_component.plan.types import ClusterPlan
from etcd_component.remote_agent.calls import Agent, CallError
from etcd_component.render.backup import stack_id, store_arguments
from etcd_component.shared.backups.backup_names import BackupName
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.restore.kept_data import TIME_SUFFIX
from etcd_component.shared.restore.restoring import find_quota_problem
from etcd_component.shared.restore.sources import LATEST, Entry, explain_unreadable
from etcd_component.shared.values.times import agreed_time, format_utc, how_old
from etcd_component.ssh import client
from etcd_component.ssh.diagnosis.failures import Failure
from etcd_component.ssh.errors import InspectionError
from etcd_component.ssh.sudo import sudoers
from etcd_component.state.records.cluster import ClusterRecord


@dataclass(frozen=True, slots=True)
class FoundBackup:
    """A backup, or kept data, that a node can restore."""

    instance: str
    entry: Entry
    found_at: float
    """The time of the search, according to the majority of the nodes' and this machine's clocks."""

    def __str__(self) -> str:
        entry = self.entry
        age = how_old(self.found_at - entry.taken)
        keys = "" if entry.keys is None else f", {entry.keys:,} keys"
        version = f", written by etcd {entry.version}" if entry.version else ""
        # Print the revision and the time only for kept data, because a backup's name already has
        # both.
        is_backup = BackupName.parse(entry.name) is not None
        state = "" if is_backup else f"revision {entry.revision:,} of {format_utc(entry.taken)}, "
        place = f"{entry.name} in {entry.where}, found by {self.instance}"
        return f"{place}: {state}{age}{keys}{version}"


@dataclass(frozen=True, slots=True)
class _Catalog:
    """The JSON document that `etcd-node restore-source` prints."""

    entries: tuple[Entry, ...]
    errors: dict[str, str]
    now: float


@dataclass(frozen=True, slots=True)
class _Answer:
    instance: str
    entries: Sequence[Entry] = ()
    errors: Mapping[str, str] = field(default_factory=dict)
    """Why targets cannot be read, by name."""
    failure: str = ""
    """Why the node did not answer."""
    is_reached: bool = False
    """Whether the node was reached despite its `failure`, and so is not lost."""
    lead: float = 0
    """The seconds by which the node's clock is ahead of this machine's."""


def locate(plan: ClusterPlan, directory: Path) -> tuple[Cluster, FoundBackup] | None:
    """Find the backup of a pending restore, and the instance at which the restore begins.

    Return the cluster with both filled in, and the backup; None if there is nothing to locate.
    Private keys are written to `directory`.

    Raises InvalidInventory if no node finds the backup, if it is ambiguous, or if it cannot be
    restored.
    """
    cluster = plan.cluster
    if not plan.restore:
        return None
    wanted = plan.restore.wanted
    if not (wanted.backup or wanted.kept) or wanted.seed or plan.restore.begun_source:
        return None
    answers = for_each(lambda voter: _ask(cluster, wanted, voter, directory), cluster.voters)
    try:
        copies = _find_copies(plan.previous, cluster, wanted, answers)
        chosen = _choose_copy(copies, plan.restore.begun_at, wanted.number)
        _require_usable(cluster, wanted, chosen.entry)
    except InvalidValue as invalid:
        error = InvalidValue(
            Text("{etcd_restore}: {problem}", problem=invalid.problem), invalid.fix
        )
        raise InvalidInventory([error.at(plan.place)]) from None
    located = replace(
        wanted,
        backup=wanted.backup and chosen.entry.name,
        kept=wanted.kept and chosen.entry.name,
        seed=chosen.instance,
        # Pass on only the private keys that can decrypt this backup, so that no node gets a key
        # that it does not need.
        keys=tuple(key for key in wanted.keys if key.recipient in chosen.entry.recipients),
    )
    backup = cluster.settings.backup and _admit_source(cluster.settings.backup, chosen.entry)
    settings = replace(cluster.settings, restore=located, backup=backup)
    return replace(cluster, settings=settings), chosen


def _admit_source(backup: Backup, source: Entry) -> Backup:
    """Return the settings in which the directory that is restored from may be a network share."""
    own = {each.options.get("directory") for each in backup.targets if each.name == source.target}
    return replace(backup, local_only=tuple(each for each in backup.local_only if each not in own))


def _ask(cluster: Cluster, wanted: Restore, voter: Instance, directory: Path) -> _Answer:
    backup = cluster.settings.backup
    targets = store_arguments(backup, cluster.settings) if backup and wanted.backup else {}
    stdin = json.dumps({"targets": targets})
    options = "--data", voter.data_dir, "--source", wanted.backup or wanted.kept
    try:
        agent = Agent(client.prepare(voter.node.login, directory / voter.name), cluster.name)
        found = agent.call("restore-source", *options, stdin=stdin).decode(_Catalog)
    except InspectionError as error:
        is_reached = isinstance(error, CallError) and error.has_started
        return _Answer(voter.name, failure=str(error), is_reached=is_reached)
    return _Answer(voter.name, found.entries, found.errors, lead=found.now - time.time())


def _find_copies(
    previous: ClusterRecord, cluster: Cluster, wanted: Restore, answers: Sequence[_Answer]
) -> list[FoundBackup]:
    """Return all intact copies of the backup that `from` names. Raises InvalidValue if none."""
    if isinstance(
        failed := sudoers.first_password_failure(each.failure for each in answers), Failure
    ):
        raise InvalidValue(failed.problem, failed.remedy)
    now = agreed_time(time.time(), (answer.lead for answer in answers if not answer.failure))
    found = [
        FoundBackup(answer.instance, entry, now) for answer in answers for entry in answer.entries
    ]
    gaps = _describe_gaps(cluster, answers)
    if wanted.kept:
        return _newest_kept(wanted.kept, found, gaps)
    name = wanted.backup
    if name == LATEST and found:
        name = _latest_backup_name(previous, cluster, found, gaps)
    copies = [each for each in found if each.entry.name == name]
    if whole := [each for each in copies if not each.entry.fault]:
        return whole
    # Do not fall back to an older backup, which would silently lose more writes.
    reasons = join("; ", [*_faults(copies), *gaps]) or "no target has such a backup"
    raise InvalidValue(
        Text("no node can restore {name} ({reasons})", name=name, reasons=reasons),
        Text("{etcd-cluster:backups} lists the backups; set `from` to one of them"),
    )


def _faults(copies: Sequence[FoundBackup]) -> list[str]:
    by_fault = {each.entry.fault: each.instance for each in reversed(copies) if each.entry.fault}
    return sorted(f"{instance}: {fault}" for fault, instance in by_fault.items())


def _describe_gaps(cluster: Cluster, answers: Sequence[_Answer]) -> list[str]:
    """Describe the places that could not be searched.

    A remote target counts as searched if any one node has read it.
    """
    gaps: list[str] = [
        f"{answer.instance}: " + answer.failure
        if answer.is_reached or (isinstance(answer.failure, Failure) and answer.failure.remedy)
        else Text(
            "{instance} must answer, or be marked {etcd_lost} if it is gone for good: {failure}",
            instance=answer.instance,
            failure=answer.failure,
        )
        for answer in answers
        if answer.failure
    ]
    reached = [answer for answer in answers if not answer.failure]
    for target in cluster.settings.backup.targets if cluster.settings.backup else ():
        failed = [
            f"{answer.instance}, target {target.name}: " + answer.errors[target.name]
            for answer in reached
            if target.name in answer.errors
        ]
        if target.kind == "directory":
            gaps += failed
        elif len(failed) == len(reached):
            gaps += failed[:1]
    return gaps


def _latest_backup_name(
    previous: ClusterRecord, cluster: Cluster, found: Sequence[FoundBackup], gaps: Sequence[str]
) -> str:
    owner = previous.owner
    candidates = [
        latest_backup.Candidate(name, each.instance, each.entry.is_empty)
        for each in found
        if (name := BackupName.parse(each.entry.name))
    ]
    is_formed = previous.is_formed
    stack = stack_id(cluster, owner)
    return str(
        latest_backup.choose(candidates, gaps, stack, found[0].found_at, is_formed=is_formed)
    )


def _newest_kept(name: str, found: Sequence[FoundBackup], gaps: Sequence[str]) -> list[FoundBackup]:
    """Return the intact copies of kept data that have the highest revision.

    The nodes' copies may have different revisions, because members stop one after another or were
    down. Raises InvalidValue if there is no intact copy, or the name is ambiguous.
    """
    named = re.compile(rf"{re.escape(name)}({TIME_SUFFIX})?")
    copies = [each for each in found if named.fullmatch(each.entry.name)]
    whole = [each for each in copies if not each.entry.fault]
    doubts = [*_faults(copies), *gaps]
    if not whole:
        reasons = join("; ", doubts) or "no voter has kept it"
        raise InvalidValue(
            Text("no node can restore {name} ({reasons})", name=name, reasons=reasons),
            _advise_other_source(found),
        )
    if len({each.entry.cluster_id for each in whole} - {""}) > 1:
        doubts.append("the copies are of different clusters")
    if doubts and whole[0].entry.name != name:
        raise InvalidValue(
            Text("{name} is ambiguous: {doubts}", name=name, doubts=join("; ", doubts)),
            _advise_other_source(whole),
        )
    highest = max(each.entry.revision for each in whole)
    return [each for each in whole if each.entry.revision == highest]


def _advise_other_source(found: Sequence[FoundBackup]) -> str:
    listed = ", ".join(
        f"{each.entry.name} (on {each.instance}, revision {each.entry.revision})"
        for each in found
        if not each.entry.fault
    )
    if listed:
        return f"set `from` to one of these: {listed}"
    return Text("set `from` to a backup; {etcd-cluster:backups} lists them")


def _choose_copy(copies: Sequence[FoundBackup], seed: str, number: int) -> FoundBackup:
    """Return the first copy, or the seed's copy if the restore has begun. Raises InvalidValue.

    A restore that has begun must stay on its node, which may already have switched to the restored
    data.
    """
    for copy in copies:
        if seed in {"", copy.instance}:
            return copy
    raise InvalidValue(
        f"restore {number} began on {seed}, but {copies[0].entry.name} is on {copies[0].instance}",
        f"set number: {number + 1} to begin with another member",
    )


def _require_usable(cluster: Cluster, wanted: Restore, backup: Entry) -> None:
    if reason := explain_unreadable(backup.name, backup.version, cluster.settings.version):
        minor = minor_of(backup.version)
        raise InvalidValue(reason, Text("set {etcd_version} to {minor} or newer", minor=minor))
    if excess := find_quota_problem(backup.name, backup.size, cluster.settings.quota_bytes):
        raise InvalidValue(excess.problem, excess.fix)
    known = {key.recipient for key in wanted.keys}
    if backup.recipients and known.isdisjoint(backup.recipients):
        present = f"the key of {' and '.join(sorted(known))}" if known else "no key"
        raise InvalidValue(
            Text(
                "{name} is encrypted for {recipients}, and the {inventory} has {present}",
                name=backup.name,
                recipients=" and ".join(backup.recipients),
                present=present,
            ),
            Text(
                "add the passphrase that {etcd_backup} had then as `passphrase`, or the private"
                " key as `identity`"
            ),
        )
