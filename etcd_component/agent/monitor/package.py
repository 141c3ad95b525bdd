"""Command `software`: install VictoriaMetrics and vmalert from the distribution's package."""

from __future__ import annotations

import os
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.decide.unit_names import NameUse
from etcd_component.agent.install.apt import candidate, hold_units_back
from etcd_component.agent.member.units import unit_names
from etcd_component.agent.system import packages, process, systemd
from etcd_component.shared.io import files
from etcd_component.shared.io.output import doing, say
from etcd_component.shared.machine.monitor_paths import CONFIGURATION, INSTALLING
from etcd_component.shared.values.parsing import first_group

if TYPE_CHECKING:
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import Options

PROGRAMS = (Path("/usr/bin/victoria-metrics"), Path("/usr/bin/vmalert"))
_PACKAGE = "victoria-metrics"
_SERVICE = "victoria-metrics.service"
_UNITS = ("victoria-metrics", "victoria-metrics.*", "victoria-metrics-*", "vmalert*")


def available_version() -> str:
    """Return the installed version, or else the one that apt-get offers; "" if there is none."""
    if version := _installed_version() or _offered_version():
        return version
    doing("asking apt-get for victoria-metrics")
    # Fetch the package lists, which a new machine lacks. This installs nothing.
    packages.run("apt-get", "update")
    return _offered_version()


def _installed_version() -> str:
    """Return the installed version, or "" if the package is not installed."""
    return first_group(
        r"^installed ([^+~\s-]*)",
        process.run("dpkg-query", "-W", "-f", "${db:Status-Status} ${Version}\n", _PACKAGE).out,
    )


def _offered_version() -> str:
    return first_group(r"^(\d[^+~\s-]*)", candidate(_PACKAGE))


def run(_: Run[Options]) -> None:
    """Install the package. Raises Refusal.

    The package comes with a service that would serve without a password, so that service is
    disabled. If the run is interrupted before that, the marker file `INSTALLING` makes the next run
    finish the work.
    """
    files.discard_temporary(CONFIGURATION, ".apt-")
    here = _installed_version()
    whole = all(os.access(program, os.X_OK) for program in PROGRAMS)
    if here and whole and not INSTALLING.exists():
        say(f"VictoriaMetrics {here} is already installed")
        return
    # Write the marker that has the package's service disabled below, unless a service of that name
    # is already in use. Such a service is somebody else's, and must stay as it is.
    if unit_names.observe(_SERVICE).use is not NameUse.TAKEN:
        files.atomic_write(INSTALLING, "")
    with tempfile.TemporaryDirectory(prefix=".apt-", dir=CONFIGURATION) as work:
        _install(Path(work))
    service = systemd.show(_SERVICE)
    if INSTALLING.exists() and (service.enabled or service.active != "inactive"):
        systemd.require("disable", "--now", "-q", _SERVICE)
    files.remove(INSTALLING)
    say(f"VictoriaMetrics {_installed_version()} is installed")


def _install(work: Path) -> None:
    hold_units_back(work, _UNITS)
    doing("installing victoria-metrics with apt-get")
    # Finish the installation of a killed run.
    packages.run("dpkg", "--configure", "-a", wrappers=work)
    packages.require(
        packages.install(_PACKAGE, work),
        "apt-get could not install victoria-metrics. Fix what the lines above show and run `pulumi"
        " up` again",
    )
