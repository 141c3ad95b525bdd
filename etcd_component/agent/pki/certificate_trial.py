"""Testing new certificates against the running members before they are used.

etcd serves a new certificate at once, but trusts only the CAs that it was started with. A
certificate from another CA would therefore cut the member off from its peers. To prevent that, each
connection that works with the current files must also work with the new ones.
"""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

from etcd_component.advice.codes import Coded
from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.member.process.start import repair_is_requested
from etcd_component.agent.system import systemd
from etcd_component.agent.system.waits import attempts
from etcd_component.etcd_api.errors import (
    ApiError,
    CertificateRefused,
    ConnectionRefused,
    ConnectTimeout,
)
from etcd_component.shared.io import files
from etcd_component.shared.io.output import doing, refuse
from etcd_component.shared.members.peer import Peer
from etcd_component.shared.pki import certificates
from etcd_component.shared.pki.certificates import CLOCK_SECONDS

if TYPE_CHECKING:
    from pathlib import Path

    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.agent.runtime.options import NodeOptions


_SECONDS = 5
_ATTEMPTS = 3
"""How often to try a member, which may be replacing its own files at this moment."""
_PAUSE = 0.3
SYNCHRONISE = "Synchronise the clocks with chrony or systemd-timesyncd, and run `pulumi up` again"
_OUT_OF_DATE = "certificate expired"
"""The TLS alert that Go sends for a certificate that has expired or is not valid yet."""


def await_validity(directory: Path) -> None:
    """Wait until the new certificates are valid by this machine's clock.

    Their validity begins at the time of issue on the machine that runs Pulumi, whose clock may be
    ahead. Raises Refusal if the wait for the member's own certificate would be too long.
    """
    own = max(_seconds_until_valid(directory / "server.crt"), default=0)
    if own > CLOCK_SECONDS:
        refuse(
            Coded(
                "certificate-not-yet-valid",
                "the new certificate is not valid here for another {seconds:.0f} s: this machine's"
                " clock is behind that of the machine that runs Pulumi. No changes were made."
                " {synchronise}",
                seconds=own,
                synchronise=SYNCHRONISE,
            )
        )
    # Do not wait for a CA that becomes valid much later: a CA may be added to the bundle long
    # before it signs any certificate.
    soon = [wait for wait in _seconds_until_valid(directory / "ca.crt") if wait <= CLOCK_SECONDS]
    if (wait := max([own, *soon])) > 0:
        doing("waiting for the new certificate to become valid")
        time.sleep(wait)


def _seconds_until_valid(file: Path) -> list[float]:
    return [each.begin - time.time() for each in certificates.parse(files.read_text(file))]


def check_new_certificate(
    instance: Instance, state: NodeState, new: Path, options: NodeOptions
) -> None:
    """Raise Refusal if a running member would reject the files in directory `new`.

    If a CA is removed from the bundle, all members must answer, because a member that is down may
    still need that CA.
    """
    paths = instance.paths
    # In a repair (a raised `etcd_repair`), the present CA bundle may have been edited by hand. Only
    # this member can have loaded that bundle, so ignore dropped CAs and skip the test against this
    # member.
    repairs = repair_is_requested(state, options)
    present = files.read_text(paths.pki / "ca.crt")
    drops = not repairs and bool(dropped_authorities(present, files.read_text(new / "ca.crt")))
    tested = _members_to_check(instance)
    if not tested and systemd.is_active(paths.unit):
        refuse(
            f"{instance.name}: the member list cannot be read, so the new certificate was not"
            " tested. No changes were made; run `pulumi up` again"
        )
    for member in tested:
        if repairs and member.url == instance.peer_url:
            continue
        doing(f"testing the new certificate at {member.name}")
        if error := rejection_reason(paths.pki, new, member.url, drops=drops):
            refuse(_objection(instance.name, member, error, drops=drops))


def _is_out_of_date(error: ApiError | None) -> bool:
    return isinstance(error, CertificateRefused) and error.alert == _OUT_OF_DATE


