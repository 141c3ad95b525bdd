"""The resources of one cluster, in the order of an update."""

import hashlib
from collections.abc import Mapping, Sequence
from typing import Any

import pulumi
from pulumi_command import remote

from etcd_component.model import Cluster, resource_names, resource_types
from etcd_component.monitoring import bundle
from etcd_component.monitoring.monitored_cluster import MonitoredCluster
from etcd_component.plan import ca_rotation, moves
from etcd_component.render.client_files import ClientBundle
from etcd_component.resources import (
    access,
    adoption,
    clock,
    desired_state,
    generated,
    ordering,
    outcome,
    reachability,
    restore,
)
from etcd_component.resources.client_certificates import Client
from etcd_component.resources.commands import persisted_value
from etcd_component.resources.context import ClusterContext
from etcd_component.resources.final_snapshot import FinalSnapshot
from etcd_component.resources.instance import Instance, Sources, files, member, move
from etcd_component.resources.pki import Pki
from etcd_component.resources.root_password import root_credentials
from etcd_component.state import failed_bootstrap
from etcd_component.state.last_update import LastUpdate


class ClusterResources:
    """Registers the children of an `EtcdCluster`, which documents the attributes."""

    steps: Sequence[pulumi.Resource]
    """The resources that succeed in a complete update."""

    def __init__(
        self,
        parent: pulumi.Resource,
        args: Cluster,
        previous: LastUpdate,
        sources: Mapping[str, Sources],
    ) -> None:
        """`sources` are by instance name; a cluster from an inventory has none."""
        self._previous = previous
        self._sources = sources
        self.model = args
        # An inherited `protect` would also forbid renewals and the removal of users.
        self._child = pulumi.ResourceOptions(parent=parent, protect=False)
        self._protected = pulumi.ResourceOptions(parent=parent, protect=args.settings.safeguard)
        self._done: list[pulumi.Resource] = []

        clients = self._recall_clients()
        context = self._create_credentials(clients)
        instances = self._create_instances(context)
        bootstrap = self._bootstrap(context, instances)
        restored = self._restore(context, instances)
        self._done += move.register(context, instances, self._done)
        self._remove_lost(instances)
        join = self._take_over if context.adopting else self._join
        members = join(instances, bootstrap)
        rollouts = self._roll_out(instances)
        moving = {each.name for each in moves.unfinished(previous, args)}
        settled = {name: command for name, command in members.items() if name not in moving}
        reachability.report(args, settled, list(rollouts.values()))
        outcome.report(previous, args, members, rollouts, restored)
        declared = self._grant_access(context, members)
        self._schedule_backups(instances, declared)
        self._schedule_defragmentation(instances, declared)
        self._provide_pigsty_paths(instances, list(rollouts.values()))
        certified = self._issue_client_certificates(context.pki, clients, instances)
        self._rotate_authorities(certified, rollouts)
        # Last, when all else has succeeded: nothing brings this data back.
        self._done += restore.clean_up(args, instances, self._done)
        self._done += restore.record(self._previous, args, self._done, self._child)
        self._done += adoption.finish(context, instances, self._done, self._child)
        self.steps = [*self._done, self.client.resource, self.monitoring_client.resource]
        self.desired = desired_state.access(args, declared.done)
        # A refused destroy still deletes what no protected resource depends on. Not when the
        # safeguard is lifted: the guard of a dead machine must not keep the cluster protected.
        self._guarded = [
            *clients.values(),
            *(instances.values() if args.settings.safeguard else ()),
        ]

    def _after(self, resources: Sequence[pulumi.Resource]) -> pulumi.ResourceOptions:
        return self._child.merge(pulumi.ResourceOptions(depends_on=list(resources)))

    def _recall_clients(self) -> dict[str, Client]:
        """The declared clients by name, with the certificates issued to them so far."""
        return {
            client.name: Client(
                resource_names.client(self.model.name, client.name), client, self._child
            )
            for client in self.model.settings.clients
        }

    def _create_credentials(self, clients: Mapping[str, Client]) -> ClusterContext:
        """The CAs, the stack's ID and root's password."""
        revoked = [client.revoked for client in clients.values()]
        pki = Pki(self.model, self._previous, revoked, self._protected)
        name = resource_names.record(self.model.name, "owner")
        reading, now = clock.read(self._previous, self.model, self._protected)
        # Only some updates use the clock, or the owner in root's password, but all wait for them:
        # with `--target`, the engine fails if a recorded dependency is registered too late.
        self._owner = generated.stash(
            self._previous, name, generated.identifier, ordering.after([reading], self._protected)
        )
        owner = self._owner.output
        root = root_credentials(
            self._previous, self.model, owner, ordering.after([self._owner], self._child)
        )
        self.root_password = root.password
        restored = restore.number(self._previous, self.model)
        return ClusterContext(self.model, self._previous, pki, owner, root, now, restored)

    def _create_instances(self, context: ClusterContext) -> dict[str, Instance]:
        """Prepare all nodes, and remove the members that would block a join.

        etcd adds no member while a voter is down. So lost members are removed first, and those that
        were announced to the cluster and never started.
        """
        model = self.model
        retained = self._child.merge(pulumi.ResourceOptions(retain_on_delete=True))
        unjoined = failed_bootstrap.unjoined(self._previous, model)
        instances: dict[str, Instance] = {}
        removed: dict[str, pulumi.Resource] = {}
        recorded = adoption.record(context, self._child)
        # Another member removes the unjoined ones before their nodes are uninstalled.
        for instance in sorted(
            model.instances, key=lambda instance: instance.name in unjoined.urls
        ):
            if instance.name in unjoined.urls:
                url = unjoined.urls[instance.name]
                removed[instance.name] = member.remove(
                    instances[unjoined.remover], instance.name, url, "former"
                )
            after = [removed[instance.name]] if instance.name in removed else []
            sources = self._sources.get(instance.name, Sources())
            opts = retained if instance.lost else self._child
            order = adoption.guard_order(context, [each.guard for each in instances.values()])
            instances[instance.name] = Instance(
                instance, context, sources, [*recorded, *after], opts, guard_order=order
            )
        for name in sorted(unjoined.urls.keys() - instances.keys()):
            removed[name] = member.remove(
                instances[unjoined.remover], name, unjoined.urls[name], "former"
            )
        self._done += removed.values()
        return {instance.name: instances[instance.name] for instance in model.instances}

    def _restore(
        self, context: ClusterContext, instances: Mapping[str, Instance]
    ) -> list[remote.Command]:
        """Restore the cluster if `etcd_restore` asks for it; the Commands that replace data."""
        prepared = [instance.certified for instance in instances.values()]
        steps = restore.register(context, instances, [*self._done, *prepared])
        self._done += steps
        return steps

    def _remove_lost(self, instances: Mapping[str, Instance]) -> None:
        """Remove the members whose machines are lost.

        Before the cluster is formed, no member knows them. A restored cluster has a quorum again.
        """
        if self._previous.is_formed(self.model.name):
            survivor = instances[restore.seed(self._previous, self.model)]
            self._done += [
                member.remove(survivor, instance.name, instance.peer_url, "lost", self._done)
                for instance in self.model.instances
                if instance.lost
            ]

    def _bootstrap(
        self, context: ClusterContext, instances: Mapping[str, Instance]
    ) -> pulumi.Stash:
        """Record the cluster token and the founding members, once and for all."""
        model = self.model
        corrected = failed_bootstrap.founders_changed(self._previous, model)
        # Recorded after the preflight of all nodes, which finds a wrong address. Pulumi does not
        # replace a protected resource.
        own = ordering.after(
            [instance.checked for instance in instances.values()],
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
        return persisted_value(
            self._previous,
            resource_names.record(model.name, "bootstrap"),
            [token, *model.founders],
            permanent=not corrected,
            opts=pulumi.ResourceOptions.merge(self._protected, own),
        )

    def _join(
        self, instances: Mapping[str, Instance], bootstrap: pulumi.Stash
    ) -> dict[str, remote.Command]:
        """Join the voters, then the learners; the Commands by instance name."""
        removed = list(self._done)
        voters = {
            voter.name: member.join(instances[voter.name], bootstrap, removed)
            for voter in self.model.voters
        }
        members = {
            name: voters.get(name) or member.join(instance, bootstrap, [*removed, *voters.values()])
            for name, instance in instances.items()
        }
        self._done += members.values()
        return members

    def _take_over(
        self, instances: Mapping[str, Instance], bootstrap: pulumi.Stash
    ) -> dict[str, remote.Command]:
        """Adopt one running member after another, voters first, once all nodes are prepared."""
        ready = [step for each in instances.values() for step in (each.guard, *each.installed)]
        members: dict[str, remote.Command] = {}
        for model in sorted(self.model.instances, key=lambda instance: instance.learner):
            after = [*self._done, *ready, *members.values()]
            members[model.name] = member.join(instances[model.name], bootstrap, after)
        self._done += members.values()
        return members

    def _roll_out(self, instances: Mapping[str, Instance]) -> dict[str, remote.Command]:
        """Restart one member at a time, once all have joined; the Commands by instance name."""
        joined = list(self._done)
        rollouts: dict[str, remote.Command] = {}
        for name, instance in instances.items():
            rollouts[name] = member.roll_out(instance, after=[*joined, *rollouts.values()])
        self._done += rollouts.values()
        return rollouts

    def _grant_access(
        self, context: ClusterContext, members: Mapping[str, remote.Command]
    ) -> access.DeclaredAccess:
        """Enable authentication, then create the declared roles and users."""
        enabled = access.enable_authentication(context, self._after(self._done))
        first = members[self.model.voters[0].name]
        declared = access.DeclaredAccess(context, first, enabled, self._child)
        self.passwords = declared.passwords
        self._done += [enabled, *declared.done]
        self._done += adoption.authenticated(self._previous, self.model, enabled, self._child)
        return declared

    def _schedule_backups(
        self, instances: Mapping[str, Instance], declared: access.DeclaredAccess
    ) -> None:
        """Have the voters take backups. Learners give no snapshots."""
        backup = self.model.settings.backup
        if backup is not None:
            password = declared.desired_passwords[backup.user.name]
            for voter in (instances[each.name] for each in self.model.voters):
                opts = ordering.after(declared.done[-1:], voter.service_options)
                self._done.append(files.backup_timer(voter.steps, backup, password, opts))
        for instance in self.model.instances:
            if instance.lost:
                instances[instance.name].steps.freeze("backup")

    def _schedule_defragmentation(
        self, instances: Mapping[str, Instance], declared: access.DeclaredAccess
    ) -> None:
        """On learners too: their files count against the quota."""
        defrag = self.model.settings.defrag
        for model in self.model.instances:
            instance = instances[model.name]
            if model.lost:
                instance.steps.freeze("defrag")
            elif defrag is not None:
                password = declared.desired_passwords[defrag.user.name]
                opts = ordering.after(declared.done[-1:], instance.service_options)
                self._done.append(files.defrag_timer(instance.steps, defrag, password, opts))

    def _provide_pigsty_paths(
        self, instances: Mapping[str, Instance], rollouts: Sequence[pulumi.Resource]
    ) -> None:
        """After the rollouts: until its adoption, a member reads its certificate from there."""
        for model in self.model.instances:
            instance = instances[model.name]
            if model.lost:
                instance.steps.freeze("pigsty-paths")
            elif self.model.settings.pigsty_paths:
                opts = ordering.after(rollouts, instance.service_options)
                self._done.append(files.pigsty_paths(instance.steps, opts))

    def _issue_client_certificates(
        self, pki: Pki, clients: Mapping[str, Client], instances: Mapping[str, Instance]
    ) -> list[pulumi.Resource]:
        """Issue certificates to clients; returns what is done when all certificates are in place.

        Members come first: a node refuses certificates that would cut members off, and clients
        must not get those either.
        """
        certified = [instance.certified for instance in instances.values()]
        after = ordering.after(certified, self._child)
        self.client_urls = ",".join(self.model.client_urls)
        self.endpoints = list(self.model.endpoints)
        self.ca_cert = pulumi.Output.all(
            pki.bundle, *(resource.urn for resource in certified)
        ).apply(lambda known: known[0])
        self.client = pki.issue(resource_names.admin_certificate(self.model.name), after)
        self.monitoring_client = pki.issue(
            resource_names.monitoring_certificate(self.model.name), after, common_name="monitoring"
        )
        self.clients = {name: client.certify(pki, certified) for name, client in clients.items()}
        identities = (self.client, self.monitoring_client, *self.clients.values())
        return [*certified, *(identity.resource for identity in identities)]

    def _rotate_authorities(
        self, certified: Sequence[pulumi.Resource], rollouts: Mapping[str, remote.Command]
    ) -> None:
        """Record the step of a CA rotation that this run completes, for `plan.ca_rotation`.

        `certified` are done when all certificates are installed, `rollouts` when every member runs
        with the trusted CAs.
        """
        steps = {
            ca_rotation.certified(self.model): [*certified, *rollouts.values()],
            ca_rotation.signs(self.model): certified,
            ca_rotation.trusted(self.model): [*rollouts.values()],
        }
        self._done += [
            persisted_value(self._previous, name, "done", opts=ordering.after(after, self._child))
            for name, after in steps.items()
            if name
        ]

    def add_safeguard(self, finished: pulumi.Resource) -> None:
        """Register the safeguard, which depends on everything else, and the final snapshot."""
        after = pulumi.ResourceOptions(depends_on=[finished, *self._guarded])
        Safeguard(resource_names.safeguard(self.model.name), self._protected.merge(after))
        FinalSnapshot(self.model, self._protected)

    @property
    def members(self) -> list[dict[str, str]]:
        """Name, address and URLs of each instance that is not lost."""
        return self.model.member_addresses

    @property
    def client_bundles(self) -> pulumi.Output[dict[str, Any]]:
        """Credentials and configuration of each declared client, by name, once it can log in."""
        declared = self.model.settings.clients
        credentials = [
            pulumi.Output.all(
                self.passwords[client.name],
                self.ca_cert,
                self.clients[client.name].certificate,
                self.clients[client.name].key,
            )
            for client in declared
        ]
        return pulumi.Output.secret(
            pulumi.Output.all(*credentials).apply(
                lambda known: {
                    client.name: ClientBundle.for_client(client, self.model, *values).output
                    for client, values in zip(declared, known, strict=True)
                }
            )
        )

    @property
    def user_passwords(self) -> pulumi.Output[dict[str, str]]:
        """The passwords of declared users and clients, by name."""
        return pulumi.Output.secret(pulumi.Output.all(**self.passwords))

    @property
    def monitored(self) -> pulumi.Output[MonitoredCluster]:
        """What a monitor needs to know of the cluster; secret, since it includes a key."""
        identity = self.monitoring_client
        return pulumi.Output.secret(
            pulumi.Output.all(self.ca_cert, identity.certificate, identity.key).apply(
                lambda known: MonitoredCluster.from_model(self.model, *known)
            )
        )

    @property
    def monitoring(self) -> pulumi.Output[dict[str, Any]]:
        """Values and ready-made files for a monitoring system of one's own."""
        return self.monitored.apply(bundle.output)


class Safeguard(pulumi.ComponentResource):
    """The resource that the engine refuses to delete while `etcd_safeguard` is true.

    It depends on all others, so `pulumi destroy` meets it first.
    """

    def __init__(self, name: str, opts: pulumi.ResourceOptions) -> None:
        """Register it."""
        super().__init__(resource_types.SAFEGUARD, name, None, opts)
