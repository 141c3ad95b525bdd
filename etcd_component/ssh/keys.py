"""Private keys for the command provider, from files and from an agent."""

import base64
import binascii
import re
import socket
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from pathlib import Path

from etcd_component.advice.text import Text, either
from etcd_component.model.text import decode, pasted_file, trimmed
from etcd_component.ssh import paths, tools
from etcd_component.ssh.config import AGENT_VARIABLE, HostConfig
from etcd_component.ssh.errors import LoginError, collect_findings

DEFAULT_IDENTITIES = ("id_ed25519", "id_ecdsa", "id_rsa")
"""The files below `~/.ssh` that `ssh` tries by default."""

SET_KEY_FROM_FILE = either(
    "set it from the file: `pulumi config set --secret etcd:sshPrivateKey < KEY`",
    "pass the whole text of the key's file",
)


@dataclass(frozen=True, slots=True)
class Key:
    """A private key; without `text`, the keys of the agent."""

    text: str | None = field(default=None, repr=False)
    passphrase: str | None = field(default=None, repr=False)
    name: str = "the agent's keys"
    certificate: Path | None = None
    """The certificate for the key. The command provider supports only certificates of an agent."""


def default_keys(
    host_config: HostConfig, agent_socket: str | None, home: Path, passphrase: str | None
) -> list[Key]:
    """The keys that `ssh` would try for a host, in the same order.

    `agent_socket` is that of the command provider's agent, `passphrase` is for encrypted files.
    Raises LoginError if there is no key.
    """
    configured = host_config.identity_files
    files = configured or tuple(home / ".ssh" / name for name in DEFAULT_IDENTITIES)
    agent, findings = None, list[tuple[str, str]]()
    with collect_findings(findings):
        agent = _agent_of(host_config, agent_socket)
    agent_keys = _agent_keys(agent) if agent else frozenset()
    other_files = [file for file in files if not agent_keys or _fingerprint(file) not in agent_keys]
    keys = []
    for file in other_files:
        if paths.exists(file):
            with collect_findings(findings):
                keys.append(read_key(file, passphrase, host_config.certificate_files))
    agent_has_file = len(other_files) < len(files)
    if agent_keys and (agent_has_file or not host_config.identities_only):
        keys.insert(0 if agent_has_file or not configured else len(keys), Key())
    if keys:
        return keys
    if findings:
        raise LoginError(*findings[0], *findings[1:])
    names = ", ".join(file.name for file in files)
    raise LoginError(
        f"no private key found: no agent has one, and {files[0].parent} has none of {names}",
        Text(
            "set {etcd:sshPrivateKeyFile}, or the secret {etcd:sshPrivateKey}, or"
            " {ansible_ssh_private_key_file}, or start an agent and `ssh-add` a key"
        ),
    )


def _agent_of(host_config: HostConfig, agent_socket: str | None) -> str | None:
    """The agent for a host. Raises LoginError if the command provider uses another one."""
    configured = host_config.identity_agent
    if configured in {None, AGENT_VARIABLE, agent_socket}:
        return agent_socket
    if configured == "none" or not agent_answers(str(configured)):
        return None
    raise LoginError(
        f"the SSH configuration of {host_config.name} has the IdentityAgent {configured},"
        f" but the command provider uses only that of {AGENT_VARIABLE}",
        f"`export {AGENT_VARIABLE}={configured}`",
    )


def read_key(file: Path, passphrase: str | None, certificates: Iterable[Path] = ()) -> Key:
    """Read a private key file; `certificates` are those with another name than the default one.

    Raises LoginError, which never contains a part of the key.
    """
    try:
        text = decode(file.read_bytes())
    except FileNotFoundError:
        raise LoginError(f"private key file {file} not found", "correct the path") from None
    except UnicodeDecodeError:
        raise LoginError(f"{file} is not a private key", "use a key in OpenSSH format") from None
    except OSError as error:
        raise LoginError(
            f"the private key {file} cannot be read ({error.strerror})", "make it readable"
        ) from None
    key = parse_key(text, passphrase, str(file))
    default_file = file.with_name(f"{file.name}-cert.pub")
    certificate = next((path for path in (default_file, *certificates) if paths.exists(path)), None)
    return replace(key, certificate=certificate)


def parse_key(text: str, passphrase: str | None, name: str) -> Key:
    """Check a private key. `name` is for messages, which never contain a part of the key.

    Raises LoginError for what the command provider does not support.
    """
    # An editor or a YAML block may have indented the lines.
    text = "\n".join(map(trimmed, pasted_file(text).split("\n")))
    if re.match(r"(ssh|ecdsa|sk)-\S+ |-+ ?BEGIN (SSH2 )?PUBLIC KEY", text):
        raise LoginError(f"{name} is a public key", "use the private one, without `.pub`")
    if text.startswith("PuTTY-User-Key-File"):
        fix = "convert it: `puttygen KEY.ppk -O private-openssh -o KEY`"
        raise LoginError(f"{name} is a key in PuTTY's format", fix)
    if not text.isascii() or not re.search(r"-----BEGIN [A-Z ]*PRIVATE KEY-----", text):
        raise LoginError(f"{name} is not a private key", "use one in OpenSSH or PEM format")
    if len(text.strip().splitlines()) < 3:  # noqa: PLR2004 - heading, one line at least, end
        raise LoginError(f"{name} has lost its line breaks", SET_KEY_FROM_FILE)
    if not _is_encrypted(text):
        # The provider refuses an unencrypted key with a passphrase.
        passphrase = None
    elif not passphrase:
        fix = Text(
            "set the secret {etcd:sshPrivateKeyPassphrase}, or `ssh-add` the key to an agent"
        )
        raise LoginError(f"{name} is encrypted, and no passphrase is set", fix)
    return Key(text.strip() + "\n", passphrase, name)


def _is_encrypted(text: str) -> bool:
    """Whether a private key has a passphrase: PEM has ENCRYPTED, OpenSSH's format a cipher."""
    if "ENCRYPTED" in text:
        return True
    body = re.search(r"BEGIN OPENSSH PRIVATE KEY-----(.+?)-----END", text, re.DOTALL)
    try:
        raw = base64.b64decode("".join(body[1].split())) if body else b""
    except binascii.Error:
        return False
    magic = b"openssh-key-v1\0"
    return raw.startswith(magic) and not raw[len(magic) :].startswith(b"\0\0\0\x04none")


def agent_answers(path: str) -> bool:
    """Whether an agent listens on the socket."""
    with socket.socket(socket.AF_UNIX) as client:
        client.settimeout(1)
        try:
            client.connect(path)
        except OSError:
            return False
    return True


def _agent_keys(path: str) -> frozenset[str]:
    """The fingerprints of an agent's keys."""
    result = tools.run("ssh-add", "-l", SSH_AUTH_SOCK=path)
    return frozenset(_fingerprints(result.stdout) if result.returncode == 0 else ())


def _fingerprint(file: Path) -> str | None:
    public = file.with_name(f"{file.name}.pub")
    result = tools.run("ssh-keygen", "-l", "-f", str(public if paths.exists(public) else file))
    return next(_fingerprints(result.stdout), None)


def _fingerprints(output: str) -> Iterator[str]:
    """The fingerprints in lines such as `256 SHA256:… comment (ED25519)`."""
    return (fields[1] for fields in map(str.split, output.splitlines()) if len(fields) > 1)
