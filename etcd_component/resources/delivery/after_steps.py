"""Schedule the delivery that follows an update's steps, and expose Outputs that wait for it.

A delivery writes each client's files on its servers (its `hosts`) and reloads its programs. While a
client's credentials are rotated, the members keep the former ones valid: that is the hold.

A delivery is not a Command. A Command that fails would block every deletion, and a Command that
hides its failure would never run again. The delivery begins only if all steps have succeeded, so no
server gets a certificate, a CA or an endpoint that the members lack.

A server that is not ready causes a warning. If access that was to end stays valid, the update also
fails, but only after its deletions, so that all else is applied.
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager
from contextvars import copy_context
from dataclasses import replace
from functools import partial
from typing import Any, cast

import pulumi

from etcd_component.advice.message import DELIVERED, FAILS_WHEN_APPLIED, Message, Rank
from etcd_component.advice.remedy import UP, Remedy
from etcd_component.advice.text import Text, join, render
from etcd_component.model import Delivery
from etcd_component.plan.delivery.lasting_access import access_to_end
from etcd_component.plan.delivery.reachability import endpoints_of_new_voters
from etcd_component.plan.delivery.reachability_problems import warn_of_new_voters
from etcd_component.plan.delivery.types import CredentialRotation, CredentialRotations
from etcd_component.render.client_files import ClientBundle
from etcd_component.resources.delivery import closing_lines
from etcd_component.resources.delivery.deployer import ClientOnServer
from etcd_component.resources.delivery.procedure import Goal, Procedure, Site
from etcd_component.resources.engine import interceptor, ordering, rerun_triggers, run
from etcd_component.resources.engine.update_end import After
from etcd_component.resources.messages import display, primaries
from etcd_component.resources.steps.context import ClusterContext
from etcd_component.resources.steps.held_access import HeldAccess
from etcd_component.shared.io import crashes
from etcd_component.shared.io.parallel import MOST_AT_ONCE
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.ssh.errors import WorkstationError
from etcd_component.status.collect import scopes, visit

_OUTPUTS_SECONDS = 30
"""How long a password change waits for the Outputs in `hosts`.

