"""Private keys for the SSH client of Pulumi's `command` provider, from files or an SSH agent."""

import re
import shlex
from collections.abc import Container, Iterable
from dataclasses import dataclass, field, replace
from pathlib import Path

from etcd_component.advice.text import Text, either
from etcd_component.ssh import client
from etcd_component.ssh.credentials import identities, key_format
from etcd_component.ssh.errors import USE_OPENSSH, LoginError, collect_findings
from etcd_component.ssh.settings.config import AGENT_VARIABLE, HostConfig
from etcd_component.ssh.workstation import loaded_files, paths
from etcd_component.text.input_text import UndecodableError, decode, repair_pasted_file, trim

_HARDWARE_IDENTITIES = ("id_ed25519_sk", "id_ecdsa_sk")

_MAX_AUTH_TRIES = 6
"""The number of keys that sshd lets a client try, by default.

The command provider offers an SSH agent's keys in the agent's order, so a key beyond this position
in the agent is never tried.
"""

SET_KEY_FROM_FILE = either(
    Text("set it from the file: {pulumi:config set --secret etcd:sshPrivateKey < KEY}"),
    "pass the whole text of the key's file",
)


@dataclass(frozen=True, slots=True)
class Key:
    """A private key; without `text`, the keys of the agent."""

    text: str | None = field(default=None, repr=False)
    passphrase: str | None = field(default=None, repr=False)
    name: str = "the agent's keys"
    certificate: Path | None = None
    """The key's certificate file. The command provider can use a certificate only from an agent."""
    if_refused: str = ""
    """The fix to advise if a machine refuses the key.

    It is set only if the key may not work for a known reason, which a trial login then checks.
    """
    is_unnamed: bool = False
    """Whether the key must stay out of the state; see `model.unnamed_keys`."""


def named_keys(
    source: Path | str, host_config: HostConfig, agent_socket: str | None, passphrase: str | None
) -> list[Key]:
    """Return the keys to try for a key that is given as a file or a text. Raises LoginError.

    As in `ssh`, an encrypted key can be used through an SSH agent that holds it. If no passphrase
    unlocks the key, only the agent is returned, because the command provider fails on a key that it
    cannot decrypt.
    """
    if isinstance(source, Path):
        file, key = source, read_key(source, passphrase, host_config.certificate_files)
    else:
        file, key = None, parse_key(source, passphrase, "the private key")
    text = key.text or ""
    is_encrypted = key_format.is_encrypted(text)
    if not (is_encrypted or key.certificate):
        if key_format.is_on_hardware(text):
            raise _hardware_error(key.name)
        return [key]
    in_agent = _find_in_agent(text, file, agent_socket)
    # The stack has only one passphrase, which may belong to another key. So if the SSH agent may
    # hold this key, test the passphrase, and use the agent if the passphrase is wrong.
    if not is_encrypted or (passphrase and (not in_agent or client.unlocks(passphrase, text))):
        return [key, in_agent] if key.certificate and in_agent else [key]
    if in_agent:
        return [in_agent]
    _select_agent(host_config, agent_socket)
    raise LoginError(
        f"{key.name} is encrypted, and no passphrase is set", _unlock_advice(file, agent_socket)
    )


def restrict_unnamed(
    found: Iterable[Key], storable: Container[str], agent_socket: str | None
) -> list[Key]:
    """Return the keys to try in place of key files that no setting names.

    `storable` has the `key_format.identify` of each key that the state may hold anyway. Any other
    key is replaced by the agent if that holds it, and otherwise is marked and tried last.
    """
    keys: dict[str | None, Key] = {}
    for key in found:
        usable = key
        if key.text and key_format.identify(key.text) not in storable:
            in_agent = _find_in_agent(key.text, Path(key.name), agent_socket)
            usable = in_agent or replace(key, is_unnamed=True)
        if usable.text not in keys or usable.if_refused:
            keys[usable.text] = usable
    return sorted(keys.values(), key=lambda key: key.is_unnamed)


def _find_in_agent(text: str, file: Path | None, agent_socket: str | None) -> Key | None:
    """Return a `Key` for the agent; None if the agent is known to lack this private key."""
    held = identities.agent_keys(agent_socket) if agent_socket else ()
    if not held:
        return None
    wanted = key_format.fingerprint_of_private(text) or (
        identities.fingerprint(file) if file else None
    )
    if wanted and wanted not in held:
        return None
    if wanted in held[:_MAX_AUTH_TRIES]:
        return Key()
    # The agent holds the key, but sshd's limit of tries ends before its position. Advise OpenSSH,
    # which can offer that key first.
    if wanted:
        return Key(name=f"the agent's first {_MAX_AUTH_TRIES} keys", if_refused=USE_OPENSSH)
    fix = _unlock_advice(file, agent_socket)
    if len(held) >= _MAX_AUTH_TRIES:
        fix = "sshd tries only the agent's first keys, so empty it with `ssh-add -D`; then " + fix
    return Key(if_refused=fix)


