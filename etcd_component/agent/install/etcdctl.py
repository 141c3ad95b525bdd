"""Command `etcdctl`: run the cluster's etcdctl with this machine's endpoint and certificates."""

from __future__ import annotations

import os
import signal
import subprocess
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from etcd_component.agent.adopt import discover
from etcd_component.agent.etcd import own_address
from etcd_component.agent.member.installation.software import is_wrapper, system_program
from etcd_component.agent.member.units import unit_names
from etcd_component.shared.io import files
from etcd_component.shared.io.output import complain, refuse, warn
from etcd_component.shared.machine.paths import ETCDCTL, PROGRAM, Paths, clusters
from etcd_component.shared.members.configuration import client_url_in

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from etcd_component.agent.runtime.frame import Run

_WRAPPER = f"""\
#!/bin/sh
# Written by etcd-node: etcdctl with this machine's endpoint and certificates.
# Several clusters on this machine: ETCD_CLUSTER=name etcdctl ...
exec {PROGRAM} etcdctl "$@"
"""
_ALSO_TO_THE_CHILD = (signal.SIGTERM, signal.SIGHUP)
_ON_A_SIGNAL = 128
_PROXIES = {"http_proxy", "https_proxy", "all_proxy"}


def install() -> None:
    """Install the wrapper `etcdctl` in /usr/local/sbin, which comes first on root's path.

    It is skipped with a warning if it would replace another program there, or hide the etcdctl of
    another etcd.
    """
    if ETCDCTL.exists() and not is_wrapper(ETCDCTL):
        warn(
            f"{ETCDCTL} was not created by etcd-node and is kept; `etcd-node etcdctl` uses this"
            " machine's endpoint and certificates"
        )
    elif not ETCDCTL.exists() and system_program("etcdctl") and _has_other_etcd():
        warn(
            "`etcdctl` stays the program of the other etcd on this machine; `etcd-node etcdctl`"
            " uses this member's endpoint and certificates"
        )
    elif files.read_text(ETCDCTL) != _WRAPPER:
        files.atomic_write(ETCDCTL, _WRAPPER, 0o755)


def _has_other_etcd() -> bool:
    """Return whether an etcd that is not ours is here, under any unit or in a container."""
    return bool(unit_names.other_etcd()) or any(
        found.installed is None for found in discover.read_configurations()
    )


def run(run: Run) -> None:
    """Run etcdctl with the same arguments, and exit with its status."""
    paths = Paths(os.environ.get("ETCD_CLUSTER") or _first_cluster())
    program = paths.current / "bin" / "etcdctl"
    if not program.exists():
        refuse(f"{program} is missing; run `pulumi up` to install it")
    desired = environment(paths, run.argv, os.environ)
    status = _run_forwarding_signals([str(program), *run.argv], desired)
    if status and needs_login(run.argv, os.environ):
        complain("etcdctl: etcd requires a login: etcdctl --user root ...")
    raise SystemExit(status)


def _first_cluster() -> str:
    configured = (
        cluster
        for cluster in ("etcd", *clusters())
        if files.has_content(Paths(cluster).configuration)
    )
    return next(configured, "") or refuse(
        "this machine has no instance of any cluster; run `pulumi up` to create one"
    )


def environment(paths: Paths, argv: Sequence[str], inherited: Mapping[str, str]) -> dict[str, str]:
    """Return the caller's environment, with etcdctl's defaults for this machine.

    etcdctl rejects an option that is set both as a flag and in the environment, so flags in `argv`
    get no default. Proxy settings are removed: they must not apply to the cluster.
    """
    usual = {
        "endpoints": _endpoint(files.read_text(paths.configuration)),
        "cacert": str(paths.pki / "ca.crt"),
        "cert": str(paths.pki / "server.crt"),
        "key": str(paths.pki / "server.key"),
    }
    desired = {name: value for name, value in inherited.items() if name.lower() not in _PROXIES}
    for name, value in usual.items():
        variable, flag = f"ETCDCTL_{name.upper()}", f"--{name}"
        is_given = any(word == flag or word.startswith(f"{flag}=") for word in argv)
        if not is_given and not desired.get(variable):
            desired[variable] = value
    return desired


def _endpoint(configuration: str) -> str:
    advertised = client_url_in(configuration)
    url = urlsplit(advertised)
    local = own_address.local_substitute(configuration, url.hostname, url.port)
    return f"https://{own_address.LOOPBACK}:{url.port}" if local else advertised


def needs_login(argv: Sequence[str], inherited: Mapping[str, str]) -> bool:
    """Return whether a failure may be caused by a missing login."""
    others = ("--user", "-h", "--help")
    return not inherited.get("ETCDCTL_USER") and not any(word.startswith(others) for word in argv)


def _run_forwarding_signals(argv: Sequence[str], desired: Mapping[str, str]) -> int:
    """Run the program, pass signals on to it, and return its exit status.

    A signal from a terminal reaches both processes; one sent only to this process is forwarded.
    """
    early: set[int] = set()
    for number in (signal.SIGINT, signal.SIGQUIT, *_ALSO_TO_THE_CHILD):
        # Catch the signal instead of ignoring it, because etcdctl would inherit an ignored signal,
        # but not a handler.
        if signal.getsignal(number) is not signal.SIG_IGN:
            signal.signal(number, lambda number, _frame: early.add(number))
    with subprocess.Popen(argv, env=desired) as child:
        for number in _ALSO_TO_THE_CHILD:
            signal.signal(number, lambda number, _frame: child.send_signal(number))
            if number in early:
                child.send_signal(number)
        status = child.wait()
    return status if status >= 0 else _ON_A_SIGNAL - status
