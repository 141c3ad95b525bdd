"""The monitor: one machine that monitors all clusters of the stack."""

import asyncio
import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any, cast

import pulumi

from etcd_component.advice.text import in_argument_terms
from etcd_component.inventory import Configuration
from etcd_component.inventory.arguments.loading import load_monitor
from etcd_component.model import Monitor as Model
from etcd_component.model import deprecated, resource_names, resource_types
from etcd_component.monitoring import bundle
from etcd_component.monitoring.monitored_cluster import MonitoredCluster
from etcd_component.remote_agent import agent_file
from etcd_component.render import MONITOR_PROGRAM, fingerprint
from etcd_component.resources import (
    agent_delivery,
    display,
    generated,
    inputs,
    ordering,
    pki,
    placement,
    run,
    sdk,
)
from etcd_component.resources.args import MonitorSettingsArgs
from etcd_component.resources.cluster import EtcdCluster
from etcd_component.resources.cluster_resources import ClusterResources
from etcd_component.resources.commands import Machine
from etcd_component.resources.placeholders import leave_secrets_open, mask_inputs, masked
from etcd_component.resources.review import UpdateReview
from etcd_component.resources.steering import Scripts
from etcd_component.shared.machine.monitor_paths import HTTP_USER
from etcd_component.shared.protocol.sections import join_sections
from etcd_component.state import formats


@dataclass(frozen=True, slots=True)
class MonitorArgs:
    """The monitor's settings, and all clusters of the stack."""

    monitor: MonitorSettingsArgs | Mapping[str, Any] | Model
    clusters: Sequence[EtcdCluster]


