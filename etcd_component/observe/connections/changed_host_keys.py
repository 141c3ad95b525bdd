"""Fetching the SSH host keys of machines and bastions whose fingerprints the user trusts."""

from collections.abc import Collection, Iterable
from dataclasses import replace

from etcd_component.debug_log.errors import log_ignored
from etcd_component.observe.connections import logins
from etcd_component.shared.io.parallel import for_each
from etcd_component.ssh import Login
from etcd_component.ssh.connections import probe
from etcd_component.ssh.credentials.key_format import fingerprint
from etcd_component.ssh.diagnosis.failures import Kind, kind_of
from etcd_component.ssh.errors import InspectionError


def trusted_keys(known: Iterable[Login], trusted: Collection[str]) -> dict[tuple[str, int], str]:
    """Return the current host keys whose fingerprints are in `trusted`, by host and port."""
    machines = [*dict.fromkeys(known)]
    keys = _find_trusted_keys([*{each.bastion for each in machines if each.bastion}], trusted)

    def through_trusted_bastion(login: Login) -> Login:
        if login.bastion and (key := keys.get((login.bastion.host, login.bastion.port))):
            return replace(login, bastion=replace(login.bastion, host_key=key))
        return login

    return keys | _find_trusted_keys([*map(through_trusted_bastion, machines)], trusted)


def _find_trusted_keys(hops: list[Login], trusted: Collection[str]) -> dict[tuple[str, int], str]:
    keys = zip(hops, for_each(_current_key, hops), strict=True)
    return {(hop.host, hop.port): key for hop, key in keys if key and fingerprint(key) in trusted}


def _current_key(hop: Login) -> str | None:
    """Return the host's current key, or None if it is unknown.

    A login with the known key is tried first, and the host is scanned only if its key has changed,
    because sshd counts a key scan as a failed login.
    """
    if not hop.host_key or kind_of(logins.problem(replace(hop, sudo=False))) is not Kind.HOST_KEY:
        return hop.host_key
    try:
        return probe.offered_key(hop, hop.host_key.split()[0])
    except InspectionError:
        log_ignored()
        return None
