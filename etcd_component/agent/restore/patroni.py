"""Replacing Patroni's keys in restored data by the current ones, before any client can read it."""

from __future__ import annotations

import base64
import contextlib
import json
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from etcd_component.agent.decide import current_scopes
from etcd_component.agent.etcd.session import Credentials
from etcd_component.agent.member.process.scratch_etcd import NotRestorable
from etcd_component.agent.restore import alarms, current, kept, logins, removed_access, root
from etcd_component.agent.runtime import hold_file, restore_progress
from etcd_component.shared.io import files
from etcd_component.shared.io.output import doing, say, warn
from etcd_component.shared.restore import database_file, patroni_keys

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from etcd_component.agent.decide.current_scopes import Current
    from etcd_component.agent.decide.node_state import NodeState, Prepared
    from etcd_component.agent.etcd.session import Session
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.agent.runtime.options import SwitchOptions
    from etcd_component.shared.restore.patroni_keys import ScopeChange, Scopes

_OLD_KEYS = "old-keys.json"


def save_old_keys(scratch: Path) -> Scopes:
    """Save Patroni's keys in the restored data for `carry_over_keys`, and return their scopes.

    The database is scanned here, while the cluster still serves, so that the scan does not lengthen
    the downtime. Raises NotRestorable, OSError.
    """
    try:
        found = patroni_keys.read(kept.database(scratch / "member"))
    except database_file.Damaged as error:
        raise NotRestorable(str(error)) from error
    files.atomic_write(scratch / _OLD_KEYS, json.dumps(found), 0o600)
    return patroni_keys.select_proven(patroni_keys.find_scopes(found))


def _take_old_keys(scratch: Path) -> dict[str, str]:
    """Return Patroni's keys in the restored data, and delete the file that cached them.

    The caller then edits the keys, which makes the file outdated. Without it, a repeated
    `restore-switch` scans the database again.
    """
    noted = files.read_text(scratch / _OLD_KEYS)
    files.remove(scratch / _OLD_KEYS)
    return json.loads(noted) if noted else patroni_keys.read(kept.database(scratch / "member"))


def carry_over_keys(
    run: Run[SwitchOptions], instance: Instance, state: NodeState, prepared: Prepared
) -> None:
    """Write Patroni's current keys and logins into the restored data, or block the election.

    The same edit deletes the users and roles that the stack has removed, because that too depends
    on the current data.

    All members must have stopped. Raises ApiError, Damaged, NotRestorable, OSError, Refusal.
    """
    doing("putting Patroni's current keys into the restored data")
    number = prepared.number
    scratch = restore_progress.scratch(instance, number)
    restored = _take_old_keys(scratch)
    in_source = patroni_keys.select_proven(patroni_keys.find_scopes(restored))
    editing = root.open_session(instance, scratch, Credentials(run.stdin), run.waits)
    with ThreadPoolExecutor(1) as thread, contextlib.ExitStack() as stack:
        own = thread.submit(current.read, instance, state, number)
        # If the backup has Patroni's keys, they will be edited. To save downtime, start the
        # temporary etcd now, while the other thread reads the member's former data.
        session = stack.enter_context(editing) if in_source else None
        readings = [
            replace(each, scopes=patroni_keys.select_proven(each.scopes, in_source))
            for each in (own.result(), *current.load_received(instance, number))
        ]
        chosen = current_scopes.choose(readings, 1 + run.options.others, prepared.revision)
        changes = patroni_keys.list_changes(
            restored,
            chosen.reading.scopes if chosen else {},
            uncertain=chosen.uncertain if chosen else (),
            # Confirmed keys would show each scope that is in use.
            declared=() if chosen and chosen.is_confirmed else run.options.declared_scopes,
        )
        revived = removed_access.decide(scratch, chosen)
        removed_access.warn_of_remaining(instance.name, revived)
        users = logins.select_needed(
            [*revived.without_deleted(chosen.reading.all_logins if chosen else ())],
            [each.prefix for each in changes],
            hold_file.read(run.paths),
        )
        if not (changes or users or revived.deleted or revived.replaced):
            return
        session = session or stack.enter_context(editing)
        alarms.disarm(session, instance.name)
        if changes:
            write(session, changes)
        removed_access.remove(session, instance.name, revived, chosen.reading if chosen else None)
        for login in users:
            logins.admit_or_warn(session, instance.name, login)
    files.synchronize_tree(scratch)
    _report(instance.name, changes, chosen)


def write(session: Session, changes: Sequence[ScopeChange]) -> None:
    """Apply the changes, and compact, so that no read or watch gets an old value.

    Raises ApiError.
    """
    for change in changes:
        lease = session.call("lease/grant", {"TTL": change.ttl})["ID"] if change.leased else 0
        answer = session.call("kv/txn", {"success": _operations(change, lease)})
    session.call("kv/compaction", {"revision": answer["header"]["revision"]})


def _operations(change: ScopeChange, lease: int) -> list[dict[str, Any]]:
    def key(name: str) -> dict[str, str]:
        return {"key": _to_base64(change.prefix + name)}

    return [
        *({"request_delete_range": key(name)} for name in change.deleted),
        *(
            {"request_put": {**key(name), "value": _to_base64(value), "lease": holder}}
            for values, holder in ((change.lasting, 0), (change.leased, lease))
            for name, value in values.items()
        ),
    ]


def _to_base64(text: str) -> str:
    return base64.b64encode(text.encode(errors="surrogateescape")).decode()


def _report(name: str, changes: Sequence[ScopeChange], chosen: Current | None) -> None:
    if blocked := [change.prefix for change in changes if change.blocks_election]:
        say(
            f"{name}: Patroni's current keys in {', '.join(blocked)} are lost or may be outdated,"
            " so no replica there promotes itself"
        )
    if chosen is None:
        return
    if kept := [change.prefix for change in changes if not change.blocks_election]:
        say(
            f"{name}: Patroni's keys in {', '.join(kept)} are as {chosen.reading.name} had them"
            " last, without `leader` and `failover`"
        )
    if chosen.doubtful:
        warn(
            f"{name}: the last value of {', '.join(chosen.doubtful)} is in doubt after an"
            " interrupted write or a split brain, so it is left for Patroni's leader to write"
            " again. Check `patronictl show-config`"
        )
