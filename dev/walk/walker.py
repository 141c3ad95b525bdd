"""Takes the steps of a walk, and checks the invariants after each."""

from __future__ import annotations

import re
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Any

from dev.driver.release import with_release
from dev.walk import adoption, advice, damage, incidents, invariants, remains
from dev.walk.clients import Report
from dev.walk.data import Data
from dev.walk.faults import Fault
from dev.walk.invariants import ADVICE, Violation, require, require_soon
from dev.walk.model import Cluster
from dev.walk.operations.base import REASONS, Plan, Source
from dev.walk.site import Site
from dev.walk.steps import Step

_PATIENCE = 30
"""Seconds to wait for members to recover, before the update is repeated."""

_BY_NODES = ("answers", "minor", "quorum")
"""Refusals by nodes, which come after other parts of the update are done."""


@dataclass
class Tally:
    """Numbers of steps, updates and requests."""

    steps: int = 0
    updates: int = 0
    faults: int = 0
    refusals: int = 0
    advised: int = 0
    """Updates after the advice of a message was followed."""
    writes: int = 0
    reads: int = 0
    terms: int = 0
    """How often a contender of the election has held the key."""
    rows: int = 0
    acts: dict[str, int] = field(default_factory=dict)
    """How often each act on the database servers has had an effect."""


