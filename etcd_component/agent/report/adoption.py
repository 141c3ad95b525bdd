"""Detecting changes that another tool has made to a member since this stack adopted it.

That tool, such as an Ansible playbook, managed the member before, and may still be run.
"""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.member.adopted import former_files
from etcd_component.agent.member.installation import software
from etcd_component.agent.member.units import unit_pin
from etcd_component.agent.pki import pigsty_paths
from etcd_component.agent.system import service_account
from etcd_component.shared.io import files
from etcd_component.shared.machine.paths import CONFIGURATIONS

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.shared.machine.paths import Paths


def harmful_changes(paths: Paths, state: NodeState) -> Iterator[str]:
    """Describe each change that endangers the member. Raises Refusal.

    Raising `etcd_repair` undoes these changes.
    """
    record = state.adoption
    units = {
        record.unit if record and record.is_foreign and not record.awaits_switch else "",
        pigsty_paths.unit_of_playbook(paths) if pigsty_paths.is_installed(paths) else "",
    } - {""}
    for unit in sorted(units):
        if not unit_pin.is_intact(paths, unit):
            yield (
                f"{unit_pin.drop_in(paths, unit)} is missing or modified, so another tool"
                " could start another etcd on the data"
            )
    if (
        unit_pin.is_pinned(paths)
        and paths.unit_file.exists()
        and not files.is_ours(paths.unit_file)
    ):
        yield f"another tool has replaced {paths.unit_file}; a drop-in still starts this member"
    if (units or unit_pin.list_drop_ins(paths)) and former_files.is_etc_open():
        user, _, mode = former_files.owner_of(CONFIGURATIONS)
        yield (
            f"another tool has made {CONFIGURATIONS} writable for others than root (owner"
            f" {service_account.name_of(user)}, mode {mode:o})"
        )


def harmless_changes(paths: Paths, state: NodeState) -> Iterator[str]:
    """Describe each change to the other tool's files, which the member no longer uses.

    Raises Refusal.
    """
    record = state.adoption
    if record is None or not record.is_foreign or record.awaits_switch:
        return
    provided = pigsty_paths.NAMES if pigsty_paths.is_installed(paths) else ()
    ours = {paths.unit_file, *(CONFIGURATIONS / name for name in provided)}
    for path in map(Path, record.former_files):
        copy = former_files.copy_of(paths, path)
        if path not in ours and path.exists() and files.read_bytes(path) != files.read_bytes(copy):
            yield f"{path} was rewritten"
    version = software.reported_version(Path(record.program))
    if version not in {"", record.version}:
        yield f"{record.program} is etcd {version} now"


def status_lines(paths: Paths, state: NodeState) -> Iterator[str]:
    """Yield the lines of `etcd-node status` about the adoption. Raises Refusal."""
    record = state.adoption
    if record and record.is_pending:
        unit = f"; {record.unit} is still the former tool's" if record.awaits_switch else ""
        yield f"has not finished{unit}: run `pulumi up`"
    yield from harmful_changes(paths, state)
    yield from (f"{change}, which has no effect" for change in harmless_changes(paths, state))
