"""Host keys from OpenSSH's known_hosts.

They are looked up with `ssh-keygen`, which understands hashed names, patterns and revoked keys.
"""

import shlex
import tempfile
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from etcd_component.advice.remedy import mention
from etcd_component.advice.text import Text, either
from etcd_component.debug_log.errors import log_ignored
from etcd_component.model.login import AUTHORITY, Login, host_and_port
from etcd_component.ssh import dial
from etcd_component.ssh.diagnosis.equal_failures import quoted
from etcd_component.ssh.errors import USE_OPENSSH, LoginError
from etcd_component.ssh.settings.config import DEFAULT_PORT, DEFAULT_USER, HostConfig
from etcd_component.ssh.workstation import loaded_files, paths, tools
from etcd_component.text.input_text import unix_lines

HOST_KEY_TYPES = (
    "ssh-ed25519",
    "ecdsa-sha2-nistp256",
    "ecdsa-sha2-nistp384",
    "ecdsa-sha2-nistp521",
)
"""The host key types that OpenSSH and Pulumi's built-in SSH client support, best first.

The built-in client lacks RSA: it uses the key's type as the signature algorithm, which for RSA
means SHA-1, and sshd refuses that.
"""
RSA = "ssh-rsa"


@dataclass(frozen=True, slots=True)
class KnownKey:
    """A line of known_hosts for a host."""

    marker: str | None
    key_type: str
    text: str
    """Type and key, as `ssh-ed25519 AAAA…`."""
    file: Path


def select(
    host_config: HostConfig,
    known: Sequence[KnownKey],
    file: Path,
    bastion: HostConfig | None,
    init_command: str = "",
) -> str:
    """Return the known host key of the preferred type, as `ssh-ed25519 AAAA…`.

    Raises LoginError if the built-in transport supports none of them.
    """
    if usable := usable_keys(known):
        return min(usable.values(), key=lambda key: HOST_KEY_TYPES.index(key.key_type)).text
    revoked = {key.text for key in known if key.marker == "@revoked"}
    for key in (each for each in known if each.text not in revoked):
        if key.marker == AUTHORITY.strip() or key.key_type == RSA:
            what = "a certificate authority" if key.marker else "an RSA host key"
            problem = f"{key.file} has only {what} for " + _place(host_config)
            raise LoginError(problem + ", which the built-in SSH client cannot use", USE_OPENSSH)
    if host_config.other_trust and not known:
        raise LoginError(
            _why_unusable(known, host_config, file)
            + f", and the built-in SSH client does not use {host_config.other_trust}",
            USE_OPENSSH,
        )
    raise unknown_key_error(
        host_config, known, file, _scan_fix(host_config, file, bastion), init_command
    )


def unknown_key_error(
    host_config: HostConfig, known: Sequence[KnownKey], file: Path, by_hand: str, init_command: str
) -> LoginError:
    """Return the error for a host that has no usable line among `known`.

    The error advises adding a key to `file`: with `init_command` if there is one, and otherwise as
    `by_hand` says.
    """
    problem = _why_unusable(known, host_config, known[0].file if known else file)
    fix = _init_fix(init_command) if init_command else by_hand
    return LoginError(
        problem, fix if known else Text("{fix}, or set {etcd:sshTrustOnFirstUse}", fix=fix)
    )


def refusals(given: str) -> Iterator[tuple[str, str]]:
    """Yield the problem and fix if the built-in transport cannot use a program's `host_key`."""
    if given.startswith((AUTHORITY, RSA)):
        what = "a certificate authority" if given.startswith(AUTHORITY) else "an RSA key"
        yield f"the given host key is {what}, which the built-in SSH client cannot use", USE_OPENSSH


def choose_expected(login: Login, known: Sequence[KnownKey]) -> str:
    """Return the one host key to expect, because the command provider accepts only one.

    As in `ssh`, choose the preferred type among those that are known and that the host has. If
    several keys of that type are known, choose the key that the host offers. The host is contacted
    only if there is a choice.
    """
    usable = usable_keys(known)
    key_types = {key.key_type for key in usable.values()}
    if len(key_types) > 1:
        key_types = key_types & dial.host_key_types(login) or key_types
    preferred = min(key_types, key=HOST_KEY_TYPES.index)
    texts = [text for text, key in usable.items() if key.key_type == preferred]
    if len(texts) > 1:
        offered = dial.host_keys(login, preferred)
        texts = [text for text in texts if text in offered] or texts
    return texts[0]


def usable_keys(known: Sequence[KnownKey]) -> dict[str, KnownKey]:
    """Return the keys that are supported and not revoked, by their texts."""
    revoked = {key.text for key in known if key.marker == "@revoked"}
    supported = [key for key in known if key.marker is None and key.key_type in HOST_KEY_TYPES]
    return {key.text: key for key in supported if key.text not in revoked}


