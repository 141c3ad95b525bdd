"""The file with this member's hold: the former logins and certificates that stay valid.

The Pulumi program places a hold while it replaces a client's password or certificate (a credential
rotation), and lifts it once the client uses the new ones.
"""

from __future__ import annotations

import json
from dataclasses import asdict
from typing import TYPE_CHECKING, Any

from etcd_component.advice.remedy import UP, Edit, EditKind, Remedy
from etcd_component.advice.text import Text
from etcd_component.agent.runtime import claim_file
from etcd_component.shared.access.hold import Hold
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse
from etcd_component.shared.values.json_object import json_object

if TYPE_CHECKING:
    from etcd_component.agent.runtime.options import NodeOptions
    from etcd_component.shared.machine.paths import Paths

_FORMAT = 1


def read(paths: Paths) -> Hold:
    """Return the hold; an empty one if it is missing or cannot be read."""
    return _read_or_none(paths) or Hold()


def require(paths: Paths) -> Hold:
    """Return the hold, for a command that takes access away. Raises Refusal if it is unreadable."""
    hold = _read_or_none(paths)
    if hold is None:
        refuse(
            Text(
                "{file} is damaged, or a later release wrote it, so no login or certificate is"
                " changed; {fix}",
                file=paths.hold,
                fix=Remedy(
                    "raise {repair} on this {host} and run {up}",
                    repair=Edit("etcd_repair", EditKind.RAISE),
                    up=UP,
                ),
            )
        )
    return hold


def write(paths: Paths, hold: Hold, options: NodeOptions) -> None:
    """Replace the hold. Raises Refusal."""
    owner = claim_file.read_holder(paths).owner
    _store(paths, hold, {"format": _FORMAT, "owner": owner, "counters": _counters(options)})


def reduce_to(paths: Paths, rest: Hold) -> None:
    """Keep only this part of the hold. Raises Refusal."""
    _store(paths, rest, _document(paths))


def drop_if_outdated(paths: Paths, options: NodeOptions) -> None:
    """Delete a hold that was placed before a rejoin, a repair or a restore.

    The file stores the numbers of those three operations. An update that raises one of them first
    places the hold again, with the new numbers, if it still applies. A hold with other numbers has
    therefore been lifted, and this machine has missed that.
    """
    if paths.hold.exists() and _document(paths).get("counters") != _counters(options):
        files.remove(paths.hold)


def _counters(options: NodeOptions) -> list[int]:
    return [options.rejoin, options.repair, options.restored]


def _document(paths: Paths) -> dict[str, Any]:
    return json_object(files.read_text(paths.hold))


def _read_or_none(paths: Paths) -> Hold | None:
    if not paths.hold.exists():
        return Hold()
    document = _document(paths)
    try:
        hold = Hold.from_json(document)
    except (KeyError, TypeError, ValueError):
        return None
    if document.get("format") != _FORMAT:
        return None
    # Ignore the hold of a former stack, because the stack that has adopted the member would never
    # lift it.
    return hold if document.get("owner") == claim_file.read_holder(paths).owner else Hold()


def _store(paths: Paths, hold: Hold, heading: dict[str, Any]) -> None:
    text = f"{json.dumps({**heading, **asdict(hold)})}\n"
    if not hold:
        files.remove(paths.hold)
    elif text != files.read_text(paths.hold):  # Skip an unchanged file: the disk may be full.
        files.atomic_write(paths.hold, text, 0o600)
