"""The configuration of a host in `~/.ssh/config` and `/etc/ssh/ssh_config`.

OpenSSH itself resolves it: `ssh -G` prints the configuration of a host without connecting.
"""

import getpass
import os
import pwd
import re
import shutil
import socket
import subprocess
import tempfile
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

from etcd_component.advice.text import Text
from etcd_component.debug_log.errors import log_ignored
from etcd_component.model.login import Login
from etcd_component.ssh.diagnosis.equal_failures import quoted
from etcd_component.ssh.errors import LoginError
from etcd_component.ssh.workstation import loaded_files, tools
from etcd_component.ssh.workstation.paths import exists, is_file

DEFAULT_PORT = 22
DEFAULT_USER = "root"
AGENT_VARIABLE = "SSH_AUTH_SOCK"
SYSTEM_FILE = Path("/etc/ssh/ssh_config")
GLOBAL_KNOWN_HOSTS = (Path("/etc/ssh/ssh_known_hosts"), Path("/etc/ssh/ssh_known_hosts2"))

_UNSET = "unset"
"""The default that we give some keywords, to detect that they are not configured.

`ssh -G` prints its own defaults like configured values.
"""

_RELEVANT = frozenset(
    {
        "canonicalizehostname",
        "certificatefile",
        "globalknownhostsfile",
        "hostkeyalias",
        "hostname",
        "identitiesonly",
        "identityagent",
        "identityfile",
        "knownhostscommand",
        "pkcs11provider",
        "port",
        "proxycommand",
        "proxyjump",
        "user",
        "userknownhostsfile",
        "verifyhostkeydns",
    }
)
"""The keywords of ssh_config(5) that can affect a `HostConfig`."""

_MAX_INCLUDE_DEPTH = 16
"""The deepest nesting of `Include` that `ssh` accepts."""

_OTHER_TRUST = ("KnownHostsCommand", "VerifyHostKeyDNS")
_NO_FILE = (_UNSET, "none")
_DEFAULTS = f"  User {_UNSET}\n  IdentityFile {_UNSET}\n  UserKnownHostsFile {_UNSET}\n"
_IF_READ_AGAIN = "Match canonical all\n"
"""The start of a block that applies only if `ssh` reads its configuration a second time.

`Match final` would do that too, but would itself make `ssh` read the configuration again.
"""
_MARK = "ETCD_READ_AGAIN"
_JUMP_TOKENS = "%hnpr"
_JUMP = re.compile(r"(?:(?P<user>.+)@)?(?P<host>\[[^]]+\]|[^:]+)(?::(?P<port>\d+))?")


@dataclass(frozen=True, slots=True)
class Bastion:
    """The bastion of a stack, or a hop of a ProxyJump.

    A field that is None takes its value from the bastion's own SSH configuration.
    """

    user: str | None
    host: str
    port: int | None
    private_key_file: Path | None = None


@dataclass(frozen=True, slots=True)
class HostConfig:
    """The SSH configuration of a host.

    None and empty tuples mean that a value is not configured.
    """

    name: str
    """The name that the configuration was looked up for."""
    host: str
    """The `HostName`."""
    port: int
    user: str | None
    identity_files: tuple[Path, ...] = ()
    identities_only: bool = False
    identity_agent: str | None = None
    """`none`, SSH_AUTH_SOCK, or the path of a socket."""
    certificate_files: tuple[Path, ...] = ()
    known_hosts: tuple[Path, ...] = ()
    global_known_hosts: tuple[Path, ...] = GLOBAL_KNOWN_HOSTS
    host_key_alias: str | None = None
    jumps: tuple[Bastion, ...] = ()
    """The hosts of the `ProxyJump`, in the order in which `ssh` connects to them."""
    proxy_command: str | None = None
    other_trust: str = ""
    """The keyword by which `ssh` finds host keys outside known_hosts, if one is set."""
    pkcs11_provider: str | None = None
    discards_host_keys: bool = False
    """Whether `ssh` stores no new host key, as with `UserKnownHostsFile /dev/null`."""

    @property
    def title(self) -> str:
        """The name of this configuration in a message."""
        return Text("the SSH configuration of {name}", name=self.name)


def passwd_home() -> Path | None:
    """Return the home directory in /etc/passwd, which `ssh` uses instead of HOME.

    The two may differ, as in a container job.
    """
    try:
        return Path(pwd.getpwuid(os.getuid()).pw_dir)
    except KeyError:
        log_ignored()
        return None


def home_with(home: Path, *names: str) -> Path:
    """Return `home`, unless only `passwd_home` has one of these files in its `.ssh`."""
    homes = filter(None, (home, passwd_home()))
    return next((each for each in homes for name in names if is_file(each / ".ssh" / name)), home)


