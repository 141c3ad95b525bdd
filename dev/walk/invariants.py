"""Conditions that must hold after each step of a walk."""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from subprocess import SubprocessError
from typing import Any

from dev.clients.monitor import MonitorClient
from dev.driver.run import Outcome
from dev.driver.secrets import exposed_secrets
from dev.lab.releases import LEARNER_PREFIXES
from dev.waiting import TimedOut, anything, eventually
from dev.walk import defragmentations
from dev.walk.clients import Clients, Report
from dev.walk.election import Election
from dev.walk.model import GUEST, Cluster, Host
from dev.walk.postgres.on_call import OnCall
from dev.walk.site import Site

ADVICE = "advice leads to a healthy cluster"
SAME_PRIMARY = "the primary changes only with an excuse"
NO_ROW_LOST = "no row is lost"
SETTLED = 60
"""Seconds in which a cluster must be healthy again after a fault has ended."""


class Violation(Exception):  # noqa: N818 - what happened
    """An invariant does not hold."""

    def __init__(self, invariant: str, details: str) -> None:
        """`invariant` is the same for the same kind of fault."""
        super().__init__(f"{invariant}: {details}")
        self.invariant = invariant


def require(invariant: str, actual: Any, expected: Any) -> None:
    """Raise a Violation unless both are equal."""
    if actual != expected:
        raise Violation(invariant, f"{actual!r} instead of {expected!r}")


def require_soon(check: Callable[[], None], seconds: float = SETTLED) -> None:
    """Raise the check's last error as a Violation, unless the check passes in time."""
    not_yet = Violation, AssertionError, LookupError, ValueError, SubprocessError
    try:
        eventually("an invariant", check, seconds, accept=anything, tolerate=not_yet, pause=1)
    except TimedOut as timeout:
        error = timeout.last
        if isinstance(error, Violation):
            raise error from error.__cause__
        raise Violation("health", f"{type(error).__name__}: {error}") from error


def members_are(site: Site, cluster: Cluster) -> None:
    """The cluster has the members of the model, with their roles and URLs."""
    port = cluster.variables.get("etcd_port", 2379)
    peer_port = cluster.variables.get("etcd_peer_port", 2380)
    expected = {
        cluster.name(seq): (
            host.learner,
            [f"{_url_prefix(cluster, host)}{site.addresses[host.node]}:{port}"],
            [f"https://{site.addresses[host.node]}:{peer_port}"],
        )
        for seq, host in cluster.members.items()
    }
    actual = {
        name: (member.get("isLearner", False), member.get("clientURLs"), member["peerURLs"])
        for name, member in site.etcdctl.members().items()
    }
    require("members", actual, expected)


def _url_prefix(cluster: Cluster, host: Host) -> str:
    """Return what precedes the address in a member's client URL. A learner hides from Patroni."""
    return LEARNER_PREFIXES[cluster.variables["etcd_version"]] if host.learner else "https://"


def is_healthy(site: Site) -> None:
    """All voters answer, with one cluster ID and one leader."""
    etcdctl = site.etcdctl
    health = etcdctl.run("endpoint", "health", "-w", "json")
    if health.returncode:
        raise Violation("health", health.stdout + health.stderr)
    statuses = etcdctl.statuses()
    require("one leader", len({status["leader"] for status in statuses}), 1)


def cluster_id(site: Site) -> int:
    """The only ID that members have."""
    ids = site.etcdctl.cluster_ids()
    require("one cluster", len(ids), 1)
    (only,) = ids
    return only


def refuses(site: Site, cluster: Cluster) -> None:
    """Nobody reads without a password, with a revoked certificate, or outside their prefix."""
    etcdctl = site.etcdctl
    etcdctl.assert_password_required()
    revoked = cluster.variables["etcd_clients"][GUEST].get("revoked", [])
    for generation, output in site.guests.items():
        guest = site.as_client(output)
        if generation in revoked:
            refused = guest.run("get", "/guest/x", "--command-timeout=1s")
            require("revoked certificate", refused.returncode != 0, True)
        elif generation == max(site.guests):
            guest("put", "/guest/x", "1")
            refused = guest.run("get", "/walk/", "--prefix")
            require("foreign prefix", "permission denied" in refused.stderr, True)


def users_are(site: Site, cluster: Cluster) -> None:
    """The users and roles of the model, and no others."""
    clients = set(cluster.variables["etcd_clients"])
    roles = clients | set(cluster.variables.get("etcd_roles", {})) | {"root"}
    require("users", set(site.etcdctl("user", "list").split()), cluster.users)
    require("roles", set(site.etcdctl("role", "list").split()), roles)


