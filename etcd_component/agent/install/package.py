"""Installing etcd from a distribution's package.

The package is held, so that upgrades of the machine skip it and only `pulumi up` changes a member's
version.
"""

from __future__ import annotations

import contextlib
import os
import re
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.advice.text import Text
from etcd_component.agent.install import archive, copies
from etcd_component.agent.install.apt import Apt
from etcd_component.agent.install.dnf import Dnf
from etcd_component.agent.member.adopted import former_files
from etcd_component.agent.member.installation import software
from etcd_component.agent.member.units import unit_names
from etcd_component.agent.system import process, service_account, systemd
from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal, doing, refuse, say, warn
from etcd_component.shared.machine import paths
from etcd_component.shared.values.parsing import first_group

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from etcd_component.agent.system.packages import Offer

_ETCD = Path("/usr/bin/etcd")
_DATA = Path("/var/lib/etcd")
"""The service of the package keeps its data here."""
_SHOWN = 6


class _Changes:
    """Records which packages etcd-node has installed and held. All others are the user's."""

    def __init__(self, manager: Apt | Dnf) -> None:
        directory = paths.VERSIONS / "package"
        self._file, self._former = directory / "changes", directory / "present-before"
        self.exist = any(path.exists() for path in (self._file, self._former, directory / "bin"))
        text = files.read_text(self._file)
        self.installed = {*first_group(r"^installed:(.*)", text).split()}
        self.held = {*first_group(r"^held:(.*)", text).split()}
        if self.exist and not text:
            # Releases 0.4 and 0.5 recorded only which packages were there before, and earlier
            # releases recorded nothing. Assume that etcd-node installed and held all other packages
            # of etcd.
            ours = {*manager.usual_names} - {*files.read_text(self._former).split()}
            self.installed = ours & {*manager.present()}
            self.held = {*self.installed}

    def save(self) -> None:
        files.make_directory(self._file.parent)
        installed, held = (" ".join(sorted(each)) for each in (self.installed, self.held))
        files.atomic_write(self._file, f"installed: {installed}\nheld: {held}\n")

    def forget(self) -> None:
        files.remove(self._former, self._file)


def _manager() -> Apt | Dnf:
    return Apt() if process.exists("apt-get") else Dnf()


def install(own: paths.Paths, version: str) -> None:
    """Install and hold this version. Raises Refusal, before any change if it is not offered."""
    manager = _manager()
    changes = _Changes(manager)
    names = {*manager.present(), *changes.installed}
    if software.reported_version(_ETCD) == version and all(map(manager.is_complete, names)):
        say(f"etcd {version} is already installed")
    else:
        _install(manager, changes, version)
    _protect(own, manager, changes)


def _install(manager: Apt | Dnf, changes: _Changes, version: str) -> None:
    unit_names.require_none([unit_names.package_conflict()])
    if not (process.exists("apt-get") or process.exists("dnf")):
        refuse(
            Text(
                "{etcd_install} is package, but this machine's package manager is neither apt-get"
                " nor dnf; use archive"
            )
        )
    doing(f"asking the repositories for etcd {version}")
    with archive.working_directory() as work:
        offer = _choose(manager.offers(work), version)
    _keep_former_programs()
    # Create the user etcd first. The package may have files that belong to that user, and the
    # package's own script that creates the user may be disabled.
    service_account.make_user()
    present = {*manager.present()}
    changes.installed = (changes.installed & present) | ({*offer.names} - present)
    changes.held |= _find_unheld(manager, offer.names)
    changes.save()
    doing(f"installing {offer}")
    try:
        with archive.working_directory() as work, _preserving_owner(paths.CONFIGURATIONS):
            manager.install(offer, work)
    finally:
        # Hold the packages again: apt ends their holds, including one set by the administrator,
        # even if the installation fails.
        for name in _find_unheld(manager, manager.present()) & {*offer.names}:
            manager.hold(name)
    say(f"{offer} is installed and held")


