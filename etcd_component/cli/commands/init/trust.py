"""Shows the fingerprints of unknown host keys, and records those that the user trusts."""

import shlex
from collections.abc import Collection, Sequence
from dataclasses import replace
from pathlib import Path

from etcd_component.advice.text import Text
from etcd_component.cli import terminal
from etcd_component.cli.prompts import dialog
from etcd_component.model.errors import ReportedError
from etcd_component.ssh import DEFAULT_PORT, DEFAULT_USER, Login, LoginError
from etcd_component.ssh.connections import probe
from etcd_component.ssh.credentials import key_format
from etcd_component.ssh.diagnosis import failures
from etcd_component.ssh.errors import InspectionError
from etcd_component.ssh.settings.login_settings import Hop, LoginSettings
from etcd_component.ssh.trust import host_keys


def establish(
    settings: LoginSettings,
    logins: Sequence[Login],
    trusted: Collection[str],
    servers: Sequence[Login] = (),
) -> None:
    """Add the trusted host keys of all machines and bastions to known_hosts.

    If `trusted` has fingerprints, the user is not asked. Raises ReportedError with all machines
    whose key could not be read or trusted; the other keys stay recorded. `servers` are the machines
    that run etcd's clients, such as database servers. A problem with one of them only causes a
    warning.
    """
    if not settings.check_host_keys or settings.trust_on_first_use:
        return
    left = _record_trusted_keys(settings, logins, trusted)
    for line in _record_trusted_keys(settings, servers, trusted):
        if line not in left:
            terminal.say(f"warning: a client's server is not ready: {line}")
    if left:
        raise ReportedError("\n  ".join(["not all machines are ready:", *left]))


def _record_trusted_keys(
    settings: LoginSettings, logins: Sequence[Login], trusted: Collection[str]
) -> list[str]:
    """Record the trusted keys, and return a line for each machine with a problem."""
    problems: dict[str, str] = {}
    for login in logins:
        try:
            # Omit the built-in transport's default port and user, so that ~/.ssh/config can
            # override them.
            port = None if login.port == DEFAULT_PORT and not settings.port else login.port
            user = None if login.user == DEFAULT_USER else login.user
            if login.uses_openssh:
                port, user = login.port or None, login.user or None
            for hop in settings.hops(login.host, port, user):
                place = host_keys.name_of(hop.config)
                if place not in problems:
                    problems[place] = _record_if_trusted(hop, trusted, login)
                if problems[place]:
                    break
        except LoginError as error:
            problems[login.host] = "; ".join(error.findings[0])
    return [f"{host}: {problem}" for host, problem in problems.items() if problem]


def _record_if_trusted(hop: Hop, trusted: Collection[str], login: Login) -> str:
    """Record the key of one machine if it is new and trusted; return the problem, if any."""
    try:
        offered = probe.offered_key(hop.login)
    except InspectionError as error:
        if failures.kind_of(str(error)):
            return str(error)
        return Text(
            "{error}; check that the machine runs, its address, and its sshd and firewall",
            error=error,
        )
    name, fingerprint = host_keys.name_of(hop.config), key_format.fingerprint(offered)
    lines = [key for file in hop.known_hosts for key in host_keys.known_keys(hop.config, file)]
    if any(key.marker == "@revoked" and key.text == offered for key in lines):
        return f"its host key {fingerprint} is revoked; give the machine a new one"
    key_types = *host_keys.HOST_KEY_TYPES, *([host_keys.RSA] if login.uses_openssh else [])
    known = [key for key in lines if not key.marker and key.key_type in key_types]
    rivals = [key for key in known if key.key_type == offered.split()[0]]
    if rivals and all(key.text != offered for key in rivals):
        place = replace(login, host=hop.login.host, port=hop.login.port)
        forget = shlex.join(["ssh-keygen", "-R", name, "-f", str(rivals[0].file)])
        return failures.detect_other_machine(place, fingerprint) or (
            f"its host key has changed to {fingerprint}, so another machine may be answering. If"
            f" you have reinstalled it, run `{forget}`"
        )
    # The user already trusts this key, a key of another type, or a CA for this host. Record
    # nothing: the login of the preflight checks verifies the host later.
    if known or (hop.trust and hop.trust.knows(hop.login)):
        return ""
    if trusted or not dialog.has_person():
        if fingerprint not in trusted:
            return f"its host key is unknown; if it is the machine's, add --host-key {fingerprint}"
    elif not _is_confirmed(name, offered):
        return "you did not trust its host key; check the address, and who answers there"
    _append(hop.known_hosts[0], f"{name} {offered}\n")
    terminal.show(f"Added {name} to {hop.known_hosts[0]}.")
    return ""


def _is_confirmed(name: str, key: str) -> bool:
    kind = key.removeprefix("ssh-").split()[0].partition("-")[0]
    dialog.explain(f"{name} has the host key", key_format.fingerprint(key))
    terminal.show(f"Compare it on its console: ssh-keygen -lf /etc/ssh/ssh_host_{kind}_key.pub")
    return dialog.agrees("Trust this key?", "--host-key FINGERPRINT")


def _append(file: Path, line: str) -> None:
    file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    if not file.exists():
        file.touch(mode=0o600)
    lacks_newline = file.read_bytes()[-1:] not in (b"", b"\n")
    with file.open("a", encoding="utf-8") as stream:
        stream.write(f"\n{line}" if lacks_newline else line)
