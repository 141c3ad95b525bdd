"""Commands `restore-stop`, `-switch`, `-reset` and `-clean`, which replace the members' data.

Until a member serves the restored data, the restore can be given up. All members then continue with
their former data. Each restore has a number, and marker files on the node record its progress.
"""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import Edit, Remedy
from etcd_component.advice.text import Text
from etcd_component.agent.backup import record as backup_record
from etcd_component.agent.decide.peer_reports import UNREACHABLE
from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.etcd.session import Session
from etcd_component.agent.member.data import data_directory
from etcd_component.agent.member.installation import client_url, config_file
from etcd_component.agent.member.process import readiness, shutdown
from etcd_component.agent.member.process.scratch_etcd import NotRestorable
from etcd_component.agent.restore import alarms, patroni
from etcd_component.agent.runtime import markers, node_state, restore_progress
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import systemd
from etcd_component.etcd_api.errors import ApiError
from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal, doing, refuse, say
from etcd_component.shared.machine.paths import Paths
from etcd_component.shared.members.peer import parse_peers
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation
from etcd_component.shared.restore.database_file import Damaged

if TYPE_CHECKING:
    from etcd_component.agent.decide.node_state import NodeState, Prepared
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import PeerOptions, RestoreOptions, SwitchOptions


def stop(run: Run[RestoreOptions]) -> None:
    """Stop a member that will join the restored cluster: two clusters must never serve.

    Its data stays in place until the restored cluster serves.
    """
    instance = Instance.load(run.paths)
    state = node_state.read(run.paths)
    if state.is_past_restore(run.options.number):
        say(f"{instance.name}: restore {run.options.number} was done before")
        return
    _stop(instance)
    say(f"{instance.name}: stopped for the restore; its data is unchanged")


def _stop(instance: Instance) -> None:
    doing("stopping etcd")
    unit = instance.paths.unit
    markers.note_stopped_for_restore(instance.paths)
    shutdown.begin("stop", unit, instance.data)
    # Disable the unit too, so that a reboot does not start it.
    systemd.turn_off(unit)


def switch(run: Run[SwitchOptions]) -> None:
    """Start this member with the restored data, as a cluster of its own. Raises Refusal.

    If it does not start, its former data is put back. The member stays stopped, because another
    attempt at the restore may succeed.
    """
    instance, number = Instance.load(run.paths), run.options.number
    paths, state = run.paths, node_state.read(run.paths)
    if state.is_past_restore(number):
        restore_progress.forget_finished(paths, state)
        say(f"{instance.name}: restore {number} was done before")
        return
    prepared = state.prepared_restore
    if prepared is None or prepared.number != number:
        refuse(
            Coded(
                "restore-not-prepared",
                "{name}: nothing is prepared for restore {number}; run `pulumi up` again",
                name=instance.name,
                number=number,
            )
        )
    restored = restore_progress.scratch(instance, number) / "member"
    if restored.exists():
        _stop(instance)
        # Edit the data before marking the switch. If the edit is interrupted, the next attempt then
        # prepares the data again instead of serving it half edited.
        _keep_patroni_current(run, instance, state, prepared)
        markers.note_prepared_restore(paths, prepared._replace(is_switching=True))
        where = _set_aside(run, instance)
        files.move(restored, instance.real / "member")
    else:
        where = ""  # A run before this one has switched already.
    restore_progress.discard_scratch(instance)
    markers.forget_cluster(paths)
    # The member may have been a learner, whose client URL is hidden from clients. It is the only
    # voter of the restored cluster, so stop hiding the URL.
    client_url.end_hiding(paths)
    config_file.write_joined(instance, state)
    data_directory.prepare(instance)
    try:
        readiness.start_member(run, instance, EtcdClient(paths.pki), run.waits.start)
    except (Refusal, ApiError) as error:
        instead = "go on with the former data" if _put_back(instance, number) else "go on without"
        markers.note_prepared_restore(paths, prepared._replace(is_switching=False))
        refuse(
            Text(
                "{name} does not start with {source}: {error}. Fix that and run `pulumi up` again."
                " To {instead} instead, delete {etcd_restore} and run `pulumi up`",
                name=instance.name,
                source=prepared.source,
                error=error,
                instead=instead,
            )
        )
    session = Session.from_run(run)
    session.choose([instance.client_url])
    alarms.disarm(session, instance.name)
    if prepared.uploaded:
        files.remove(Path(prepared.uploaded))
    backup_record.forget_own_failures(paths.backup_record)
    markers.note_restore_done(paths, number)
    run.result.serves = prepared.source
    say(f"{instance.name}: serves {prepared.source}, revision {prepared.revision}{where}")


def _keep_patroni_current(
    run: Run[SwitchOptions], instance: Instance, state: NodeState, prepared: Prepared
) -> None:
    try:
        patroni.carry_over_keys(run, instance, state, prepared)
    except (ApiError, Damaged, NotRestorable, Refusal) as error:
        refuse(
            Coded(
                "patroni-keys-not-replaced",
                "{name} cannot replace Patroni's old keys in {source}, so it does not serve them:"
                " {error}. Run `pulumi up` again. To give up the restore instead, delete"
                " {etcd_restore} and run `pulumi up`",
                name=instance.name,
                source=prepared.source,
                error=error,
            )
        )