def _objection(name: str, member: Peer, error: ApiError, *, drops: bool) -> str:
    if _is_out_of_date(error):
        return (
            f"{name}: the new certificate is not valid by the clock of {member.name} at"
            f" {member.url}, which differs from that of the machine that runs Pulumi. No changes"
            f" were made. {SYNCHRONISE}"
        )
    if drops:
        return Coded(
            "trusted-ca-dropped",
            "{name}: the new bundle lacks a CA that members trust now, and {peer} at {url}"
            " may need it: a connection with the new files fails ({reason}). No changes"
            " were made. Add the CA to {etcd_ca_trusted} again and run `pulumi up`; remove it when"
            " all members are up and another CA signs",
            name=name,
            peer=member.name,
            url=member.url,
            reason=error,
        )
    return Coded(
        "new-certificate-rejected",
        "{name}: {peer} at {url} accepts the current certificate but not the new one"
        " ({reason}), because it was started without the CA that signed it. No changes"
        " were made. Restore {etcd_ca_signing}, list the new CA in {etcd_ca_trusted}, and run"
        " `pulumi up`. Then let the new CA sign",
        name=name,
        peer=member.name,
        url=member.url,
        reason=error,
    )


def dropped_authorities(present: str, new: str) -> list[str]:
    """Return the unexpired CA certificates that the bundle `present` has and `new` lacks.

    A renewed certificate of the same CA counts as present in `new`.
    """
    kept, renewals = certificates.bodies(new), certificates.parse(new)

    def is_needed(body: str) -> bool:
        ca = certificates.from_body(body)
        return ca is None or not (ca.end < time.time() or any(map(ca.is_same_ca, renewals)))

    return [body for body in certificates.bodies(present) if body not in kept and is_needed(body)]


def _members_to_check(instance: Instance) -> list[Peer]:
    """Return the listed members, or the saved peers if this member does not answer.

    In the second case, this member is included only if its unit is active.
    """
    try:
        members = EtcdClient(instance.paths.pki).members(instance.peer_url)
    except ApiError:
        own = [Peer(instance.name, instance.peer_url)]
        return [*(own if systemd.is_active(instance.paths.unit) else []), *instance.known_peers()]
    return [Peer(member.label, member.peer_url) for member in members]


def _connect(pki: Path, url: str) -> ApiError | None:
    """Connect with the files in `pki`. Return the error, or None if the member accepts them."""
    # Use a new client each time: certificates are checked only when a connection is opened.
    try:
        EtcdClient(pki, _SECONDS).text(url, "/version")
    except ApiError as error:
        return error
    return None


def _connect_when_valid(present: Path, new: Path, url: str) -> ApiError | None:
    """Connect with the new files, retrying while they are not yet valid by the member's clock."""
    for _ in attempts(CLOCK_SECONDS, _PAUSE):
        error = _connect(new, url)
        # Stop retrying if the current files fail too. Then the member's CA may have expired, and
        # waiting does not help.
        if not _is_out_of_date(error) or _connect(present, url):
            break
    return error


def rejection_reason(present: Path, new: Path, url: str, *, drops: bool) -> ApiError | None:
    """Return why the member rejects the new files; None if it accepts them.

    `drops` says that a CA is removed from the bundle. An unreachable member then counts as a
    rejection.
    """
    for _ in range(_ATTEMPTS):
        error = _connect_when_valid(present, new, url)
        if error is None:
            return None
        # Do not retry an unreachable member: the files are not the cause.
        if isinstance(error, (ConnectionRefused, ConnectTimeout)):
            break
        if _is_out_of_date(error):
            break
        time.sleep(_PAUSE)
    # Report no rejection if the current files fail too, or if the new ones work now because the
    # member was fixed in the meantime. In both cases the new files are not the cause.
    if not drops and (_connect(present, url) or not _connect(new, url)):
        return None
    return error
