"""Running the distribution's package manager without disturbing the machine's other services."""

from __future__ import annotations

import re
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from etcd_component.advice.remedy import Action, by_hand
from etcd_component.agent.system import process
from etcd_component.agent.system.waits import attempts
from etcd_component.shared.io.output import doing, refuse
from etcd_component.shared.machine import paths

if TYPE_CHECKING:
    from etcd_component.agent.system.process import Done

LOCK_SECONDS = 240
"""How long a call waits for another installation, as on a machine that has just booted."""
WAYS_TO_AGE = by_hand(
    Action.OTHER,
    "enable a repository that has the package age (EPEL on RHEL and its relatives, Package Hub on"
    " SUSE, universe on Ubuntu). Or, as on Amazon Linux, unpack one of"
    " https://github.com/FiloSottile/age/releases and run `install age/age /usr/local/bin/age`",
)
_PAUSE = 2
_QUERY_SECONDS = 40
_ZYPPER_FOUND_NOTHING = 104
_LINES = 20
_LOCKED = re.compile(
    r"Could not get lock|Unable to acquire the dpkg frontend lock|locked by another process"
    r"|System management is locked"
)
"""The errors that show a lock held by another installation, after which `run` retries.

`DPkg::Lock::Timeout` is not enough: it covers neither `apt-get update` nor dpkg itself.
"""
_ENVIRONMENT = {
    "DEBIAN_FRONTEND": "noninteractive",
    # Turn off Ubuntu's needrestart, which would restart every service with an outdated library,
    # such as Patroni.
    "NEEDRESTART_SUSPEND": "1",
}


class Offer(NamedTuple):
    """Packages that belong together, and the version in which a repository has them."""

    names: tuple[str, ...]
    version: str

    def __str__(self) -> str:
        return f"{self.names[0]} {self.version}"


def run(*argv: str, wrappers: Path | None = None) -> Done:
    """Run apt-get, apt-mark, dpkg, dnf or zypper, once no other program holds its locks.

    `wrappers` is a directory that comes first in PATH, so that its programs replace the real ones
    in the packages' scripts. With it, SYSTEMD_OFFLINE is set too, so that a systemctl which a
    script calls by its full path ignores `start`, `stop` and `restart`.
    """
    path = f"{wrappers}:{paths.SEARCH_PATH}" if wrappers else paths.SEARCH_PATH
    offline = {"SYSTEMD_OFFLINE": "1"} if wrappers else {}
    if argv[0] == "apt-get":
        options = ("-o", "DPkg::Lock::Timeout=10", "-o", f"DPkg::Path={path}")
        argv = (argv[0], "-q", "-y", *options, *argv[1:])
    for more in attempts(LOCK_SECONDS, _PAUSE):
        done = process.run(*argv, env={**_ENVIRONMENT, **offline, "PATH": path})
        if done.ok or not more or not _LOCKED.search(done.err):
            break
        doing(f"running {argv[0]}, which waits for another installation on this machine")
    return done


def install(name: str, wrappers: Path | None = None) -> Done:
    """Install a package without those that it recommends."""
    if process.exists("apt-get"):
        return _install_deb(name, wrappers)
    done = process.Done(1, "", "this machine has none of apt-get, dnf and zypper")
    if process.exists("dnf"):
        done = install_with_dnf(name)
    # Try zypper even after dnf has failed: a machine may have both, and repositories for only one
    # of them.
    if not done.ok and process.exists("zypper"):
        done = run("zypper", "--non-interactive", "--quiet", "install", "--no-recommends", name)
    return done


def install_with_dnf(*words: str) -> Done:
    """Install with dnf, without weak dependencies. `words` are options and packages."""
    return run("dnf", "-y", "-q", "--setopt=install_weak_deps=False", "install", *words)


def _install_deb(name: str, wrappers: Path | None) -> Done:
    command = ("apt-get", "--no-install-recommends", "install", name)
    done = run(*command, wrappers=wrappers)
    if done.ok or _LOCKED.search(done.err):
        return done
    # A new machine has no package lists, or outdated ones, so update them and retry. Retry even if
    # the update fails, because the broken repository need not be the one with this package.
    updated = run("apt-get", "update")
    done = run(*command, wrappers=wrappers)
    return process.Done(done.status, done.out, updated.err + done.err)


def is_available(name: str) -> bool | None:
    """Return whether `install` would find a package; None if the repositories are unreadable."""
    if process.exists("apt-get"):
        return _apt_has(name)
    answers: list[bool | None] = []
    if process.exists("dnf"):
        done = _query("dnf", "-q", "repoquery", name)
        answers.append(f"\n{name}-" in f"\n{done.out}" if done.ok else None)
    if process.exists("zypper"):
        done = _query("zypper", "--non-interactive", "--quiet", "search", "--match-exact", name)
        answers.append({0: True, _ZYPPER_FOUND_NOTHING: False}.get(done.status))
    if any(answers):
        return True
    return None if None in answers else False


def _query(*argv: str) -> Done:
    """Query a package manager with a timeout, which is safe because no package changes."""
    return process.run(*argv, seconds=_QUERY_SECONDS)


def _apt_has(name: str) -> bool | None:
    def has_candidate(*options: str) -> bool:
        policy = _query("apt-cache", "-oDir::Cache=", *options, "policy", name)
        return bool(re.search(r"Candidate: \d", policy.out))

    if has_candidate():
        return True
    # A new machine has no package lists. Fetch them into a temporary directory, so that the machine
    # stays as it is.
    with tempfile.TemporaryDirectory(dir="/var/lib/apt") as directory:
        Path(directory).chmod(0o755)  # apt downloads as its own user.
        lists = f"-oDir::State::Lists={directory}"
        options = (lists, "-oDir::Cache=", "-oAPT::Update::Error-Mode=any")
        updated = _query("apt-get", "-q", *options, "update")
        if has_candidate(lists):
            return True
    return False if updated.ok else None


def require(done: Done, otherwise: str) -> None:
    """Raise Refusal with the message `otherwise` and the output's end if the program failed."""
    if not done.ok:
        lines = f"{done.out}\n{done.err}".strip().splitlines()[-_LINES:]
        refuse(otherwise, "\n".join(f"  {line}" for line in lines))