The wait is limited because those Outputs may in turn wait for the changed password.
"""

_Servers = Mapping[str, Delivery]


class Deliveries:
    """The delivery to the clients of one cluster. The constructor schedules it."""

    left: pulumi.Output[CredentialRotations]
    """The credential rotations that stay open after this update.

    The Output waits for the delivery only if the plan has a hold, because without a hold the
    delivery cannot change the rotations.
    """
    done: pulumi.Output[Any]
    """An Output that resolves when the delivery ends.

    A delivery that runs in parallel with Pulumi's deletions resolves the Output when it starts.
    """
    has_released = False
    """Whether the delivery has ended access that a hold kept valid. Read it after `done`."""

    def __init__(
        self,
        context: ClusterContext,
        steps: Sequence[pulumi.Resource],
        servers: Callable[[], Awaitable[_Servers]],
        bundles: Callable[[], pulumi.Output[dict[str, ClientBundle]]],
        passwords: Mapping[str, pulumi.Output[str]],
        credentials: Sequence[pulumi.Output[str]],
    ) -> None:
        """Schedule the delivery, unless this is a preview or there is nothing to deliver.

        `bundles` and `passwords` are the declared values. `credentials` are the CAs, a client's
        certificate and key, and root's password, as they are after `steps`.
        """
        self._context, self._steps, self._servers = context, steps, servers
        self._plan = plan = context.plan.delivery
        self._bundles, self._credentials = bundles, credentials
        self._passwords = {name: passwords[name] for name in plan.hold.users if name in passwords}
        self._later: list[asyncio.Future[None]] = []
        self.left = self.done = pulumi.Output.from_input(plan.rotations)
        if context.capabilities.is_preview:
            # Which rotations stay open depends on which servers answer. Preview them as unknown, so
            # that a saved plan is valid either way.
            if plan.hold:
                self.left = self.left.apply(lambda _: cast("Any", pulumi.UNKNOWN))
        elif (plan.clients or plan.hold) and context.capabilities.changes_machines:
            # Open the SSH connections to the clients' servers early, to save time. Skip that during
            # a hold, and during an operation on the members, whose logins through the same bastion
            # could be delayed by a server that does not answer.
            if run.keeps_connections() and not (context.plan.has_operation or plan.hold):
                self._later.append(asyncio.ensure_future(self._log_in()))
            left: pulumi.Output[CredentialRotations] = pulumi.Output.from_input(self._deliver())
            self.done = left.apply(lambda _: asyncio.gather(*self._later))
            if plan.hold:
                self.left = left

    def accepted_password(self, user: str, declared: pulumi.Output[str]) -> pulumi.Output[str]:
        """Return the password that etcd accepts for a user after this update."""
        if user not in self._passwords:
            return declared

        def choose(known: Sequence[Any]) -> str:
            rotation = known[1].for_client(user)
            return str(rotation.passwords[0] if rotation and rotation.passwords else known[0])

        return pulumi.Output.all(declared, self.left).apply(choose)

    async def _log_in(self) -> None:
        """Open the first shared connections while Pulumi compares the steps with its state."""
        deliveries = await self._servers()
        logins = dict.fromkeys(each.login for d in deliveries.values() for each in d.servers)
        for login in [*logins][:MOST_AT_ONCE]:
            if login.uses_openssh and not (login.obstacle or login.lacks_host_key):
                run.current().connections.hold(login)

    async def _deliver(self) -> CredentialRotations:
        line = run.current().invoked.line
        if not line.is_update:
            return self._plan.rotations
        has_failed = await ordering.find_unfinished(self._steps).future() or self._has_failed_step()
        ran = [await rerun_triggers.has_run(step) for step in self._steps]
        # With --expect-no-changes, deliver only if a step has run. Pulumi does not see a delivery,
        # so its check would pass although files on the servers changed.
        must_not_change = line.is_on("expect-no-changes") and not any(ran)
        prepared = await self._prepare()
        if prepared and line.is_whole_update and not (has_failed or must_not_change):
            return await self._carry_out(*prepared)
        if any(ran) or self._plan.hold:
            self._warn_undelivered("this update is limited or incomplete")
        self._fail_for(self._find_lasting_access(self._plan.rotations), None)
        if not prepared:
            return self._plan.rotations
        procedure = Procedure(*prepared)
        await asyncio.to_thread(procedure.find_passwords)
        return procedure.left

    def _has_failed_step(self) -> bool:
        """Return whether one of the cluster's steps has failed in this run.

        The outputs do not show this, because a step that fails in an update may keep its previous
        outputs.
        """
        failed = run.current().failed
        return any(step.pulumi_resource_name in failed for step in self._steps)

    async def _prepare(self) -> tuple[Goal, Site] | None:
        """Return the arguments of `Procedure`, or None if a step has left a value unknown."""
        context, plan = self._context, self._plan
        known = await pulumi.Output.all(
            self._bundles(), self._passwords, context.owner, context.root.logins, *self._credentials
        ).future()
        if known is None or None in known:
            return None
        bundles, passwords, owner, logins, *credentials = known
        updated = primaries.updated_cluster(context.cluster, *credentials)
        hints = {each.permission.key for each in plan.clients}
        hints |= {each.keys for each in plan.rotations.unfinished}

        def read_scopes() -> ScopesReading:
            with scopes.ScopeReader(updated, {}) as reader:
                return reader.read(hints)

        access = HeldAccess(context.plan, owner, logins)
        new = tuple(endpoints_of_new_voters(context.plan).values())
        goal = Goal(plan, bundles, passwords, context.cluster.settings.accept_demotion, new)
        return goal, Site(access, visit.visit, read_scopes, display.progress)

    async def _carry_out(self, goal: Goal, site: Site) -> CredentialRotations:
        servers = asyncio.ensure_future(self._servers())
        declared = self._context.cluster.settings.deliveries
        may_be_circular = goal.passwords and not all(d.is_complete for d in declared.values())
        await asyncio.wait([servers], timeout=_OUTPUTS_SECONDS if may_be_circular else None)
        is_resolved = servers.done()
        # If `hosts` has not resolved in time, assume that the servers of the last update are the
        # ones that use the old password.
        known = {n for n, d in self._context.plan.previous.deliveries.items() if d.is_complete}
        recorded = {
            name: replace(each, is_complete=each.is_complete or name in known)
            for name, each in declared.items()
        }
        procedure = Procedure(
            _with_servers(goal, servers.result() if is_resolved else recorded), site
        )
        running = self._start(procedure)
        # Deliver in parallel with the deletions only in a Python program. The plugin for other
        # languages is not told when the deletions end.
        is_program = pulumi.runtime.get_root_resource() is not None
        if self._context.plan.deletes_instances and is_program and not self._plan.hold:
            interceptor.update_end().after(After.DELIVERY, partial(_wait_for, running))
        else:
            await asyncio.wrap_future(running)
            self._fail_for(self._find_lasting_access(procedure.left), procedure)
        if not is_resolved:
            self._later.append(asyncio.ensure_future(self._catch_up(procedure, servers)))
        return procedure.left

    def _find_lasting_access(self, left: CredentialRotations) -> list[CredentialRotation]:
        """Return the open rotations for which this update fails.

        One step of a recovery is enough to only warn, because a held login counts as an ordinary
        change of users in every update. The plugin for other languages only warns too, because it
        could fail only before the deletions.
        """
        patroni, plan = self._context.patroni, self._plan
        if (patroni and patroni.waits_for_no_server) or pulumi.runtime.get_root_resource() is None:
            return []
        return [each for each in left.unfinished if access_to_end(each, plan.users, plan.revoked)]

    def _fail_for(self, lasting: Sequence[CredentialRotation], done: Procedure | None) -> None:
        """Fail the update after its deletions, unless `lasting` is empty."""
        context = self._context

        def explain(is_applied: bool) -> Iterator[str]:
            if is_applied:
                text = f"Cluster {context.cluster.name}: the steps have finished."
                display.show(Message(text, code=FAILS_WHEN_APPLIED, rank=Rank.NOTE))
                failure = closing_lines.describe_failure(self._plan, lasting, done)
                yield render(join(": ", [context.plan.place, failure]), context.cluster.terms)

        if lasting:
            interceptor.update_end().after(After.LASTING_ACCESS, explain)

    async def _catch_up(self, first: Procedure, servers: Awaitable[_Servers]) -> None:
        """Deliver to the servers whose `hosts` resolved too late for the first delivery.

        These servers get the same password as the stack's outputs.
        """
        deliveries = await servers
        served = {place for place, each in first.deployer.reports.items() if each.has_answered}
        places = {
            ClientOnServer(name, e.address) for name, d in deliveries.items() for e in d.servers
        }
        # If one client of a server was missed, deliver to all clients of that server. A request
        # that omits a client would make the server take it for the previous name of another client.
        missing = {each.address for each in places - served}
        late = {
            name: replace(each, servers=tuple(s for s in each.servers if s.address in missing))
            for name, each in deliveries.items()
        }
        bundles = {
            name: replace(each, password=held.passwords[0])
            for name, each in first.goal.bundles.items()
            if name in first.goal.passwords
            and (held := first.left.for_client(name))
            and held.passwords
        }
        plan = replace(first.goal.plan, rotations=CredentialRotations())
        bundles = {**first.goal.bundles, **bundles}
        goal = Goal(plan, bundles, {}, new_endpoints=first.goal.new_endpoints)
        second = Procedure(_with_servers(goal, late), first.site)
        second.deployer.reports |= first.deployer.reports
        await asyncio.wrap_future(self._start(second))

    def _start(self, procedure: Procedure) -> Future[None]:
        def run_and_report() -> None:
            with self._warn_on_crash():
                procedure.run()
            self.has_released |= procedure.has_released
            if procedure.has_acted or procedure.deployer.has_acted:
                run.current().has_acted = True
            self._report(procedure)

        pool = ThreadPoolExecutor(1)
        running = pool.submit(copy_context().run, run_and_report)
        pool.shutdown(wait=False)
        return running

    def _report(self, procedure: Procedure) -> None:
        with self._warn_on_crash():
            if lines := [*closing_lines.describe_changes(procedure)]:
                display.summary("\n".join(lines), code=DELIVERED)
            for text in closing_lines.notes(procedure):
                display.show(Message(text, rank=Rank.MINOR))
            for task in closing_lines.next_steps(procedure, self._context.plan):
                display.show(task)
        with self._warn_on_crash():
            unreached = warn_of_new_voters(self._context.plan, procedure.deployer.probe_failures)
            fails = bool(self._find_lasting_access(procedure.left))
            warnings = [*closing_lines.warnings(procedure, fails=fails), *unreached]
            for warning in warnings:
                display.show(warning.map_texts(partial(render, terms=self._context.cluster.terms)))

    @contextmanager
    def _warn_on_crash(self) -> Iterator[None]:
        try:
            yield
        except WorkstationError as error:
            run.current().has_acted = True
            self._warn_undelivered(str(error))
        except Exception as error:  # noqa: BLE001 - the deletions must still run
            run.current().has_acted = True
            self._warn_undelivered(f"the delivery has met an {crashes.describe(error)}")

    def _warn_undelivered(self, reason: str) -> None:
        warning = Text(
            "{place}: the servers of its clients may lack their new files, because {reason}."
            "{held} {fix}.",
            place=self._context.plan.place,
            reason=reason,
            held=" The logins and certificates that they use stay valid."
            if self._plan.hold
            else "",
            fix=Remedy("Run {up} for the whole stack", up=UP),
        )
        display.warn(render(warning, self._context.cluster.terms))


def _with_servers(goal: Goal, servers: _Servers) -> Goal:
    clients = (replace(each, delivery=servers[each.name]) for each in goal.plan.clients)
    return replace(goal, plan=replace(goal.plan, clients=tuple(clients)))


def _wait_for(running: Future[None], _is_applied: bool) -> list[str]:
    running.result()
    return []  # Such a delivery has no hold, so it cannot fail the update.
