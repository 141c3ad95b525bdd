"""Command `tls`: install CA bundle, certificate, key and CRL in one step."""

from __future__ import annotations

import os
import re
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.member.installation import own_files
from etcd_component.agent.member.installation.drift import record_checksums
from etcd_component.agent.member.process import failed_join, readiness
from etcd_component.agent.pki import (
    certificate_trial,
    expired_ca,
    kept_certificate,
    pigsty_paths,
    revocation_list,
)
from etcd_component.agent.pki.unsafe_logins import Trust, refuse_unsafe_logins
from etcd_component.agent.runtime import hold_file, node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import systemd
from etcd_component.agent.system.service_account import make_user
from etcd_component.etcd_api.connection import client_context
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse, say
from etcd_component.shared.machine.paths import Paths
from etcd_component.shared.machine.service import ALONE, SERVICE_USER
from etcd_component.shared.pki import certificates
from etcd_component.shared.protocol.sections import split_sections
from etcd_component.shared.values.parsing import from_base64

if TYPE_CHECKING:
    from collections.abc import Mapping

    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import TlsOptions

_REQUIRED = ("ca.crt", "server.crt", "server.key")
_IF_SIGNED = ("token.pub", "token.key")
"""Keys for signed tokens, if the stack uses them."""
_NOTED = (*_REQUIRED, "revoked.crl", *_IF_SIGNED)
_STAYS = "the certificate in use stays"


def run(run: Run[TlsOptions]) -> None:
    """Install the files from standard input, if all running members accept them. Raises Refusal."""
    paths, state = run.paths, node_state.read(run.paths)
    make_user()
    files.make_directory(paths.etc)
    kept = kept_certificate.read(paths, state) if run.options.keep_certificate else {}
    run.result.kept_certificate = kept.get("server.crt", "")
    hold_file.drop_if_outdated(paths, run.options)
    former = own_files.pki_directories(paths)
    _discard_unused(paths, former)
    new = own_files.new_pki_directory(paths)
    try:
        _write(paths, new, {**split_sections(run.stdin), **kept})
        _refuse_unusable(new)
        trust = Trust(files.read_text(paths.configuration), files.read_text(paths.pki / "ca.crt"))
        refuse_unsafe_logins(state, trust, trust._replace(bundle=files.read_text(new / "ca.crt")))
        certificate_trial.await_validity(new)
        # Read the node's state again each time, because etcd may start during that wait or while
        # the certificate is tested.
        restarts = _try_out(paths, node_state.read(paths), new, run.options)
        expired_ca.record_former_expiry(paths, node_state.read(paths), new)
        new.chmod(0o755)
        files.synchronize(new, paths.etc)
        # Switching one link replaces the certificate and its key together.
        files.replace_link(paths.pki, new.name)
    except BaseException:
        # Delete the new directory, which may be incomplete. If the run was interrupted just after
        # the link was switched, the directory is in use, and `_discard_unused` keeps it.
        _discard_unused(paths, [new])
        raise
    _discard_unused(paths, former)
    if restarts:
        # No cluster has formed yet, and etcd still waits for its peers with the former CA. Restart
        # it, so that it loads the new CA.
        systemd.systemctl("try-restart", "--no-block", ALONE, paths.unit)
    there = (paths.pki / name for name in _NOTED if (paths.pki / name).exists())
    record_checksums(paths, "tls", there)
    pigsty_paths.refresh(paths)
    instance = Instance.find(paths)
    if instance and expired_ca.restart_if_locked_out(instance, node_state.read(paths)):
        # Wait for the restarted member, because the update's next steps may need a quorum to remove
        # a lost member or to add a new one.
        readiness.wait_and_explain(instance, EtcdClient(paths.pki), run.waits.new_ca)
    revoked = f"; revoked: {', '.join(run.options.revoked)}" if run.options.revoked else ""
    if revoked and hold_file.read(paths).serials:
        revoked += ", except the certificates that a credential rotation holds"
    say(f"certificate and key are in {paths.pki}{revoked}")


def _try_out(paths: Paths, state: NodeState, new: Path, options: TlsOptions) -> bool:
    """Raise Refusal if a running member would reject the files in `new`.

    Return whether etcd needs a restart, because the CA changes before any cluster was formed.
    """
    instance, present = Instance.find(paths), files.read_text(paths.pki / "ca.crt")
    is_same = present == files.read_text(new / "ca.crt")
    # Skip the test in a first installation, which has nothing to test against. Also skip it while
    # the members move to new addresses with the same CAs: it would only wait for members at their
    # former addresses.
    if not present or (is_same and state.is_moving):
        return False
    if (
        instance
        and not is_same
        and not failed_join.objection(instance, state, EtcdClient(paths.pki), EtcdClient(new))
    ):
        return True
    has_expired = expired_ca.has_expired(paths.pki) or expired_ca.is_locked_out(paths, state)
    if state.has_membership and not has_expired:
        certificate_trial.check_new_certificate(Instance.load(paths), state, new, options)
    return False


def _discard_unused(paths: Paths, directories: list[Path]) -> None:
    """Delete these directories of certificates, except the one that the link leads to."""
    for directory in directories:
        if os.path.realpath(directory) != os.path.realpath(paths.pki):
            files.discard(directory)


def _write(paths: Paths, new: Path, parts: Mapping[str, str]) -> None:
    """Write the files from standard input. Raises Refusal if one is missing or incomplete."""
    for name in (*_REQUIRED, *_IF_SIGNED):
        part = parts.get(name, "")
        if name in _IF_SIGNED and not part:
            continue
        if not re.search("-----BEGIN.*-----END.*", part, re.DOTALL):
            refuse(f"standard input has no PEM in a section `--- {name}`; {_STAYS}")
        mode = 0o600 if name.endswith(".key") else 0o644
        files.atomic_write(new / name, part, mode, SERVICE_USER, SERVICE_USER)
    # etcd reads this list for each connection. If it is unreadable, etcd rejects all connections,
    # even those of its peers, so it must be complete.
    revoked = from_base64(parts.get("revoked.crl", ""))
    if not certificates.is_whole_der(revoked):
        refuse(
            "standard input has no list of revoked certificates (DER in base64) in a section `---"
            f" revoked.crl`; {_STAYS}"
        )
    revocation_list.write(paths, new, revoked, hold_file.require(paths))


def _refuse_unusable(new: Path) -> None:
    """Raise Refusal if etcd could not use the certificate and the key."""
    try:
        client_context(*(new / name for name in _REQUIRED))
    except OSError as error:
        reason = str(getattr(error, "reason", "") or error).replace("_", " ").lower()
        refuse(
            "the certificate, its key and the CA bundle on standard input cannot be used together"
            f" ({reason}); {_STAYS}. Run `pulumi up` again"
        )