def default_known_hosts(home: Path) -> list[Path]:
    """Return the known_hosts in `home`, and the one in `passwd_home` if that differs."""
    homes = dict.fromkeys((home, passwd_home() or home))
    return [each / ".ssh" / "known_hosts" for each in homes]


def read_host_config(host: str, *, port: int | None, user: str | None, home: Path) -> HostConfig:
    """Return the configuration of a host; `port` and `user` override it.

    A name with capitals is looked up in lower case, unless a `Host` pattern matches it as written.
    The result has only defaults if `ssh` is missing or nothing is configured. Raises LoginError if
    `ssh` rejects the configuration.
    """
    home = home_with(home, "config")
    loaded_files.note(own := home / ".ssh" / "config")
    files = tuple(file for file in (own, SYSTEM_FILE) if is_file(file))
    if not any(_is_relevant(file, file.parent) for file in files) or shutil.which("ssh") is None:
        return HostConfig(host.lower(), host.lower(), port or DEFAULT_PORT, user)
    if host != host.lower() and not _has_own_block(files, host):
        host = host.lower()
    settings = _run_ssh_g(files, host, port, user)
    tokens = _tokens(home, settings, host)

    def paths(key: str, *, is_list: bool = False) -> tuple[Path, ...]:
        lines = settings.get(key, [])
        texts = [text for line in lines for text in _split_paths(line)] if is_list else lines
        return tuple(_expand_path(text, home, tokens) for text in texts if text not in _NO_FILE)

    def first(key: str) -> str | None:
        return next((value for value in settings.get(key, ()) if value != "none"), None)

    configured_user, agents = first("user"), settings.get("identityagent")
    return HostConfig(
        name=host,
        host=first("hostname") or host,
        port=int(first("port") or DEFAULT_PORT),
        user=None if configured_user == _UNSET else configured_user,
        identity_files=paths("identityfile"),
        identities_only=first("identitiesonly") == "yes",
        identity_agent=_expand_agent(agents[0], home, tokens) if agents else None,
        certificate_files=paths("certificatefile"),
        known_hosts=paths("userknownhostsfile", is_list=True),
        global_known_hosts=paths("globalknownhostsfile", is_list=True),
        host_key_alias=first("hostkeyalias"),
        jumps=tuple(
            _parse_jump(_expand_tokens(jump, {token: tokens[token] for token in _JUMP_TOKENS}))
            for jump in (first("proxyjump") or "").split(",")
            if jump
        ),
        proxy_command=first("proxycommand"),
        other_trust=next(
            (key for key in _OTHER_TRUST if first(key.lower()) not in {None, "false", "ask"}), ""
        ),
        pkcs11_provider=first("pkcs11provider"),
        discards_host_keys=(first("userknownhostsfile") or os.devnull).startswith(os.devnull),
    )


def own_config(login: Login) -> HostConfig:
    """Return the local user's SSH configuration for a login of OpenSSH's transport.

    Raises LoginError.
    """
    port, user = login.port or None, login.user or None
    return read_host_config(login.host, port=port, user=user, home=Path.home())


def _is_relevant(file: Path, directory: Path, depth: int = 0) -> bool:
    """Return whether a file, or a file that it includes, may have a relevant keyword.

    Relative includes start from `directory`. The files of most systems have no such keyword, which
    saves running `ssh` for each host.
    """
    if depth > _MAX_INCLUDE_DEPTH:
        return True
    loaded_files.note(file)
    try:
        lines = file.read_text(encoding="utf-8", errors="replace").splitlines()
    except OSError:
        log_ignored()
        return True
    for line in lines:
        key, _, rest = re.sub(r"[\s=]+", " ", line).strip().partition(" ")
        if key.lower() in _RELEVANT or (key.lower() == "include" and re.search(r"[\"'~$%]", rest)):
            return True
        if key.lower() == "include":
            patterns = (str(directory / pattern).lstrip("/") for pattern in rest.split())
            try:
                included = [path for pattern in patterns for path in Path("/").glob(pattern)]
            except (OSError, ValueError):
                log_ignored()
                return True  # Let `ssh` report the invalid pattern.
            if any(_is_relevant(path, directory, depth + 1) for path in included):
                return True
    return False


def _has_own_block(files: tuple[Path, ...], host: str) -> bool:
    """Return whether a `Host` pattern with capitals matches. `ssh` is case-sensitive there."""
    log = _ssh_g(files, "-v", host).stderr
    patterns = re.findall(r": Applying options for (\S+)", log)
    return any(pattern != pattern.lower() for pattern in patterns)


