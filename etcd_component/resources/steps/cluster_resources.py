"""The resources of one cluster, registered in the order of an update."""

import hashlib
from collections.abc import Mapping, Sequence
from functools import partial
from typing import Any

import pulumi

from etcd_component.model import resource_names, resource_types
from etcd_component.monitoring import bundle
from etcd_component.monitoring.monitored_cluster import MonitoredCluster
from etcd_component.plan.patroni.types import DepartureKind
from etcd_component.plan.types import ClusterPlan
from etcd_component.render.client_files import ClientBundle
from etcd_component.render.desired_state import cluster_document
from etcd_component.resources.delivery.after_steps import Deliveries
from etcd_component.resources.engine import clock, ordering, random_values, transport
from etcd_component.resources.engine.transport import StepCommand
from etcd_component.resources.guards import deferral
from etcd_component.resources.guards.known_members import wait_before
from etcd_component.resources.guards.trust_change import TrustGuard
from etcd_component.resources.messages import primaries, reachability, update_summary
from etcd_component.resources.steps import access, adoption, fenced_machines, leader_zone, restore
from etcd_component.resources.steps.client_certificates import ClientCertificates
from etcd_component.resources.steps.commands import persisted_value
from etcd_component.resources.steps.context import ClusterContext
from etcd_component.resources.steps.instance import (
    Instance,
    Sources,
    member,
    move,
    services,
    unfinished_destroy,
)
from etcd_component.resources.steps.pki import Pki
from etcd_component.resources.steps.root_password import root_credentials
from etcd_component.resources.steps.servers import Servers
from etcd_component.shared.machine.node_services import Moment
from etcd_component.shared.machine.paths import FINAL_SNAPSHOTS