def _unlock_advice(file: Path | None, agent_socket: str | None) -> str:
    return Text(
        "{start}run `ssh-add {file}`, or set the secret {etcd:sshPrivateKeyPassphrase}",
        start="" if agent_socket else 'start an agent with `eval "$(ssh-agent)"` and ',
        file=shlex.quote(str(file)) if file else "KEY_FILE",
    )


def default_keys(
    host_config: HostConfig, agent_socket: str | None, home: Path, passphrase: str | None
) -> list[Key]:
    """Return the keys that `ssh` would try for a host, in the same order.

    `agent_socket` is the socket of the command provider's agent. `passphrase` is for encrypted
    files. Raises LoginError if there is no key.
    """
    configured = host_config.identity_files
    files = identities.files(host_config, home)
    agent, findings = None, list[tuple[str, str]]()
    with collect_findings(findings):
        agent = _select_agent(host_config, agent_socket)
    agent_keys = identities.agent_keys(agent) if agent else ()
    fingerprints = {file: identities.fingerprint(file) for file in files if agent_keys}
    agent_has_file = any(each in agent_keys for each in fingerprints.values())
    tried = agent_keys[:_MAX_AUTH_TRIES]
    other_files = [file for file in files if fingerprints.get(file) not in tried]
    uses_agent = agent_keys and (agent_has_file or not host_config.identities_only)
    keys = []
    for file in filter(paths.exists, other_files):
        with collect_findings(findings):
            keys += named_keys(file, host_config, None if uses_agent else agent, passphrase)
    if uses_agent:
        keys.insert(0 if agent_has_file or not configured else len(keys), Key())
    if keys:
        return keys
    if findings and host_config.identity_agent == "none":
        findings.append(
            (
                host_config.title + " has `IdentityAgent none`",
                "to use an agent, delete that line",
            )
        )
    if findings:
        raise LoginError(*findings[0], *findings[1:])
    on_hardware = () if configured else (home / ".ssh" / name for name in _HARDWARE_IDENTITIES)
    if hardware := host_config.pkcs11_provider or next(filter(paths.exists, on_hardware), None):
        raise _hardware_error(str(hardware))
    names = ", ".join(file.name for file in files)
    raise LoginError(
        f"no private key found: no agent has one, and {files[0].parent} has none of {names}",
        Text(
            "set {etcd:sshPrivateKeyFile}, or the secret {etcd:sshPrivateKey}, or"
            " {ansible_ssh_private_key_file}, or start an agent and `ssh-add` a key"
        ),
    )


def _select_agent(host_config: HostConfig, agent_socket: str | None) -> str | None:
    """Return the socket of a host's agent, if it has one.

    Raises LoginError if the host's IdentityAgent runs, but is not the command provider's agent.
    """
    configured = host_config.identity_agent
    if configured in {None, AGENT_VARIABLE, agent_socket}:
        return agent_socket
    if configured == "none" or not identities.agent_answers(str(configured)):
        return None
    raise LoginError(
        host_config.title + f" has the IdentityAgent {configured},"
        f" but the built-in SSH client uses only that of {AGENT_VARIABLE}",
        USE_OPENSSH,
    )


def _hardware_error(name: str) -> LoginError:
    problem = f"{name} is for a hardware key, which the built-in SSH client cannot use"
    return LoginError(problem, USE_OPENSSH)


def read_key(file: Path, passphrase: str | None, certificates: Iterable[Path] = ()) -> Key:
    """Read a private key file, and find its certificate.

    `certificates` are files to try after the default `KEY-cert.pub`. Raises LoginError, which never
    contains a part of the key.
    """
    loaded_files.note(file)
    try:
        text = decode(file.read_bytes())
    except FileNotFoundError:
        raise LoginError(f"private key file {file} not found", "correct the path") from None
    except UndecodableError:
        fix = "use a key in OpenSSH format, saved as UTF-8"
        raise LoginError(f"{file} is not a private key", fix) from None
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
    # An editor or a YAML block may have indented the lines, so trim each line.
    text = "\n".join(map(trim, repair_pasted_file(text).split("\n")))
    if re.match(r"(ssh|ecdsa|sk)-\S+ |-+ ?BEGIN (SSH2 )?PUBLIC KEY", text):
        raise LoginError(f"{name} is a public key", "use the private one, without `.pub`")
    if text.startswith("PuTTY-User-Key-File"):
        fix = "convert it: `puttygen KEY.ppk -O private-openssh -o KEY`"
        raise LoginError(f"{name} is a key in PuTTY's format", fix)
    if not text.isascii() or not re.search(r"-----BEGIN [A-Z ]*PRIVATE KEY-----", text):
        raise LoginError(f"{name} is not a private key", "use one in OpenSSH or PEM format")
    if len(text.strip().splitlines()) < 3:  # noqa: PLR2004 - heading, one line at least, end
        raise LoginError(f"{name} has lost its line breaks", SET_KEY_FROM_FILE)
    if not key_format.is_encrypted(text):
        # Drop the passphrase, because the command provider refuses an unencrypted key that comes
        # with one.
        passphrase = None
    return Key(text.strip() + "\n", passphrase, name)