class Monitor(pulumi.ComponentResource):
    """VictoriaMetrics and vmalert on a machine of their own.

    It is installed after the clusters, so that a monitor that fails delays none of them.
    """

    @deprecated.monitor_call(display.warn, MonitorArgs)
    def __init__(
        self, name: str, args: MonitorArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None:
        """Install and start the monitor.

        Raises ValueError unless `name` is `monitor`: a preview's summary finds it by that name.
        """
        if name != resource_names.MONITOR:
            raise ValueError(f"the resource of the monitor is named {name}: name it monitor")
        self._previous = run.current().previous
        run.current().has_prerequisites |= bool(opts and opts.depends_on)
        opts = placement.same_place(self._previous, resource_types.MONITOR, name, opts)
        opts = opts.merge(pulumi.ResourceOptions(transformations=[mask_inputs, leave_secrets_open]))
        super().__init__(resource_types.MONITOR, name, None, opts)
        self._is_retained = bool(opts.retain_on_delete)
        self._sources: list[pulumi.Resource] = []
        self._pending: asyncio.Future[Configuration] | None = None
        clusters = [cluster.registered for cluster in args.clusters]
        ready = [each for each in clusters if isinstance(each, ClusterResources)]
        if isinstance(args.monitor, Model) and ready == clusters:
            self._install(name, args.monitor, ready)
        else:
            arguments = inputs.Inputs({} if isinstance(args.monitor, Model) else args.monitor)
            self._pending = arguments.start(name, self._register(name, args, arguments))

    async def _register(
        self, name: str, args: MonitorArgs, arguments: inputs.Inputs
    ) -> Configuration:
        clusters = [
            each if isinstance(each, ClusterResources) else await each
            for each in [cluster.registered for cluster in args.clusters]
        ]
        models = [cluster.model for cluster in clusters]
        if isinstance(args.monitor, Model):
            configuration = Configuration((), (), args.monitor)
        else:
            load = partial(load_monitor, await arguments.resolve(), models, os.environ)
            configuration = await inputs.in_thread(
                lambda: load(previous=self._previous, offline=sdk.is_mocked())
            )
            self._sources = arguments.needed_by()
        await self.urn.future()
        review = await inputs.in_thread(
            UpdateReview(configuration, words=in_argument_terms).perform
        )
        review.summarise_monitor(models)
        self._install(name, cast("Model", review.configuration.monitor), clusters)
        review.check_logins(self.urn)
        return configuration

    def _install(self, name: str, model: Model, clusters: Sequence[ClusterResources]) -> None:
        # Resources of a lost machine stay in the state as they are, and are deleted from it alone.
        self._frozen = pulumi.ResourceOptions(
            ignore_changes=["*"] if model.lost else None, retain_on_delete=model.lost or None
        )
        self._model = model
        self._clusters = clusters
        self._machine = Machine(model.node, MONITOR_PROGRAM, lost=model.lost, terms=model.terms)
        # Another machine is another monitor: the former one is uninstalled.
        self._name = resource_names.monitor_on(model.node.address)

        self._create_credentials(name)
        monitored = [MonitoredCluster.from_model(cluster.model, "", "", "") for cluster in clusters]
        config = _complete(bundle.monitor_files(model, monitored))
        dashboards = _complete(bundle.vmui_dashboards(monitored))
        claimed = self._child([self._claim_node()])
        # Dashboards are thousands of lines of JSON.
        hidden = claimed.merge(pulumi.ResourceOptions(hide_diffs=["stdin"]))
        installed = [
            self._run("software", claimed),
            self._run("dashboards", hidden, dashboards),
            self._run("secrets", claimed, self._secrets()),
            # Not secret: a preview shows which targets and rules change.
            self._run("config", claimed, config, ("--data", model.data_dir)),
        ]
        self._serve(config, installed)
        lost = [resource_names.of_step(self._name, "node")] if model.lost else []
        options = {"retainOnDelete": [name, *lost] if self._is_retained else lost}
        self.register_outputs({"format": formats.CURRENT, "url": model.url, "options": options})

    @property
    def outputs(self) -> dict[str, str | pulumi.Output[str]]:
        """What a stack exports for its monitor; the password is secret."""
        names = ("monitor_url", "monitor_ca", "monitor_user", "monitor_password")
        pending = self._pending
        if pending is None:
            return dict(zip(names, self._values, strict=True))

        async def value(index: int) -> Any:
            return pulumi.UNKNOWN if (await pending).placeholders else self._values[index]

        return {name: inputs.output(value(index), self) for index, name in enumerate(names)}

    def _child(self, after: Sequence[pulumi.Resource]) -> pulumi.ResourceOptions:
        return pulumi.ResourceOptions(parent=self, depends_on=list(after)).merge(self._frozen)

    def _create_credentials(self, name: str) -> None:
        """The stack's ID; a password and a certificate if the monitor listens for others."""
        child = pulumi.ResourceOptions(parent=self)
        owner = generated.stash(f"{name}-owner", generated.identifier, child)
        self._owner = owner.output.apply(lambda text: ("--owner", text))
        self._values: Sequence[str | pulumi.Output[str]] = self._model.url, "", "", ""
        self._own_secrets: dict[str, pulumi.Input[str]] = {}
        if not self._model.is_local:
            stash = generated.stash(f"{name}-password", generated.password, child)
            ca, certificate, key = pki.listener(self._previous.monitor, name, self._model, self)
            self._values = self._model.url, ca, HTTP_USER, stash.output
            self._own_secrets = {
                "tls/ca.crt": ca,
                "tls/server.crt": certificate,
                "tls/server.key": key,
                "login/password": stash.output.apply(lambda password: f"{password}\n"),
            }

    def _run(
        self,
        step: resource_names.Step,
        opts: pulumi.ResourceOptions,
        files: pulumi.Input[str] | None = None,
        *options: Sequence[str],
    ) -> pulumi.Resource:
        """Run the agent's command `step`, or install the `files` of that kind."""
        command, kind = (step, []) if files is None else ("files", [("--kind", step)])
        create = self._owner.apply(
            lambda owner: self._machine.agent(command, owner, *kind, *options)
        )
        name = resource_names.of_step(self._name, step)
        return self._machine.run(name, create=create, stdin=files, opts=opts)

    def _claim_node(self) -> pulumi.Resource:
        """Upload the agent, which checks the machine and claims it for this stack's monitor."""
        model = self._model
        options = [
            ("--listen", model.listen_address),
            ("--port", str(model.port)),
            ("--alerts-port", str(model.alerts_port)),
            ("--data", model.data_dir),
            *([("--uninstall-remove", "data")] if model.rm_data else []),
        ]
        removal = ["--remove-data"] if model.rm_data else []

        def scripts(path: pulumi.Output[str]) -> Scripts:
            line = partial(self._machine.through_upload, path, self._owner)
            return Scripts(
                create=line("claim", agent_file.sha256(), options),
                delete=line("uninstall", "/etc/etcd-monitor/owner", removal),
            )

        safeguard = any(cluster.model.settings.safeguard for cluster in self._clusters)
        protect = safeguard and model.rm_data and not model.lost
        steps = [step for cluster in self._clusters for step in cluster.steps]
        # Renamed, not replaced: nothing is uninstalled at the former address.
        former = model.former_address and resource_names.monitor_on(model.former_address)
        aliases = [pulumi.Alias(name=resource_names.of_step(former, "node"))] if former else None
        return agent_delivery.claim(
            self._machine,
            self._name,
            scripts=scripts,
            ready=self._owner,
            options=lambda after: ordering.after(steps, self._child([*after, *self._sources])),
            more=pulumi.ResourceOptions(protect=protect or None, aliases=aliases),
            first_address=self._previous.monitor.of(former or self._name).first_address,
        )

    def _secrets(self) -> pulumi.Output[str]:
        monitored = pulumi.Output.all(*(cluster.monitored for cluster in self._clusters))
        files = pulumi.Output.all(monitored.apply(bundle.certificates), self._own_secrets)
        return pulumi.Output.secret(files.apply(lambda known: _complete(known[0] | known[1])))

    def _serve(self, config: str, installed: Sequence[pulumi.Resource]) -> None:
        """Start the services, and restart them when the configuration changes.

        They reload certificates by themselves. The Command then checks that all targets accept
        them, so it runs again when one changes.
        """
        authorities = [cluster.ca_cert for cluster in self._clusters]
        certificates = [cluster.monitoring_client.certificate for cluster in self._clusters]

        def line(known: Sequence[Any]) -> str:
            owner, text, *pems = known
            options = ("--of", fingerprint(text)), ("--after", fingerprint(*pems))
            return self._machine.agent("serve", owner, *options)

        known = pulumi.Output.all(self._owner, masked(config), *authorities, *certificates)
        name = resource_names.of_step(self._name, "serve")
        self._machine.run(name, create=known.apply(line), opts=self._child(installed))


def _complete(files: dict[str, str]) -> str:
    """The files and an empty section `end`, without which the agent refuses the text as cut off."""
    return join_sections({**files, "end": ""})
