"""The revocation list that etcd reads: the stack's list, minus the certificates on hold.

While a client's certificate is being replaced (a credential rotation), its former certificate is
put "on hold": it is left off the list, so that it stays valid until the rotation ends.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.member.installation import drift
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse
from etcd_component.shared.machine.service import SERVICE_USER
from etcd_component.shared.pki import certificates

if TYPE_CHECKING:
    from pathlib import Path

    from etcd_component.shared.access.hold import Hold
    from etcd_component.shared.machine.paths import Paths

_IN_USE = "revoked.crl"
_DECLARED = "declared.crl"
"""The file with the stack's full list. It is kept only while the list in use lacks entries."""


def write(paths: Paths, directory: Path, declared: bytes, hold: Hold) -> None:
    """Write the list `declared`, without the certificates in `hold`, to `directory`.

    If any are left out, save the full list too, for `revoke_released`. Raises Refusal.
    """
    present = files.read_bytes(paths.pki / _IN_USE)
    wanted = certificates.without_serials(declared, hold.serials, present)
    if wanted != declared:
        _put(directory / _DECLARED, declared)
    _put(directory / _IN_USE, wanted)


def revoke_released(paths: Paths, hold: Hold) -> None:
    """Revoke the certificates that were on hold and that `hold` no longer lists.

    Raises Refusal.
    """
    kept, in_use = paths.pki / _DECLARED, paths.pki / _IN_USE
    if not kept.exists():
        return
    declared = files.read_bytes(kept)
    if not certificates.is_whole_der(declared):
        refuse(f"{kept} is damaged, so the list in use stays. Repair this member")
    write(paths, paths.pki, declared, hold)
    drift.update_checksum(paths, "tls", in_use)
    if files.read_bytes(in_use) == declared:
        files.remove(kept)


def _put(path: Path, crl: bytes) -> None:
    if files.read_bytes(path) != crl:
        files.atomic_write(path, crl, 0o644, SERVICE_USER, SERVICE_USER)
