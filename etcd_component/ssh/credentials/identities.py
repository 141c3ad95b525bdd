"""The key files that `ssh` tries, and which of those keys an SSH agent holds."""

import os
import socket
from collections.abc import Iterator
from pathlib import Path

from etcd_component.debug_log.errors import ignoring, log_ignored
from etcd_component.model.login import Login
from etcd_component.ssh.credentials import key_format
from etcd_component.ssh.errors import LoginError
from etcd_component.ssh.settings import config
from etcd_component.ssh.settings.config import AGENT_VARIABLE, HostConfig
from etcd_component.ssh.workstation import paths, tools

DEFAULT_IDENTITIES = ("id_ed25519", "id_ecdsa", "id_rsa")
"""The files below `~/.ssh` that `ssh` tries by default."""


def files(host_config: HostConfig, home: Path) -> tuple[Path, ...]:
    """Return a host's configured key files, or else the default ones. They need not exist."""
    folder = config.home_with(home, *DEFAULT_IDENTITIES) / ".ssh"
    return host_config.identity_files or tuple(folder / name for name in DEFAULT_IDENTITIES)


def stack_key_file(login: Login) -> Path:
    """Return the path of the stack's key file, as our wrapper script for `ssh` resolves it.

    If the stack names no key file, the path is a directory.
    """
    return paths.program_directory() / os.path.expanduser(login.key_file)  # noqa: PTH111 - never raises


def running_agent(host_config: HostConfig) -> str:
    """Return the socket of the agent that `ssh` uses for a host; empty if none answers."""
    path = host_config.identity_agent or AGENT_VARIABLE
    path = os.environ.get(path, "") if path == AGENT_VARIABLE else path
    return path if path and agent_answers(path) else ""


def find_locked_key(login: Login, host_config: HostConfig) -> Path | None:
    """Return the first encrypted key file that the login cannot offer, if there is one.

    A key that the agent holds does not count.
    """
    candidates = stack_key_file(login), *files(host_config, Path.home())
    texts = {file: _read(file) for file in filter(paths.is_file, candidates)}
    # Pulumi's built-in SSH client uses only the key that the login holds. So blame an encrypted
    # file only if the login holds one of these files' keys, and has no passphrase for it.
    if not login.uses_openssh and (
        login.private_key_passphrase or login.private_key not in texts.values()
    ):
        return None
    agent = running_agent(host_config)
    encrypted = (file for file, text in texts.items() if key_format.is_encrypted(text))
    with ignoring(LoginError):
        held = agent_keys(agent) if agent else ()
        return next((file for file in encrypted if fingerprint(file) not in held), None)
    return None


def _read(file: Path) -> str:
    with ignoring(OSError):
        return file.read_text("ascii", "replace")
    return ""


def agent_answers(path: str) -> bool:
    """Return whether an agent listens on the socket."""
    with socket.socket(socket.AF_UNIX) as agent:
        agent.settimeout(1)
        try:
            agent.connect(path)
        except OSError:
            log_ignored()
            return False
    return True


def agent_keys(path: str) -> tuple[str, ...]:
    """Return the fingerprints of an agent's keys, in the agent's order."""
    result = tools.run("ssh-add", "-l", purpose="keys of the agent", SSH_AUTH_SOCK=path)
    return tuple(_fingerprints(result.stdout) if result.returncode == 0 else ())


def fingerprint(file: Path) -> str | None:
    """Return a key file's fingerprint; None if it cannot be read without the passphrase."""
    public = file.with_name(f"{file.name}.pub")
    source = str(public if paths.exists(public) else file)
    result = tools.run("ssh-keygen", "-l", "-f", source, purpose=f"fingerprint of {file}")
    return next(_fingerprints(result.stdout), None)


def _fingerprints(output: str) -> Iterator[str]:
    """Yield the fingerprints in lines such as `256 SHA256:… comment (ED25519)`."""
    return (fields[1] for fields in map(str.split, output.splitlines()) if len(fields) > 1)
