"""One instance: its files, its membership, its rollout."""

import time
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import pulumi
from pulumi_command import remote

from etcd_component import render
from etcd_component.model import Backup, Restore, resource_names, resource_types
from etcd_component.model import Instance as Model
from etcd_component.model.resource_names import Step
from etcd_component.plan import origin
from etcd_component.remote_agent import agent_file
from etcd_component.remote_agent.command_line import DIRECTORY, if_present, proves
from etcd_component.remote_agent.sections import join_sections
from etcd_component.render import backup as backup_files
from etcd_component.render import exporter
from etcd_component.resources import agent_delivery, desired_state, ordering
from etcd_component.resources.commands import Machine, persisted_value
from etcd_component.resources.context import ClusterContext
from etcd_component.resources.pki import Revoked
from etcd_component.resources.recorded_login import Scripts
from etcd_component.state.last_update import RecordedInstance


@dataclass(frozen=True, slots=True)
class InstanceArgs:
    """An instance, its cluster, and what must be done before its node is changed."""

    instance: Model
    context: ClusterContext
    after: Sequence[pulumi.Resource] = ()


class Instance(pulumi.ComponentResource):
    """An etcd member on a node. Creating it joins the cluster, deleting it leaves."""

    checked: pulumi.Resource
    """Done when the node has passed its preflight; until then nothing is changed on it."""
    certified: pulumi.Resource
    """Done when certificate, key and CA bundle are installed."""

    def __init__(
        self, name: str, args: InstanceArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None:
        """Prepare the node: everything but starting etcd."""
        super().__init__(resource_types.INSTANCE, name, None, opts)
        model = args.instance
        self._model = model
        self._context = args.context
        self._after = args.after
        self._restored = args.context.restored
        self._machine = Machine(model.node, args.context.previous, lost=model.lost)
        self._subject = args.context.owner.apply(lambda owner: _subject(model, owner))
        # Resources of a lost machine stay in the state as they are.
        self._frozen = pulumi.ResourceOptions(ignore_changes=["*"] if model.lost else None)
        self._config = render.etcd_config(args.context.cluster, model)
        self._unit = render.unit(args.context.cluster, model)

        previous = self._context.previous
        self._is_permanent = model.lost or previous.is_permanent(model.name)
        self._former = None if self._is_permanent else previous.instances.get(model.name)
        self._is_protected = args.context.cluster.settings.safeguard and not model.lost
        self._origin = self._record_origin()
        self.checked = self._claim_node()
        self._guard_node()
        self._ready = [self.checked, *self._back_up_first()]
        self.certified = self._install_certificate()
        self._files = [self._install_binary(), self.certified, self._install_config()]
        self._install_exporter()
        self._show_data_directory()

    def _child(
        self, after: Sequence[pulumi.Resource], more: pulumi.ResourceOptions | None = None
    ) -> pulumi.ResourceOptions:
        own = pulumi.ResourceOptions(parent=self, depends_on=list(after))
        return pulumi.ResourceOptions.merge(
            pulumi.ResourceOptions.merge(own, self._frozen), more or pulumi.ResourceOptions()
        )

    def _step(self, step: Step) -> str:
        return resource_names.of_step(self._model.name, step)

    def _command(self, subcommand: str, *options: str | Sequence[str]) -> pulumi.Output[str]:
        return self._subject.apply(
            lambda subject: self._machine.etcd_node(
                subcommand, subject, *_raised(self._model, self._context.restored), *options
            )
        )

    def _record_origin(self) -> pulumi.Stash:
        """Remember address, data directory and role: once it has joined, they cannot change."""
        return persisted_value(
            self._context.previous,
            resource_names.origin(self._model.name),
            origin.origin(self._model),
            permanent=self._is_permanent,
            opts=pulumi.ResourceOptions(parent=self),
        )

    def _present_peers(self) -> str:
        """All that may be members now: also those that leave in this update, after all have joined.

        A whole cluster may be replaced in one edit.
        """
        cluster = self._context.cluster
        declared = {instance.name for instance in cluster.instances}
        leaving = [
            f"{name}={url}"
            for name, url in self._context.previous.peer_urls(cluster.name).items()
            if name not in declared
        ]
        return ",".join(filter(None, [cluster.peers_of(self._model), *leaving]))

    def _claim_node(self) -> pulumi.Resource:
        """Upload the agent, which checks the node and claims it for this instance."""
        settings = self._context.cluster.settings
        raised = _raised(self._model, self._context.restored)
        desired = [
            (
                *("--address", self._model.node.address),
                *("--client-port", str(self._model.client_port)),
                *("--peer-port", str(self._model.peer_port)),
            ),
            ("--data", self._model.data_dir),
            ("--method", settings.install),
        ]
        # For the first run only, since changes of `create` are ignored. The peers know whether the
        # cluster has removed the member whose data the node may hold.
        first_run = (
            *("--clock", str(int(time.time()))),
            *("--peers", self._present_peers()),
            *("--quota", str(settings.quota_bytes)),
        )
        removal = [
            *(["--remove-data"] if settings.rm_data else []),
            *(["--remove-software"] if settings.rm_pkg else []),
            *([] if settings.final_snapshot else ["--no-final-snapshot"]),
        ]

        def claim(known: Sequence[Any], *more: Sequence[str]) -> str:
            path, subject = known
            return self._machine.first_contact(
                *("claim", path, agent_file.sha256(), *subject), options=[*raised, *desired, *more]
            )

        def uninstall(known: Sequence[Any]) -> str:
            path, subject = known
            return self._machine.first_contact(
                *("uninstall", path, f"/etc/etcd/{self._model.cluster}/claim", *subject),
                options=[*raised, *removal],
            )

        def scripts(path: pulumi.Output[str]) -> Scripts:
            known = pulumi.Output.all(path, subject)
            create = known.apply(lambda values: claim(values, first_run))
            return Scripts(create, known.apply(claim), known.apply(uninstall))

        # An instance that was moved is refused before anything is done on a machine.
        subject = pulumi.Output.all(self._subject, self._origin.output).apply(
            lambda known: self._require_same_origin(*known)
        )
        return agent_delivery.claim(
            self._machine,
            "etcd-node",
            self._model.name,
            scripts=scripts,
            ready=subject,
            options=lambda after: self._child([*after, *self._after]),
            more=pulumi.ResourceOptions(
                ignore_changes=None if self._is_corrected else ["create"],
                # A corrected address replaces the resource.
                protect=self._is_protected and not self._is_corrected,
            ),
            generation=self._generation,
        )

    def _guard_node(self) -> None:
        """Have the node refuse its uninstall until this Command is deleted.

        No step waits for it, so that `etcd_safeguard` can be lifted while a machine is dead.
        """
        settings = self._context.cluster.settings
        raised = _raised(self._model, self._restored)

        def guard(*flags: str) -> pulumi.Output[str]:
            return self._subject.apply(
                lambda subject: self._machine.first_contact(
                    "guard", *subject, options=[*raised, *flags]
                )
            )

        snapshot = [] if settings.keeps_final_snapshot else ["--no-final-snapshot"]
        self._machine.run(
            self._step("guard"),
            create=guard("--safeguard") if settings.safeguard else guard(),
            delete=guard("--remove", *snapshot),
            stdin=if_present(self._model.name),
            opts=self._child([self.checked]),
        )

    def _require_same_origin(
        self, subject: Sequence[str], recorded: Sequence[str] | None
    ) -> Sequence[str]:
        """Return `subject`. Raises RunError for a member whose address, data or role changed.

        The program refuses that earlier if it can read the state.
        """
        if not self._model.lost and (error := origin.refusal(self._model, recorded)):
            raise pulumi.RunError(f"{error}. No changes were made to {self._model.name}")
        return subject

    @property
    def _begins_anew(self) -> bool:
        """Whether it waited as a founder and never joined, so that it may begin with other values.

        The state of an interrupted update has the corrected values already, so they are not
        compared here: the agent knows what it began with.
        """
        return self._former is not None and self._former.bootstrapping

    @property
    def _is_corrected(self) -> bool:
        """Whether its address was corrected before it joined."""
        return self._former is not None and self._former.address != self._model.node.address

    @property
    def _generation(self) -> str:
        """Suffix of uploaded files, which are uploaded again for a rejoin, a repair or a restore.

        A machine that rejoins has an empty disk, and the others may lack anything.
        """
        rejoin = f"-{self._model.rejoin}" if self._model.rejoin else ""
        repair = f"-repair-{self._model.repair}" if self._model.repair else ""
        return rejoin + repair + (f"-restore-{self._restored}" if self._restored else "")

    def _back_up_first(self) -> list[pulumi.Resource]:
        """Take a backup before the version, a CA or all data change. The first voter does."""
        cluster = self._context.cluster
        if not cluster.settings.backup or self._model != cluster.voters[0]:
            return []
        change = ("--change", backup_files.guarded(cluster))
        return [
            self._machine.run(
                self._step("backup-first"),
                create=self._command("backup-first", change),
                opts=self._child([self.checked]),
            )
        ]

    def _install_binary(self) -> pulumi.Resource:
        settings = self._context.cluster.settings
        after = [*self._ready]
        options: list[Sequence[str]] = [
            ("--method", settings.install),
            ("--version", settings.version),
        ]
        if settings.install == "archive":
            options.append(("--url", settings.archive_url))
        if settings.install == "upload" and settings.archive_file is not None:
            source = settings.archive_file_for(self._model.arch) or ""
            # The provider uploads again only under another name; a new address is a new machine.
            label = f"{self._model.name}-{self._model.node.address}"
            # In the login's own directory: where others can write, a link could be in its place.
            path = f"etcd-{settings.version}-{label}{self._generation}.tar.gz"
            options.append(("--archive", path))
            after.append(
                self._machine.upload(
                    self._step("archive"), source, path, self._child([self.checked])
                )
            )
        for arch, sha256 in sorted(settings.archive_sha256.items()):
            options.append((f"--sha256-{arch}", sha256))
        return self._machine.run(
            self._step("binary"),
            create=self._command("binary", *options),
            # A snapshot is taken before an upgrade, which needs root.
            stdin=self._context.root.logins,
            opts=self._child(after),
        )

    def _install_certificate(self) -> pulumi.Resource:
        pki = self._context.pki
        identity = pki.member(self._model, self)
        files: dict[str, pulumi.Input[str]] = {
            "ca.crt": pki.bundle,
            "server.crt": identity.certificate,
            "server.key": identity.key,
            "revoked.crl": pki.crl.apply(lambda crl: f"{crl}\n"),
        }
        if pki.token_keys:
            files |= {"token.pub": pki.token_keys.public, "token.key": pki.token_keys.private}

        def create(revoked: Sequence[Revoked]) -> pulumi.Output[str]:
            # The CRL itself is on standard input, which a preview does not show.
            return self._command("tls", *(("--revoked", str(entry)) for entry in revoked))

        return self._machine.run(
            self._step("tls"),
            create=pki.revoked.apply(create),
            stdin=pulumi.Output.secret(pulumi.Output.all(**files).apply(join_sections)),
            opts=self._child(self._ready),
        )

    def _install_config(self) -> pulumi.Resource:
        cluster = self._context.cluster
        return self._machine.run(
            self._step("config"),
            create=self._command("config", ("--version", cluster.settings.version)),
            # Not secret: a preview shows which lines change.
            stdin=join_sections({"etcd.yaml": self._config, cluster.unit: self._unit}),
            opts=self._child([self.checked]),
        )

    def _install_exporter(self) -> None:
        units = exporter.units(self._context.cluster, self._model)
        if not units:
            return
        self._machine.run(
            self._step("exporter"),
            create=self._command("exporter"),
            delete=self._command("exporter", "--remove"),
            # Not secret: a preview shows which lines change.
            stdin=join_sections(units),
            # Uninstalling the node removes the exporter too.
            opts=self._child(self._files, pulumi.ResourceOptions(deleted_with=self.checked)),
        )

    def back_up(
        self, backup: Backup, password: pulumi.Output[str], after: Sequence[pulumi.Resource]
    ) -> pulumi.Resource:
        """Install the timer that takes backups, once `after` has set their user's `password`."""
        cluster, model = self._context.cluster, self._model
        settings = pulumi.Output.all(self._context.owner, password).apply(
            lambda known: backup_files.settings(cluster, backup, model, *known)
        )
        return self._machine.run(
            self._step("backup"),
            create=self._command("backup-config"),
            delete=self._command("backup-config", "--remove"),
            stdin=pulumi.Output.secret(settings),
            # Uninstalling the node removes the timer too.
            opts=self._child(
                self._files,
                ordering.after(after, pulumi.ResourceOptions(deleted_with=self.checked)),
            ),
        )

    def _show_data_directory(self) -> None:
        model, settings = self._model, self._context.cluster.settings
        # Nothing depends on it, so a destroy meets it first, like the safeguard itself.
        protected = pulumi.ResourceOptions(protect=self._is_protected)
        name, aliases = data_directory_names(model, removed=settings.rm_data, former=self._former)
        DataDirectory(
            name,
            pulumi.ResourceOptions.merge(
                self._child([self.checked], protected), pulumi.ResourceOptions(aliases=aliases)
            ),
        )

    def join(self, bootstrap: pulumi.Stash, after: Sequence[pulumi.Resource]) -> remote.Command:
        """Bootstrap the cluster, join it, or rejoin, once all in `after` are done.

        Done when the member runs in the cluster. The `output` of `bootstrap` is the cluster token,
        then the founders as `name=peer-url`.
        """
        cluster = self._context.cluster
        learner = ["--learner"] if self._model.learner else []
        version = ("--version", cluster.settings.version)

        def create(record: Sequence[str]) -> pulumi.Output[str]:
            token, *founders = record
            return self._command(
                "join",
                *learner,
                version,
                ("--peers", self._present_peers()),
                ("--founders", ",".join(founders)),
                ("--token", token),
            )

        return self._machine.run(
            self._step("member"),
            create=bootstrap.output.apply(create),
            # Without founders it can join or rejoin, but never bootstrap. Only an instance that has
            # not joined yet may still bootstrap.
            update=bootstrap.output.apply(create)
            if self._begins_anew
            else self._command(
                "join",
                *learner,
                *(
                    [version, ("--peers", cluster.peers_of(self._model))]
                    if self._generation
                    else []
                ),
            ),
            delete=self._command("leave"),
            stdin=self._context.root.logins,
            opts=self._child(
                self._files,
                ordering.after(
                    after,
                    pulumi.ResourceOptions(
                        # The peers at the time of the join do not matter later.
                        ignore_changes=["create"],
                        # When the whole cluster is destroyed, there is none to leave.
                        deleted_with=bootstrap,
                        protect=self._is_protected,
                    ),
                ),
            ),
        )

    def restore(
        self,
        step: Step,
        number: int,
        after: Sequence[pulumi.Resource],
        *options: Sequence[str],
        stdin: pulumi.Input[str] | None = None,
    ) -> remote.Command:
        """Do one of the steps of a restore of the cluster, which are commands of the agent."""
        return self._machine.run(
            self._step(step),
            create=self._command(step, ("--number", str(number)), *options),
            stdin=stdin,
            opts=self._child([*self._files, *after]),
        )

    def freeze(self, *steps: Step) -> None:
        """Leave these Commands in the state as they are, whatever the machine is like now."""
        frozen = self._child([], pulumi.ResourceOptions(ignore_changes=["*"]))
        for step in steps:
            if self._context.previous.step(self._model.name, step):
                self._machine.run(self._step(step), create=None, opts=frozen)

    def upload_snapshot(
        self, restore: Restore, after: Sequence[pulumi.Resource]
    ) -> tuple[str, pulumi.Resource]:
        """Copy a snapshot to the node; its path, relative to the login's home."""
        label = f"{self._model.name}-{self._model.node.address}"
        path = f"{DIRECTORY}/{label}-restore-{restore.number}.db"
        opts = self._child([self.checked, *after])
        return path, self._machine.upload(self._step("restore-snapshot"), restore.file, path, opts)

    def freeze_snapshot(self) -> None:
        """Leave the copy of a snapshot in the state as it is, if this node got one."""
        if self._machine.copied_to(self._step("restore-snapshot")):
            frozen = self._child([], pulumi.ResourceOptions(ignore_changes=["*"]))
            self._machine.freeze_copy(self._step("restore-snapshot"), frozen)

    def remove(
        self, name: str, peer_url: str, reason: Step, after: Sequence[pulumi.Resource] = ()
    ) -> pulumi.Resource:
        """Remove another member, whose machine is gone, through this instance's node.

        `reason` is `lost`, or `former` for one that never joined.
        """
        options = [
            ("--lost", f"{name}={peer_url}"),
            ("--peers", self._context.cluster.peers_of(self._model)),
        ]
        # Once a lost member is removed, a node that has not joined yet must not try it again.
        before = self._context.previous.step(name, reason)
        is_done = reason == "lost" and before is not None and proves(before.stdout)
        return self._machine.run(
            resource_names.of_step(name, reason),
            # Without this instance's name: `create` never changes, and may run on another node when
            # this one is removed or lost in turn.
            create=self._context.owner.apply(
                lambda owner: self._machine.etcd_node(
                    "remove-member", ("--cluster", self._model.cluster, "--owner", owner), *options
                )
            ),
            stdin=self._context.root.logins,
            # The peers at the time of the removal do not matter later.
            opts=self._child(
                [*self._files, *after],
                pulumi.ResourceOptions(ignore_changes=["*" if is_done else "create"]),
            ),
        )

    def roll_out(self, after: Sequence[pulumi.Resource]) -> remote.Command:
        """Restart the member, if needed, behind the health gate, once all in `after` are done."""
        cluster, pki = self._context.cluster, self._context.pki
        keys = [pki.token_keys.public] if pki.token_keys else []
        fingerprint = pulumi.Output.all(pki.bundle, *keys).apply(
            lambda files: render.fingerprint(self._config, self._unit, *files)
        )
        version = cluster.settings.version
        create: pulumi.Output[str] = fingerprint.apply(
            lambda text: self._command("rollout", ("--version", version), ("--to", text))
        )
        self.register_outputs(
            {
                "client_url": self._model.client_url,
                "peer_url": self._model.peer_url,
                "desired": desired_state.member(self._model, cluster, self._context.owner, create),
            }
        )
        return self._machine.run(
            self._step("rollout"),
            create=create,
            stdin=self._context.root.logins,
            opts=self._child(after),
        )


class DataDirectory(pulumi.ComponentResource):
    """A line in Pulumi's trees: `pulumi destroy` shows types and names only."""

    def __init__(self, name: str, opts: pulumi.ResourceOptions) -> None:
        """Register it; the name says what happens to the data."""
        super().__init__(resource_types.DATA_DIRECTORY, name, None, opts)


_LOST = "left alone"
_REMOVED = "deleted with it"
_KEPT = "kept"


def data_directory_names(
    model: Model, *, removed: bool, former: RecordedInstance | None
) -> tuple[str, list[pulumi.Alias]]:
    """The name of an instance's DataDirectory, and all names that it may have in the state.

    `removed`: whether the data is deleted with the instance. `former` is the instance as it was
    tried before it joined.
    """
    prefix = _data_directory(model.name, model.data_dir, model.node.address)
    name = prefix + (_LOST if model.lost else _REMOVED if removed else _KEPT)
    prefixes = {prefix}
    if former is not None and former.address:
        prefixes.add(_data_directory(model.name, former.data_dir, former.address))
    # With aliases it is renamed, not replaced: a preview must not show data as deleted that stay.
    names = [start + fate for start in sorted(prefixes) for fate in (_LOST, _REMOVED, _KEPT)]
    return name, [pulumi.Alias(name=alias) for alias in names if alias != name]


def _data_directory(instance: str, data_dir: str, address: str) -> str:
    return f"{instance}: {data_dir} on {resource_names.without_separator(address)}, "


def _subject(model: Model, owner: str) -> Sequence[str]:
    """The first options of every command: which instance of which stack it is for."""
    return ("--cluster", model.cluster, "--name", model.name, "--owner", owner)


def _raised(model: Model, restored: int) -> list[Sequence[str]]:
    """Rejoin, repair and restore, in every command too.

    Raising one runs all commands again, on a machine that may lack anything.
    """
    numbers = [("--rejoin", model.rejoin), ("--repair", model.repair), ("--restored", restored)]
    return [(flag, str(number)) for flag, number in numbers if number]