def _choose(offers: Sequence[Offer], version: str) -> Offer:
    found = next((offer for offer in offers if has_version(offer.version, version)), None)
    if found is None:
        refuse(
            Text(
                "the distribution offers {offered}, but {etcd_version} is {version}; nothing was"
                " installed. Set {etcd_install} to archive, or {etcd_version} to an offered"
                " version if it is supported; those of Debian 12 and 13 are too old",
                offered=", ".join([*dict.fromkeys(map(str, offers))][:_SHOWN]) or "no etcd",
                version=version,
            )
        )
    return found


def has_version(offered: str, version: str) -> bool:
    """Return whether a package of the version `offered` contains this version of etcd."""
    return re.fullmatch(rf"(\d+:)?{re.escape(version)}([-+~].*)?", offered) is not None


def _keep_former_programs() -> None:
    """Replace the link to the package's programs with copies. Raises Refusal.

    When the package is upgraded, a member thus keeps its version until its planned restart, even if
    it crashes earlier. The copies also let the member return to that version.
    """
    version = software.reported_version(_ETCD)
    release = paths.VERSIONS / version
    # Keep the link under fapolicyd, which lets only programs of a package run, and so no copies.
    if version and release.is_symlink() and not systemd.is_active("fapolicyd.service"):
        found = filter(software.is_program, (release / "bin" / name for name in software.PROGRAMS))
        copies.install({path.name: str(path) for path in found}, version)


@contextlib.contextmanager
def _preserving_owner(directory: Path) -> Iterator[None]:
    """Restore a directory's owner and mode afterwards. Pigsty's rpm gives it to the user etcd."""
    user, group, mode = former_files.owner_of(directory)
    try:
        yield
    finally:
        # Restore the mode before the owner, so that a running etcd never loses access to the
        # directory. etcd reads its certificate there for every connection.
        directory.chmod(mode)
        os.chown(directory, user, group)
        files.synchronize(directory)


# ---- the hold


def _find_unheld(manager: Apt | Dnf, names: Iterable[str]) -> set[str]:
    return {name for name in names if not manager.is_held(name)}


def _protect(own: paths.Paths, manager: Apt | Dnf, changes: _Changes) -> None:
    """Hold the packages, and make /etc/etcd root's again if a package has changed its owner.

    Raises Refusal.
    """
    unheld = _find_unheld(manager, manager.present())
    changes.held |= unheld
    changes.save()
    for name in unheld:
        manager.hold(name)
    former_files.close_etc(own)


def reconcile_hold(own: paths.Paths, method: str) -> None:
    """Hold the packages or release them, as the install method (`etcd_install`) requires.

    If the method changes from a package to an archive, the packages stay held, because their
    upgrade would restart etcd.service. A failure is only a warning, so that it blocks no repair of
    the cluster.
    """
    manager = _manager()
    changes = _Changes(manager)
    try:
        if method == "preinstalled":
            if changes.held and paths.clusters() == [own.cluster]:
                release()
                warn("etcd's package is no longer held; leave it out of the machine's upgrades")
        elif (method == "package" or changes.held) and manager.present():
            _protect(own, manager, changes)
    except Refusal as error:
        warn(Text("an upgrade of this machine's packages may restart etcd: {error}", error=error))


def release() -> None:
    """End the holds that etcd-node has set. Raises Refusal."""
    manager = _manager()
    changes = _Changes(manager)
    if changes.held:
        for name in changes.held:
            manager.release(name)
        changes.held = set()
        changes.save()


def remove() -> str:
    """Remove the packages that etcd-node installed, unless they are held or in use.

    Returns a sentence about the packages that stay, or "".
    """
    manager = _manager()
    changes = _Changes(manager)
    if not changes.exist:
        return ""
    present = manager.present()
    ours = [name for name in present if name in changes.installed and not manager.is_held(name)]
    # Keep the packages if another etcd is here or /var/lib/etcd has files. Purging Debian's package
    # would delete that directory.
    if unit_names.other_etcd() or next(files.walk(_DATA), None):
        ours = []
    if ours and not (done := manager.remove(ours)).ok:
        warn(f"{' and '.join(ours)} could not be removed: {done.err.strip()}")
    changes.forget()
    theirs = " and ".join(name for name in present if name not in ours)
    return theirs and f"{theirs} stayed: installed before, held by you, or in use by another etcd."
