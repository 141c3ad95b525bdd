"""Pulumi's options that act on a part of the stack."""

from __future__ import annotations

from contextlib import nullcontext

from dev.walk import invariants, remains
from dev.walk.invariants import ADVICE, Violation, is_refused, require, require_soon
from dev.walk.model import Cluster
from dev.walk.site import Site


def replace_resource(
    site: Site, before: Cluster, after: Cluster, *, urn: str, reviewed: bool
) -> Cluster:
    """Run `pulumi up --replace URN`; unless `reviewed`, with a program that skips the review."""
    processes = site.processes(before)
    with nullcontext() if reviewed else site.without_review():
        outcome = site.run("up", "--replace", urn)
    if urn.endswith("-node") and reviewed:
        is_refused(outcome, "this would uninstall")
    elif before.guarded:
        is_refused(outcome, "marked for protection")
    elif urn.endswith("-node"):
        is_refused(outcome, "has not left its cluster")
    elif outcome.status:
        raise Violation("replaced member", outcome.text)
    if outcome.status:
        require("no restart by a refused update", site.processes(before), processes)
    return after


def update_one(site: Site, _before: Cluster, after: Cluster, urn: str) -> Cluster:
    """Run `pulumi up --target URN`, which may be refused, but must leave the cluster healthy."""
    site.run("up", "--target", urn)
    require_soon(lambda: invariants.is_healthy(site))
    return after


def destroy_one(site: Site, before: Cluster, after: Cluster, seq: int, urn: str) -> Cluster:
    """Run `pulumi destroy --target URN --target-dependents`; only the member `seq` may leave."""
    if before.is_guarded_by_default:
        is_refused(site.run("destroy", "--target", urn, "--target-dependents"), "protect")
        site.write(before.using(etcd_safeguard=False))
        if (lifted := site.up()).status:
            raise Violation("lifted safeguard", lifted.text)
        site.write(after)
    uninstalls = not (before.guarded or urn.endswith("-member"))
    with remains.removing(site, before, [seq] if uninstalls else []):
        outcome = site.run("destroy", "--target", urn, "--target-dependents")
        if before.guarded:
            is_refused(outcome, "protect")
        elif outcome.status:
            raise Violation("destroyed member", outcome.text)
    remaining = before if before.guarded else before.without(seq)
    require_soon(lambda: invariants.members_are(site, remaining), 20)
    require_soon(lambda: invariants.users_are(site, before), 20)
    if uninstalls and (node := before.hosts[seq].node) in site.foreign:
        # The former tool's files are back, and a new member rightly refuses to overwrite them.
        site.renew(node)
    return after


def fail_replacement(site: Site, before: Cluster, after: Cluster) -> Cluster:
    """Run `pulumi up --continue-on-error` with a foreign file in the new data directory."""
    node = after.hosts[after.last].node
    site.shell(node, "mkdir -p /data/etcd; touch /data/etcd/foreign")
    site.occupied.add(node)
    outcome = site.run("up", "--continue-on-error")
    is_refused(outcome, "preflight failed")
    invariants.members_are(site, before)
    invariants.users_are(site, before)
    if not remains.move_away(site, after, outcome.text):
        raise Violation(ADVICE, outcome.text)
    return after