class Walker:
    """Walks on one site."""

    def __init__(self, site: Site, cluster: Cluster, say: Callable[[str], None]) -> None:
        """Nothing happens yet; `cluster` is the first inventory."""
        self.site = site
        self.cluster = cluster
        self.tally = Tally()
        self._say = say
        self._data = Data(site)
        self._id = 0
        self._had_timers = False
        """Whether `etcd_defrag` was ever set."""
        self._counted = 0, 0
        """Writes and reads of the present clients that are in the tally."""

    def create(self, fault: Fault | None = None) -> None:
        """Form the cluster. Raises Violation."""
        self._id = 0
        self.cluster = self._converge(self.cluster, fault)
        if "etcd_restore" in self.cluster.variables:
            self._data.check_restored()
        else:
            self._data.revision = 0
        self._id = invariants.cluster_id(self.site)
        self._check()

    def continue_release(self, release: str, fault: Fault | None) -> None:
        """Let a release form the cluster, and update it while clients use it. Raises Violation."""
        site = self.site
        site.write(self.cluster)
        with_release(site.stack, release).up()
        site.log_in()
        site.serve()
        self._id = invariants.cluster_id(site)
        processes, credentials = site.processes(self.cluster), site.credentials()
        self.cluster = self._converge(self.cluster, fault)
        self._require_credentials(credentials)
        if not fault:
            require("no restart after a release", site.processes(self.cluster), processes)
        self._check()

    def adopt_pigsty(self, fault: Fault | None) -> None:
        """Adopt a cluster that Pigsty has made, while clients use it. Raises Violation."""
        self._id = int(adoption.begin_with_pigsty(self.site, self.cluster), 16)
        self.site.foreign = {host.node for host in self.cluster.hosts.values()}
        self._adopt(self.cluster, fault)

    def _adopt(self, cluster: Cluster, fault: Fault | None) -> None:
        for edit in adoption.edits(self.site, cluster, f"{self._id:x}"):
            self.cluster, fault = self._converge(edit, fault), None
            self._check()

    def _lose_state(self, after: Cluster, fault: Fault | None) -> None:
        """Adopt the cluster with a new stack. The former one returns, and destroys nothing."""
        former = self.site.stack
        self._adopt(adoption.lose_state(self.site, after), fault)
        former.destroy(check=False)
        self._check()

    def take(self, step: Step) -> None:
        """Take one step, if it has a meaning now. Raises Violation."""
        plan = step.plan(self.cluster)
        if plan is None:
            return
        self.tally.steps += 1
        advised = self.tally.advised
        if on_call := self.site.on_call:
            on_call.database.voters.note(self.site.read_voters(self.cluster))
            for kind in step.acts:
                on_call.act(kind)
        try:
            self._carry_out(self._prepare(plan), step.fault)
        except Violation as violation:
            is_unhealthy = violation.invariant in {"convergence", "health", "status"}
            if is_unhealthy and self.tally.advised > advised:
                raise Violation(ADVICE, str(violation)) from violation
            raise

    def end(self) -> None:
        """Run the slow checks, once at the end. Raises Violation."""
        invariants.shows_no_secret(self.site)

    def _prepare(self, plan: Plan) -> Plan:
        """Do what comes before the edit. Returns the plan with the real source of its restore."""
        self.site.keep_state()
        if plan.restores or plan.loses_writes:
            self._end_clients()
        if plan.restores:
            plan = replace(plan, after=self._data.prepare(plan.restores, plan.after))
        if plan.older_state:
            self.site.restore_state()
        for what in plan.damage:
            self.site.damage(what)
            if what.kind in damage.REPORTED:
                invariants.is_reported(self.site)
        return plan

    def _carry_out(self, plan: Plan, fault: Fault | None) -> None:
        if plan.loses_state:
            self._lose_state(plan.after, fault)
            return
        self.site.write(plan.after)
        if plan.refused:
            self._expect_refusal(plan)
        else:
            leaving = self.cluster.members.keys() - plan.after.hosts.keys()
            with remains.removing(self.site, self.cluster, leaving):
                after = self._apply(plan, fault)
            self.cluster = replace(after, before=replace(self.cluster, before=None))
        for node in plan.renewed:
            self.site.renew(node)
        self._renew_foreign(keep={host.node for host in self.cluster.hosts.values()})
        if plan.destroys and not plan.refused:
            self._destroy(revives=plan.revives)
        else:
            self._check()

    def _renew_foreign(self, keep: set[int]) -> None:
        """The files of the former tool outlast a member, so its machine is not used as it is."""
        for node in self.site.foreign - keep - self.cluster.dead:
            self.site.renew(node)

    def _apply(self, plan: Plan, fault: Fault | None) -> Cluster:
        """Go through the incident, if any, and update. Returns the inventory that was applied."""
        site, after = self.site, plan.after
        credentials = site.credentials()
        if incident := plan.incident:
            if during := incident.arguments.get("fault"):
                site.expect_fault(during["kind"])
            after = incidents.KINDS[incident.kind](site, self.cluster, after, **incident.arguments)
            self.tally.advised += after is not plan.after
        if plan.restores and not plan.restores.is_newest:
            self._data.mark()
        after = self._converge(after, fault)
        if plan.incident or plan.restores:
            self._require_credentials(credentials)
        if plan.restores:
            served = not fault and plan.restores is not Source.SURVIVOR
            require_soon(lambda: invariants.is_healthy(site))
            self._data.check_restored()
            if served and after.variables.get("etcd_backup"):
                self._data.check_backup_of_replaced(host.node for host in after.members.values())
            self._id = invariants.cluster_id(site)
        return after

    def _require_credentials(self, former: dict[str, Any]) -> None:
        changed = [name for name, value in self.site.credentials().items() if value != former[name]]
        require("the same credentials", changed, [])

    def _converge(self, cluster: Cluster, fault: Fault | None) -> Cluster:
        """Update; once more after a fault, and after advice about a restore or kept data.

        Returns the inventory with the edits that messages have advised.
        """
        site = self.site
        self.tally.faults += bool(fault)
        for _ in range((3 if fault else 2) + len(site.occupied)):
            self.tally.updates += 1
            site.write(cluster)
            outcome = site.up(fault)
            # A higher quota goes on without a machine that the fault has just taken down.
            if outcome.status == 0 and "this update leaves out" not in outcome.text:
                site.log_in()
                self._serve()
                return cluster
            self._say(f"    failed: {_reason(outcome.text)}")
            text = outcome.text
            if fault and self._id:
                with suppress(Violation):
                    require_soon(lambda: invariants.is_healthy(site), _PATIENCE)
                text += site.stack.status("--json").text  # Its `edits` are those of all findings.
            advised = advice.edited(cluster, text, site.addresses)
            has_moved = remains.move_away(site, cluster, outcome.text)
            if not (fault or has_moved) and advised.variables == cluster.variables:
                break
            self.tally.advised += has_moved or advised != cluster
            cluster, fault = advised, None
        raise Violation("convergence", outcome.text)

    def _serve(self) -> None:
        """New clients must find no keys of former ones, which a restore may have brought back."""
        if self.site.clients is None:
            require_soon(lambda: invariants.is_healthy(self.site))
            self.site.etcdctl("del", "/walk/", "--prefix")
        self.site.serve()

    def _end_clients(self) -> None:
        """Stop the clients before their data is replaced or deleted."""
        assert self.site.clients
        self._count(invariants.history_is_linearizable(self.site.clients))
        self.site.stop_clients()
        self._counted = 0, 0

    def _destroy(self, *, revives: bool) -> None:
        """Destroy the cluster, check what is left, and create it again."""
        site = self.site
        # The fault of the update before may only just have ended.
        require_soon(lambda: invariants.is_healthy(site))
        self._end_clients()
        self._data.mark_for_restore()
        self.cluster = cluster = replace(self.cluster, before=None)
        with remains.removing(site, cluster, cluster.hosts):
            outcome = site.stack.destroy(check=False)
            if outcome.status:
                raise Violation("destroy", outcome.text)
        nodes = {host.node for host in cluster.hosts.values()}
        for node in nodes - site.foreign:
            remains.leaves_no_trace(site, node, data_kept=cluster.keeps_data)
        if not cluster.keeps_data:
            snapshot = self._data.fetch_final_snapshot(nodes, outcome.text)
            if revives:
                self.cluster = cluster.restoring(snapshot)
        self._renew_foreign(keep=set())
        self.create()

    def _expect_refusal(self, plan: Plan) -> None:
        """The update is refused for the expected reason, and the edit can be undone."""
        self.tally.refusals += 1
        outcome = self.site.stack.destroy(check=False) if plan.destroys else self.site.up()
        if plan.refused in _BY_NODES and self.site.on_call:
            outcome = self.site.on_call.reach_nodes(self.site.stack, outcome)
        invariants.is_refused(outcome, REASONS[plan.refused])
        for node in plan.returning:
            self.site.lab.start(damage.number_of(node))
        self.site.write(self.cluster)
        if plan.refused in _BY_NODES:
            require_soon(lambda: invariants.is_healthy(self.site))
            self._converge(self.cluster, None)
        else:
            require("nothing changed by a refused update", outcome.changed, {})

    def _count(self, report: Report) -> None:
        """Add what the clients did since the last time."""
        writes, reads = self._counted
        self.tally.writes += report.writes - writes
        self.tally.reads += report.reads - reads
        self._counted = report.writes, report.reads

    def _check(self) -> None:
        """All invariants."""
        site, cluster = self.site, self.cluster
        require_soon(lambda: invariants.is_healthy(site))
        if site.on_call:
            self.tally.rows = invariants.keeps_postgres(site.on_call)
            self.tally.acts = dict(site.on_call.acts)
        require_soon(lambda: invariants.members_are(site, cluster), 5)
        require("the same cluster", invariants.cluster_id(site), self._id)
        remains.are_not_reused(site, cluster)
        self._data.check_revision()
        require_soon(lambda: invariants.users_are(site, cluster), 5)
        require_soon(lambda: invariants.refuses(site, cluster), 5)
        self._had_timers |= bool(cluster.defrag)
        if self._had_timers:
            invariants.timers_are(site, cluster)
            invariants.defragment_in_turn(site, cluster)
        invariants.is_at_rest(site)
        require_soon(lambda: invariants.is_scraped(site, cluster))
        assert site.clients
        self._count(invariants.history_is_linearizable(site.clients))
        assert site.election
        self.tally.terms += invariants.has_one_holder(site.election)


def _reason(text: str) -> str:
    """The first error that Pulumi printed."""
    errors = re.findall(r"error: (.+)", text)
    return errors[0][:300] if errors else text.strip().rpartition("\n")[2]