def timers_are(site: Site, cluster: Cluster) -> None:
    """With `etcd_defrag` each member has a timer and a private login; without it, no such file."""
    if cluster.defrag:
        script = "systemctl is-active etcd_defrag.timer; stat -c '%U %a' /etc/etcd/etcd/defrag.json"
        expected = ["active", "root 600"]
    else:
        script, expected = (
            "find /etc/systemd/system /etc/etcd /var/lib -name '*defrag*'",
            [],
        )
    for seq, host in cluster.members.items():
        found = site.shell(host.node, f"set +e; {script}; :").splitlines()
        require("timers", {cluster.name(seq): found}, {cluster.name(seq): expected})


def defragment_in_turn(site: Site, cluster: Cluster) -> set[defragmentations.Defragmentation]:
    """No two members have ever defragmented at once. Returns all that their journals show."""
    found = {
        each
        for seq, host in cluster.members.items()
        for each in defragmentations.read(
            cluster.name(seq), site.shell(host.node, defragmentations.JOURNAL)
        )
    }
    require("one defragmentation at a time", defragmentations.overlaps(found), [])
    return found


def history_is_linearizable(clients: Clients) -> Report:
    """No acknowledged write is lost, and no read is stale. Returns what the clients did."""
    report = clients.check()
    if report.violations:
        raise Violation("linearizability", ", ".join(report.violations))
    if report.unread:
        raise Violation("readable", report.unread)
    if report.undecided:
        raise Violation("decidable history", ", ".join(report.undecided))
    return report


def has_one_holder(election: Election) -> int:
    """Clients like Patroni never have two holders, and keep their leases. Returns their terms."""
    outcome = election.settle(SETTLED)
    require("never two holders", outcome.overlaps, [])
    require("no lease lost without a fault", outcome.losses, [])
    require("contenders get answers", outcome.stuck, [])
    return outcome.terms


def keeps_postgres(on_call: OnCall) -> int:
    """After the advised steps, the primary is the same or excused, and has all rows.

    Returns their number.
    """
    database = on_call.database
    try:
        on_call.finish()
    except AssertionError as error:
        raise Violation(ADVICE, str(error)) from error
    finally:
        # If PostgreSQL has not recovered, such a change is the cause to report.
        database.history.end_step()
        require(SAME_PRIMARY, database.history.unexcused, [])
    require(NO_ROW_LOST, len(database.rows.lost()), 0)
    return len(database.rows.committed)


def is_scraped(site: Site, cluster: Cluster) -> None:
    """The monitor, if there is one, reaches every member."""
    if cluster.watched:
        reached = MonitorClient.of(site.stack).query('up{job="etcd"} == 1')
        names = {dict(labels)["ins"] for labels in reached}
        require("scraped members", names, {cluster.name(seq) for seq in cluster.members})


def is_at_rest(site: Site) -> None:
    """`status` finds nothing, and a preview shows no change."""

    def status() -> None:
        shown = site.stack.status("--json")
        if shown.status:
            findings = [
                f"{finding['member']} {finding['key']}: {finding['message']}"
                for cluster in json.loads(shown.text).get("clusters", [])
                for finding in cluster["findings"]
            ]
            raise Violation("status", f"exit status {shown.status}, {findings or shown.text}")

    with ThreadPoolExecutor() as pool:
        preview = pool.submit(site.stack.preview, "--expect-no-changes", check=False)
        require_soon(status, 20)
    if preview.result().status:
        raise Violation("empty preview", preview.result().text)


def is_reported(site: Site) -> None:
    """`status` reports what is wrong."""

    def status() -> None:
        if site.stack.status().status == 0:
            raise Violation("reported damage", "status exits with 0")

    require_soon(status, 20)


def status_says(site: Site, words: str) -> str:
    """`status` soon fails with these words. Returns its text."""
    texts = []

    def status() -> None:
        shown = site.stack.status()
        texts.append(shown.text)
        if shown.status == 0 or words not in " ".join(shown.text.split()):
            raise Violation(f"status says {words}", shown.text)

    require_soon(status)
    return texts[-1]


def is_refused(outcome: Outcome, reason: str) -> None:
    """The command has failed, and `reason`, a regular expression, is in its output."""
    if outcome.status == 0 or not re.search(reason, outcome.text):
        raise Violation(f"refused: {reason}", f"exit status {outcome.status}\n{outcome.text}")


def shows_no_secret(site: Site) -> None:
    """No secret in anything printed, in the state, in journals or readable files."""
    require("secrets", exposed_secrets(site.project), [])
