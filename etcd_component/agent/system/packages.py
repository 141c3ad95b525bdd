"""Running the distribution's package manager without disturbing the machine's other services."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from etcd_component.agent.system import process
from etcd_component.agent.system.output import doing, refuse
from etcd_component.agent.system.waits import attempts

if TYPE_CHECKING:
    from pathlib import Path

    from etcd_component.agent.system.process import Done

LOCK_SECONDS = 240
"""How long a call waits for another installation, as on a machine that has just booted."""
_PAUSE = 2
_LINES = 20
_LOCKED = re.compile(
    r"Could not get lock|Unable to acquire the dpkg frontend lock|locked by another process"
    r"|System management is locked"
)
"""`DPkg::Lock::Timeout` covers neither `apt-get update` nor dpkg itself."""
_ENVIRONMENT = {
    "DEBIAN_FRONTEND": "noninteractive",
    # Ubuntu's needrestart would restart every service with an outdated library, such as Patroni.
    "NEEDRESTART_SUSPEND": "1",
}


def run(*argv: str, wrappers: Path | None = None) -> Done:
    """Run apt-get, apt-mark, dpkg, dnf or zypper, once no other program holds its locks.

    Programs in `wrappers` replace those of the same name in the packages' scripts.
    """
    path = f"{wrappers}:{process.PATH}" if wrappers else process.PATH
    if argv[0] == "apt-get":
        options = ("-o", "DPkg::Lock::Timeout=10", "-o", f"DPkg::Path={path}")
        argv = (argv[0], "-q", "-y", *options, *argv[1:])
    for more in attempts(LOCK_SECONDS, _PAUSE):
        done = process.run(*argv, env={**_ENVIRONMENT, "PATH": path})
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
    # A machine may have both, and repositories for only one of them.
    if not done.ok and process.exists("zypper"):
        done = run("zypper", "--non-interactive", "--quiet", "install", "--no-recommends", name)
    return done


def install_with_dnf(name: str) -> Done:
    """The same with dnf alone."""
    return run("dnf", "-y", "-q", "--setopt=install_weak_deps=False", "install", name)


def _install_deb(name: str, wrappers: Path | None) -> Done:
    command = ("apt-get", "--no-install-recommends", "install", name)
    done = run(*command, wrappers=wrappers)
    if done.ok or _LOCKED.search(done.err):
        return done
    # A new machine has no package lists, or outdated ones. One broken source does not matter.
    updated = run("apt-get", "update")
    done = run(*command, wrappers=wrappers)
    return process.Done(done.status, done.out, updated.err + done.err)


def require(done: Done, otherwise: str) -> None:
    """Raises Refusal with the end of the output if the program failed."""
    if not done.ok:
        lines = f"{done.out}\n{done.err}".strip().splitlines()[-_LINES:]
        refuse(otherwise, "\n".join(f"  {line}" for line in lines))