def _set_aside(run: Run[RestoreOptions], instance: Instance) -> str:
    """Keep the former data under another name. Returns the end of a sentence that says where."""
    label = restore_progress.label(run.options.number)
    kept = data_directory.set_aside(instance.data, instance.paths, label)
    run.result.kept_data = bool(kept)
    return f"; its former data is in {kept}" if kept else ""


def _put_back(instance: Instance, number: int) -> bool:
    """Put the former data in place again, and keep the restored data for another run.

    Return whether there is former data. A machine without any can then join as a new member.
    """
    _stop(instance)
    member, scratch = instance.real / "member", restore_progress.reserve_scratch(instance, number)
    # Move the restored data back to the scratch directory. If an interrupted switch has left it
    # there, `member` is the former data and must stay.
    if member.exists() and not (scratch / "member").exists():
        files.make_directory(scratch, files.PRIVATE)
        files.move(member, scratch / "member")
    copies = restore_progress.former_data(instance, range(number, number + 1))
    if copies and not member.exists():
        files.move(copies[-1], member)
    if not member.exists():
        _forget_membership(instance.paths)
    return member.exists()


def _forget_membership(paths: Paths) -> None:
    markers.forget_identity(paths)
    markers.forget_membership(paths)
    markers.forget_cluster(paths)
    config_file.compose(paths)


def give_up(
    run: Run[PeerOptions], instance: Instance, state: NodeState, client: EtcdClient
) -> None:
    """Return to the former data, because `etcd_restore` was deleted during a restore.

    Raises Refusal if another member serves the restored data, or may do so: two clusters must never
    run.
    """
    number = run.options.restored
    if state.is_past_restore(number):
        return
    # Require an answer only from the peers in --peers, which omits the machines that have
    # `etcd_lost`.
    declared = parse_peers(run.options.peers) if state.is_stopped_for_restore else []
    for peer in instance.known_peers(run.options.peers):
        members = client.members_or_none(peer.url)
        if members is None:
            if peer in declared and client.probe(peer.url).kind == UNREACHABLE:
                refuse(
                    Text(
                        "{name} does not answer, and may serve the restored data. {fix}",
                        name=peer.name,
                        fix=Remedy(
                            "Start its machine, or set `{lost}` on its {host}",
                            lost=Edit("etcd_lost", True),
                        ),
                    )
                )
            continue
        serves = instance.find_own_entry(members) is None
        decision = table.decide_during(Operation.RESTORE, Operation.REVERT, is_irreversible=serves)
        if decision.is_refused:
            message = Coded(
                decision.rule,
                "{name} already serves the restored data, but {instance_name} still has the"
                " former data. Set {etcd_restore} with number: {number} again and run `pulumi"
                " up` to finish the restore",
                name=peer.name,
                instance_name=instance.name,
                number=number,
            )
            refuse(decision.append_rule(message))
    prepared = state.prepared_restore
    if state.is_switching_to_restore(number):
        # This member was interrupted while it switched to the restored data, so put its former data
        # back.
        _put_back(instance, number)
    if prepared and prepared.uploaded:
        files.remove(Path(prepared.uploaded))
    # Delete the marker first: a marker without the scratch data would mean that the restored data
    # is already in place.
    markers.forget_prepared_restore(instance.paths)
    restore_progress.discard_scratch(instance)
    markers.note_restore_done(instance.paths, number)


def reset(run: Run[RestoreOptions]) -> None:
    """Move the data aside and reset the member; `join` then adds it to the restored cluster."""
    instance, number = Instance.load(run.paths), run.options.number
    paths = instance.paths
    state = node_state.read(run.paths)
    if state.is_past_restore(number):
        restore_progress.forget_finished(paths, state)
        say(f"{instance.name}: restore {number} was done before")
        return
    _stop(instance)
    where = _set_aside(run, instance)
    _forget_membership(paths)
    backup_record.forget_own_failures(paths.backup_record)
    markers.note_restore_done(paths, number)
    say(f"{instance.name}: ready to join the restored cluster{where}")


def clean(run: Run[RestoreOptions]) -> None:
    """Delete the data from before a restore that is done, and from before earlier ones."""
    instance, number = Instance.load(run.paths), run.options.number
    copies = restore_progress.former_data(instance, range(number + 1))
    state = node_state.read(run.paths)
    if copies and not state.is_past_restore(number):
        refuse(f"{instance.name}: restore {number} is not done here; run `pulumi up` again")
    for copy in copies:
        doing(f"deleting {copy}")
        files.remove_tree(copy)
    what = ", ".join(map(str, copies)) or "no former data to delete"
    say(f"{instance.name}: {'deleted ' if copies else ''}{what}")