class ClusterResources:
    """The children of an `EtcdCluster`, which documents the attributes."""

    steps: Sequence[pulumi.Resource]
    """The resources that succeed in a complete update."""
    settled: pulumi.Input[Sequence[pulumi.Resource]]
    """Lasting steps that resolve once the update has placed the leader, and members may leave."""

    def __init__(
        self,
        parent: pulumi.Resource,
        plan: ClusterPlan,
        sources: Mapping[str, Sources],
        servers: Servers,
        *,
        is_retained: bool = False,
    ) -> None:
        """Register the plan. `sources` are by instance name, and an inventory has none."""
        self.plan, self.servers, self._is_retained = plan, servers, is_retained
        self.model = args = plan.cluster
        self.members = args.member_addresses
        # An inherited `protect` would also forbid renewals and the removal of users.
        self._child = pulumi.ResourceOptions(parent=parent, protect=False)
        self._protected = pulumi.ResourceOptions(parent=parent, protect=args.settings.safeguard)
        self._done: list[pulumi.Resource] = []
        self._mark = transport.mark(parent, args.name, args.transport)

        clients = self._recall_clients()
        self._context = context = self._create_credentials(clients)
        missed = fenced_machines.record(context, self._child)
        self._instances = instances = self._create_instances(sources)
        bootstrap = self._bootstrap()
        prepared = [instance.certified for instance in instances.values()]
        passwords = access.user_passwords(context, self._child)
        restored = restore.register(context, instances, passwords, [*self._done, *prepared])
        self._done += restored
        self._restore_steps = restored
        certified = self._issue_client_certificates(clients, prepared)
        members, rollouts, lost = self._change_members(bootstrap, certified)
        reachability.report(plan, members, list(rollouts.values()))
        update_summary.report(plan, members, rollouts, [*restored, *lost])
        # Before the next step, which marks the destroy as taken back.
        self._done += self._leave_after_destroy()
        declared = self._grant_access(members, passwords)
        self._install_services(declared, rollouts)
        self._rotate_authorities(certified, rollouts)
        # Last, when all else has succeeded: nothing brings this data back.
        self._done += restore.clean_up(args, instances, self._done)
        self._done += restore.record(context, self._done, self._child)
        self._done += adoption.finish(context, instances, self._done, self._child)
        self.steps = [*self._done, self.client.resource, self.monitoring_client.resource]
        placed = leader_zone.with_leader_placed(context, self._lasting(self.steps))
        self.settled = self._settle(placed)
        self._deliver(declared.passwords, placed)
        # For `status`. Known once it is applied: what an update has not reached yet is no drift.
        self.desired = self._users_exist.apply(lambda _: cluster_document(args))
        # A refused destroy still deletes what no protected resource depends on. Not when the
        # safeguard is lifted: the guard of a dead machine must not keep the cluster protected.
        self._guarded = [
            *clients.values(),
            *([*instances.values(), *missed] if args.settings.safeguard else ()),
        ]

    def _lasting(self, steps: Sequence[pulumi.Resource]) -> list[pulumi.Resource]:
        """Return the steps except those of a restore, on which the next update would not depend."""
        return [step for step in steps if step not in self._restore_steps]

    def _leave_after_destroy(self) -> list[pulumi.Resource]:
        if not self.plan.unfinished_destroy:
            return []
        opts = self._child.merge(wait_before(self.plan, DepartureKind.REMOVAL, self._done))
        return unfinished_destroy.leave(self._context, self._done, opts)

    def _settle(self, placed: pulumi.Input[Sequence[pulumi.Resource]]) -> Any:
        opts = pulumi.ResourceOptions(depends_on=placed)
        opts = opts.merge(wait_before(self.plan, DepartureKind.LOSS, self.steps))
        if not self.plan.unfinished_destroy:
            opts = opts.merge(wait_before(self.plan, DepartureKind.REMOVAL, self.steps))
        return opts.depends_on

    def _deliver(
        self, declared: Mapping[str, pulumi.Output[str]], placed: pulumi.Input[Any]
    ) -> None:
        """Bring the clients their files, and then say what has become of PostgreSQL."""
        context, bundles = self._context, partial(self._bundles, declared)
        credentials = self.ca_cert, self.client.certificate, self.client.key, context.root.password
        self.deliveries = deliveries = Deliveries(
            context, self.steps, self.servers.resolved, bundles, declared, credentials
        )
        self.passwords = {user: deliveries.accepted(user, each) for user, each in declared.items()}
        finished = pulumi.Output.all(deliveries.done, placed)
        primaries.report(self.plan, self.steps, finished, *credentials)

    def _recall_clients(self) -> dict[str, ClientCertificates]:
        """Return the declared clients by name, with the certificates issued to them so far."""
        certificates = self.plan.pki.certificates.clients
        return {
            client.name: ClientCertificates(client, certificates[client.name], self._child)
            for client in self.model.settings.clients
        }

    def _create_credentials(self, clients: Mapping[str, ClientCertificates]) -> ClusterContext:
        """Register the CAs, the stack's ID and root's password."""
        revoked = [client.revoked for client in clients.values()]
        pki = Pki(self.model, self.plan.pki, self.plan.delivery, revoked, self._protected)
        name = resource_names.record(self.model.name, "owner")
        # This wait precedes all steps, because a new certificate already lacks the former address.
        first = self._protected.merge(wait_before(self.plan, DepartureKind.NEW_ENDPOINT))
        reading, now = clock.read(self.plan, first)
        # Only some updates use the clock, or the owner in root's password, but all wait for them:
        # with `--target`, the engine fails if a recorded dependency is registered too late.
        self._owner = random_values.stash(
            name, random_values.identifier, ordering.after([reading], self._protected)
        )
        owner = self._owner.output
        root = root_credentials(
            self.model,
            self.plan.access.root,
            owner,
            ordering.after([self._owner], self._child),
        )
        self.root_password = root.password
        return ClusterContext(self.plan, pki, self._owner, root, now, self._is_retained, self._mark)

    def _create_instances(self, sources: Mapping[str, Sources]) -> dict[str, Instance]:
        """Prepare all nodes, and remove the members that would block a join.

        etcd adds no member while a voter is down. So lost members are removed first, and those that
        were announced to the cluster and never started.
        """
        model, context = self.model, self._context
        retained = self._child.merge(pulumi.ResourceOptions(retain_on_delete=True))
        unjoined = {each.name: each for each in self.plan.unjoined_removals}
        instances: dict[str, Instance] = {}
        removed: dict[str, pulumi.Resource] = {}
        recorded = adoption.record(context, self._child)
        trust = TrustGuard(context, restarts=False)
        # Another member removes the unjoined ones before their nodes are uninstalled.
        for instance in sorted(model.instances, key=lambda instance: instance.name in unjoined):
            name, after = instance.name, [*recorded]
            if name in unjoined:
                removed[name] = member.remove(instances, unjoined[name], "former")
                after.append(removed[name])
            opts = retained if instance.lost else self._child
            order = adoption.guard_order(context, [each.guard for each in instances.values()])
            instances[name] = Instance(
                self.plan.members[name],
                context,
                sources.get(name, Sources()),
                after,
                opts,
                guard_order=order,
                certificate_order=trust.before(
                    name, [each.certified for each in instances.values()]
                ),
                backups=[step for each in instances.values() for step in each.backed_up],
            )
        for name in sorted(unjoined.keys() - instances.keys()):
            removed[name] = member.remove(instances, unjoined[name], "former")
        self._done += removed.values()
        return {instance.name: instances[instance.name] for instance in model.instances}

    def _bootstrap(self) -> pulumi.Stash:
        """Record the cluster token and the founding members, once and for all."""
        model, context = self.model, self._context
        corrected = self.plan.bootstrap.is_corrected
        # Recorded after the preflight of all nodes, which finds a wrong address. Pulumi does not
        # replace a protected resource.
        own = ordering.after(
            [instance.checked for instance in self._instances.values()],
            pulumi.ResourceOptions(
                # All nodes depend on the owner: without it, the whole cluster is destroyed.
                depends_on=[self._owner],
                protect=False if corrected else None,
                # Otherwise `--replace` would make all members leave, and join again.
                delete_before_replace=not corrected,
            ),
        )
        # Each bootstrap has its own, so that members of an earlier one are of another cluster.
        token = pulumi.Output.format("{} {}", context.owner, context.now).apply(
            lambda text: f"{model.name}-{hashlib.sha256(text.encode()).hexdigest()[:8]}"
        )
        record, opts = [ordering.awaited(token), *model.founders], self._protected.merge(own)
        return context.remember("bootstrap", record, opts, permanent=not corrected)

    def _change_members(
        self, bootstrap: pulumi.Stash, certified: Sequence[pulumi.Resource]
    ) -> tuple[dict[str, StepCommand], dict[str, StepCommand], list[StepCommand]]:
        """Move, join and restart the members. Return the joins, the rollouts and the removals.

        In a deferral, the serving voters come last, behind a barrier that ends the update.
        """
        plan, context, instances = self.plan, self._context, self._instances
        serving = plan.deferral.serving if plan.deferral else ()
        first = {name: each for name, each in instances.items() if name not in serving}
        self._done += move.register(context, first, self._done)
        lost = [member.remove(instances, each, "lost", self._done) for each in plan.lost_removals]
        self._done += [*lost, *leader_zone.configure(plan, instances.values())]
        members, rollouts = self._join(first, bootstrap), self._roll_out(first)
        if plan.deferral:
            last = {name: each for name, each in instances.items() if name in serving}
            installed = (step for each in last.values() for step in each.installed)
            awaited = [*self._done, *installed, *certified]
            self._done.append(deferral.barrier(context, plan.deferral, awaited))
            self._done += move.register(context, last, self._done)
            members |= self._join(last, bootstrap)
            rollouts |= self._roll_out(last)
        return members, rollouts, lost

    def _join(
        self, instances: Mapping[str, Instance], bootstrap: pulumi.Stash
    ) -> dict[str, StepCommand]:
        """Join or adopt these instances. Return the Commands by instance name."""
        members = (self._take_over if self.plan.adopting else self._add)(instances, bootstrap)
        self._done += members.values()
        return members

    def _add(
        self, instances: Mapping[str, Instance], bootstrap: pulumi.Stash
    ) -> dict[str, StepCommand]:
        """Join the voters, then the learners."""
        removed = list(self._done)
        voters = {
            voter.name: member.join(instances[voter.name], bootstrap, removed)
            for voter in self.model.voters
            if voter.name in instances
        }
        return {
            name: voters.get(name) or member.join(instance, bootstrap, [*removed, *voters.values()])
            for name, instance in instances.items()
        }

    def _take_over(
        self, instances: Mapping[str, Instance], bootstrap: pulumi.Stash
    ) -> dict[str, StepCommand]:
        """Adopt one running member after another, voters first, once all nodes are prepared."""
        ready = [step for e in self._instances.values() for step in (e.guard, *e.installed)]
        members: dict[str, StepCommand] = {}
        for name in sorted(instances, key=lambda name: instances[name].steps.model.learner):
            after = [*self._done, *ready, *members.values()]
            members[name] = member.join(instances[name], bootstrap, after)
        return members

    def _roll_out(self, instances: Mapping[str, Instance]) -> dict[str, StepCommand]:
        """Restart one member at a time, once all have joined. Return the Commands by instance.

        In a new cluster they restart nothing, so they check all members at once.
        """
        joined = self._lasting(self._done)
        rollouts: dict[str, StepCommand] = {}
        trust = TrustGuard(self._context, restarts=True)
        known = wait_before(self.plan, DepartureKind.RESTART, joined)
        for name, instance in instances.items():
            earlier = () if self.plan.bootstrap.is_first_attempt else rollouts.values()
            order = ordering.after([*self._restore_steps, *earlier])
            # These guard Patroni's way to a serving voter, and a deferral restarts none.
            if not self.plan.deferral:
                order = order.merge(trust.before(name, [*joined, *earlier])).merge(known)
            rollouts[name] = member.roll_out(instance, joined, order)
        self._done += rollouts.values()
        return rollouts

    def _grant_access(
        self, members: Mapping[str, StepCommand], passwords: dict[str, pulumi.Output[str]]
    ) -> access.DeclaredAccess:
        """Enable authentication, then create the declared roles and users."""
        first = self.model.voters[0].name
        steps = self._instances[first].steps
        after = self._child.merge(pulumi.ResourceOptions(depends_on=self._lasting(self._done)))
        enabled = access.enable_authentication(steps, ordering.after(self._restore_steps, after))
        declared = access.DeclaredAccess(steps, members[first], enabled, passwords, self._child)
        self._users_exist = pulumi.Output.all(*(command.urn for command in declared.done))
        self._done += [enabled, *declared.done]
        self._done += adoption.authenticated(self._context, enabled, self._child)
        return declared

    def _install_services(
        self, declared: access.DeclaredAccess, rollouts: Mapping[str, StepCommand]
    ) -> None:
        """Install the services that need a running cluster."""
        awaited = {
            Moment.USERS: declared.done[-1:],
            Moment.ROLLOUT: [*rollouts.values(), declared.enabled],
        }
        passwords = declared.desired_passwords
        for model in self.model.present:
            instance = self._instances[model.name]
            for moment, earlier in awaited.items():
                opts = ordering.after(earlier, instance.service_options)
                self._done += services.register(instance.steps, moment, opts, passwords)

    def _issue_client_certificates(
        self, clients: Mapping[str, ClientCertificates], certified: Sequence[pulumi.Resource]
    ) -> list[pulumi.Resource]:
        """Issue certificates to clients; returns what is done when all certificates are in place.

        Members come first, in `certified`: a node refuses certificates that would cut members off,
        and clients must not get those either.
        """
        pki, after = self._context.pki, ordering.after(certified, self._child)
        self.client_urls = ",".join(self.model.client_urls)
        self.endpoints = list(self.model.endpoints)
        self.ca_cert = pulumi.Output.all(
            pki.bundle, *(resource.urn for resource in certified)
        ).apply(lambda known: known[0])
        self.client = pki.issue(self.plan.pki.certificates.admin, after)
        self.monitoring_client = pki.issue(self.plan.pki.certificates.monitoring, after)
        self.clients = {name: client.certify(pki, certified) for name, client in clients.items()}
        identities = (self.client, self.monitoring_client, *self.clients.values())
        return [*certified, *(identity.resource for identity in identities)]

    def _rotate_authorities(
        self, certified: Sequence[pulumi.Resource], rollouts: Mapping[str, StepCommand]
    ) -> None:
        """Record the step of a CA rotation that this run completes, for `plan.pki.ca_rotation`.

        `certified` are done when all certificates are installed, `rollouts` when every member runs
        with the trusted CAs.
        """
        name, rotation = self.model.name, self.plan.pki.rotation

        def complete(step: str, *after: pulumi.Resource) -> None:
            self._done.append(
                persisted_value(step, "done", opts=ordering.after(after, self._child))
            )

        if rotation.is_certified:
            complete(resource_names.record(name, "certified"), *certified, *rollouts.values())
        if rotation.signer:
            complete(resource_names.ca_step(name, [rotation.signer], "signs"), *certified)
        if rotation.trusted:
            complete(resource_names.ca_step(name, rotation.trusted, "trusted"), *rollouts.values())

    def add_safeguard(self, finished: pulumi.Resource) -> None:
        """Register the resource that the engine refuses to delete while `etcd_safeguard` is true.

        It depends on all others, so `pulumi destroy` meets it first.
        """
        opts = self._protected.merge(pulumi.ResourceOptions(depends_on=[finished, *self._guarded]))
        name = resource_names.safeguard(self.model.name)
        pulumi.ComponentResource(resource_types.SAFEGUARD, name, None, opts)

    def add_final_snapshot(self) -> None:
        """Say in the preview of `pulumi destroy`, which shows types and names only, what it keeps.

        The nodes take the snapshot when they are uninstalled. A changed setting renames this line.
        """
        cluster = self.model
        kept = f"{cluster.name}: a destroy keeps one in {FINAL_SNAPSHOTS} on each node"
        omitted = f"{cluster.name}: a destroy takes none"
        takes_one = cluster.settings.keeps_final_snapshot and not self._is_retained
        name, other = (kept, omitted) if takes_one else (omitted, kept)
        opts = self._protected.merge(pulumi.ResourceOptions(aliases=[pulumi.Alias(name=other)]))
        pulumi.ComponentResource(resource_types.FINAL_SNAPSHOT, name, None, opts)

    @property
    def client_bundles(self) -> pulumi.Output[dict[str, Any]]:
        """Return each client's credentials and configuration by name, once it can log in."""
        return self._bundles(self.passwords).apply(
            lambda bundles: {name: each.output for name, each in bundles.items()}
        )

    def _bundles(
        self, passwords: Mapping[str, pulumi.Output[str]]
    ) -> pulumi.Output[dict[str, ClientBundle]]:
        declared = self.model.settings.clients
        no_password = self._users_exist.apply(lambda _: "")
        credentials = [
            pulumi.Output.all(
                passwords.get(client.name, no_password),
                self.ca_cert,
                self.clients[client.name].certificate,
                self.clients[client.name].key,
            )
            for client in declared
        ]
        return pulumi.Output.secret(
            pulumi.Output.all(*credentials).apply(
                lambda known: {
                    client.name: ClientBundle.for_client(client, self.model, *values)
                    for client, values in zip(declared, known, strict=True)
                }
            )
        )

    @property
    def user_passwords(self) -> pulumi.Output[dict[str, str]]:
        """Return the passwords of declared users and clients, by name."""
        return pulumi.Output.secret(pulumi.Output.all(**self.passwords))

    @property
    def monitored(self) -> pulumi.Output[MonitoredCluster]:
        """Return what a monitor needs to know. The value is secret, because it includes a key."""
        identity = self.monitoring_client
        return pulumi.Output.secret(
            pulumi.Output.all(self.ca_cert, identity.certificate, identity.key).apply(
                lambda known: MonitoredCluster.from_model(self.model, *known)
            )
        )

    @property
    def monitoring(self) -> pulumi.Output[dict[str, Any]]:
        """Return values and ready-made files for the user's own monitoring system."""
        return self.monitored.apply(bundle.output)