def name_of(host_config: HostConfig) -> str:
    """Return the name of a host in known_hosts."""
    host, port = host_config.host, host_config.port
    return host_config.host_key_alias or (host if port == DEFAULT_PORT else f"[{host}]:{port}")


def known_keys(host_config: HostConfig, file: Path) -> list[KnownKey]:
    """Return a host's lines in a known_hosts file; none if the file is missing."""
    loaded_files.note(file)
    if not paths.exists(file):
        return []
    known = []
    for line in _find(name_of(host_config), file).splitlines():
        fields = line.split()
        if not fields or fields[0].startswith("#"):
            continue
        marker = fields.pop(0) if fields[0].startswith("@") else None
        if len(fields) >= 3:  # noqa: PLR2004 - names, type, key
            known.append(KnownKey(marker, fields[1], f"{fields[1]} {fields[2]}", file))
    return known


def replace_keys(name: str, file: Path, key: str) -> None:
    """Make `key` the host's only key in a known_hosts file. Raises LoginError.

    `ssh-keygen` keeps the previous file with the suffix `.old`.
    """
    # Resolve a symbolic link first, because `ssh-keygen` would replace the link by a file.
    file = file.resolve()
    lines = _find(name, file).splitlines()
    if any(line.startswith("@revoked") and key in line for line in lines):
        raise LoginError(f"{file} has revoked the new host key of {name}", "give it another one")
    removed = tools.run(
        "ssh-keygen", "-R", name, "-f", str(file), purpose=f"remove {name} from {file}"
    )
    if removed.returncode:
        raise LoginError(
            f"{file} cannot be changed ({' '.join(removed.stderr.split())})",
            f"replace its entries for {name} by `{name} {key}`, and repeat this",
        )
    with file.open("a", encoding="utf-8") as stream:
        stream.write(f"{name} {key}\n")


def _find(name: str, file: Path) -> str:
    """Return the output of `ssh-keygen -F` for a name.

    `ssh-keygen` cannot read byte order marks or UTF-16, so it gets an ASCII copy of such a file.
    The file has no single encoding to decode: `ssh` appends ASCII to it, and PowerShell UTF-16.
    """
    try:
        content = file.read_bytes()
    except OSError:
        log_ignored()
        content = b""
    purpose = f"look up {name} in {file}"
    if content.isascii() and b"\0" not in content:
        return tools.run("ssh-keygen", "-F", name, "-f", str(file), purpose=purpose).stdout
    with tempfile.NamedTemporaryFile("w", encoding="ascii") as copy:
        print(
            unix_lines(content.replace(b"\0", b"").decode("ascii", "ignore")), file=copy, flush=True
        )
        return tools.run("ssh-keygen", "-F", name, "-f", copy.name, purpose=purpose).stdout


def _init_fix(command: str) -> str:
    return Text(
        "run {init} in the project, which shows the fingerprint and asks (without a terminal,"
        " add --host-key FINGERPRINT)",
        init=mention(command),
    )


def _scan_fix(host_config: HostConfig, file: Path, bastion: HostConfig | None) -> str:
    # Ask for ECDSA too, because a machine in FIPS mode has no Ed25519 key.
    command = f"ssh-keyscan -t ed25519,ecdsa -p {host_config.port} {host_config.host}"
    if host_config.host_key_alias:
        command += " | sed " + shlex.quote(f"s/^[^ ]*/{host_config.host_key_alias}/")
    if bastion:
        user = bastion.user or DEFAULT_USER
        command = f"ssh -p {bastion.port} {shlex.quote(f'{user}@{bastion.host}')} {command}"
    return either("", "set `host_key` (for a bastion `ssh.bastion_host_key`), or ") + Text(
        "run `{command} >> {file}` and compare the fingerprint with the output"
        " of `ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub` (or `_ecdsa_`) on the machine",
        command=quoted(command, host_config.host),
        file=shlex.quote(str(file)),
    )


def _place(host_config: HostConfig) -> str:
    return host_and_port(host_config.host_key_alias or host_config.host, host_config.port)


def _why_unusable(known: Sequence[KnownKey], host_config: HostConfig, file: Path) -> str:
    host = _place(host_config)
    if any(key.marker == "@revoked" for key in known):
        return f"{file} has only revoked host keys of " + host
    if known:
        key_types = ", ".join(sorted({key.key_type for key in known}))
        return (
            f"{file} has only host keys of type {key_types} for "
            + host
            + ", which is not supported"
        )
    return "the host key of " + host + f" is not in {file}"