def _ssh_g(files: tuple[Path, ...], *arguments: str) -> subprocess.CompletedProcess[str]:
    """Run `ssh -G` so that `_DEFAULTS` apply only at the end of its last pass.

    The first value of a keyword wins. `Match final` and `CanonicalizeHostname` make `ssh` read all
    files again with the `HostName`, so defaults set in the first pass would hide the values of the
    second.
    """
    result = _ssh_g_with(
        files, f"Host *\n{_DEFAULTS}{_IF_READ_AGAIN}  SendEnv {_MARK}\n", arguments
    )
    if result.returncode and SYSTEM_FILE in files:
        # An `ssh` that is installed elsewhere, such as Homebrew's, may reject a keyword in the
        # system's file. So try again without that file.
        return _ssh_g(tuple(file for file in files if file != SYSTEM_FILE), *arguments)
    if _MARK in result.stdout:
        return _ssh_g_with(files, _IF_READ_AGAIN + _DEFAULTS, arguments)
    return result


def _ssh_g_with(
    files: tuple[Path, ...], end: str, arguments: tuple[str, ...]
) -> subprocess.CompletedProcess[str]:
    with tempfile.NamedTemporaryFile("w", prefix="etcd-ssh-config-") as config:
        # By itself, `ssh` ignores HOME and reads the configuration in the home directory from
        # /etc/passwd. So include our files explicitly.
        config.write("".join(f'Include "{file}"\n' for file in files) + end)
        config.flush()
        purpose = f"configuration of {arguments[-1]}"
        return tools.run("ssh", "-G", "-F", config.name, *arguments, purpose=purpose)


def _run_ssh_g(
    files: tuple[Path, ...], host: str, port: int | None, user: str | None
) -> Mapping[str, list[str]]:
    """Return the values that `ssh -G` prints, by keyword."""
    options = [*(["-p", str(port)] if port else []), *(["-l", user] if user else [])]
    result = _ssh_g(files, *options, host)
    if result.returncode != 0:
        reason = next(reversed(result.stderr.strip().splitlines()), "no reason given")
        names = " and ".join(map(str, files))
        raise LoginError(
            Text("`ssh -G {name}` failed: {why}", name=host, why=quoted(reason.strip(), host)),
            Text(
                "correct {names} until `ssh -G {name}` prints the configuration of the host",
                names=names,
                name=host,
            ),
        )
    settings: dict[str, list[str]] = {}
    for line in result.stdout.splitlines():
        key, _, value = line.partition(" ")
        settings.setdefault(key.lower(), []).append(value)
    return settings


def _tokens(home: Path, settings: Mapping[str, list[str]], name: str) -> Mapping[str, str]:
    """Return the value of each token `%LETTER`; see ssh_config(5)."""
    user, local_host = settings["user"][0], socket.gethostname()
    return {
        "%": "%",
        "d": str(home),
        "h": settings["hostname"][0],
        "i": str(os.getuid()),
        "L": local_host.partition(".")[0],
        "l": local_host,
        "k": next(iter(settings.get("hostkeyalias", ())), name),
        "n": name,
        "p": settings["port"][0],
        "r": DEFAULT_USER if user == _UNSET else user,
        "u": getpass.getuser(),
    }


def _expand_tokens(text: str, tokens: Mapping[str, str]) -> str:
    return re.sub(r"%(.)", lambda token: tokens.get(token[1], token[0]), text)


def _expand_path(text: str, home: Path, tokens: Mapping[str, str]) -> Path:
    """Expand tokens, variables and `~` in a path, which `ssh -G` prints as they are."""
    text = _expand_tokens(text, tokens)
    text = re.sub(r"\$\{(\w+)\}", lambda name: os.environ.get(name[1], name[0]), text)
    return home / text[2:] if text.startswith("~/") else Path(text)


def _split_paths(line: str) -> Iterator[str]:
    """Split a list of files, which `ssh -G` prints without the quotes of a path with blanks."""
    for text in re.split(r" (?=[/~%$])", line):
        folder = Path(text).parent
        is_one = exists(Path(text)) or (" " in str(folder) and exists(folder))
        yield from [text] if is_one else text.split()


def _expand_agent(value: str, home: Path, tokens: Mapping[str, str]) -> str:
    if value.startswith("$"):
        return os.environ.get(value[1:].strip("{}"), "none")
    return value if value in {"none", AGENT_VARIABLE} else str(_expand_path(value, home, tokens))


def _parse_jump(text: str) -> Bastion:
    match = _JUMP.fullmatch(text.strip())
    if not match:
        raise LoginError(f"ProxyJump {text} is invalid", "write user@host:port")
    port = match["port"]
    return Bastion(match["user"], match["host"].strip("[]"), int(port) if port else None)
