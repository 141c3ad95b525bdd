"""The resources that install and start the monitor, in the order of an update."""

from collections.abc import Mapping, Sequence
from functools import partial
from typing import Any

import pulumi

from etcd_component.model import resource_names
from etcd_component.monitoring import bundle
from etcd_component.monitoring.monitored_cluster import MonitoredCluster
from etcd_component.plan.monitor.types import DeclaredMonitor
from etcd_component.remote_agent import agent_file
from etcd_component.render import MONITOR_PROGRAM, fingerprint
from etcd_component.resources.engine import ordering, random_values, transport
from etcd_component.resources.engine.placeholders import mask
from etcd_component.resources.engine.rerun_triggers import Scripts
from etcd_component.resources.steps import agent_delivery, pki
from etcd_component.resources.steps.cluster_resources import ClusterResources
from etcd_component.resources.steps.commands import Machine
from etcd_component.shared.machine.monitor_paths import HTTP_USER
from etcd_component.shared.protocol.sections import join_sections


class MonitorResources:
    """The children of a `Monitor`."""

    values: Sequence[str | pulumi.Output[str]]
    """The URL, CA, user and password with which users reach the monitor."""

    def __init__(
        self,
        parent: pulumi.Resource,
        plan: DeclaredMonitor,
        clusters: Sequence[ClusterResources],
        sources: Sequence[pulumi.Resource],
    ) -> None:
        """Register the children. `sources` are the program's resources that create the machine."""
        self._parent, self._plan, self._sources = parent, plan, sources
        model = plan.model
        # The resources of a lost machine stay in the state as they are. Deleting them only removes
        # them from the state.
        self._frozen = pulumi.ResourceOptions(
            ignore_changes=["*"] if model.lost else None, retain_on_delete=model.lost or None
        )
        self._model = model
        self._clusters = clusters
        format_record = transport.record_format(
            parent, resource_names.MONITOR, model.node.login.transport
        )
        self._machine = Machine(
            model.node,
            MONITOR_PROGRAM,
            lost=model.lost,
            terms=model.terms,
            format_record=format_record,
        )
        # The name includes the address, so a new machine gets new resources and the previous
        # machine is uninstalled.
        self._name = resource_names.monitor_on(model.node.address)

        self._create_credentials(resource_names.MONITOR)
        monitored = [MonitoredCluster.from_model(cluster.model, "", "", "") for cluster in clusters]
        config = _join_files(plan.files)
        dashboards = _join_files(bundle.vmui_dashboards(monitored))
        claimed = self._child_options([self._claim_node()])
        # Hide the diff, because the dashboards are thousands of lines of JSON.
        hidden = claimed.merge(pulumi.ResourceOptions(hide_diffs=["stdin"]))
        installed = [
            self._run("software", claimed),
            self._run("dashboards", hidden, dashboards),
            self._run("secrets", claimed, self._secrets()),
            # Do not mark the configuration as secret, so that a preview shows which scrape targets
            # and rules change.
            self._run("config", claimed, config, ("--data", model.data_dir)),
        ]
        self._serve(config, installed)

    def _child_options(self, after: Sequence[pulumi.Resource]) -> pulumi.ResourceOptions:
        return pulumi.ResourceOptions(parent=self._parent, depends_on=list(after)).merge(
            self._frozen
        )

    def _create_credentials(self, name: str) -> None:
        """Create the stack's ID, and a password and a certificate if other machines can connect."""
        child = pulumi.ResourceOptions(parent=self._parent)
        owner = random_values.stash(f"{name}-owner", random_values.identifier, child)
        self._owner = owner.output.apply(lambda text: ("--owner", text))
        self.values = self._model.url, "", "", ""
        self._own_secrets: dict[str, pulumi.Input[str]] = {}
        if not self._model.is_local:
            stash = random_values.stash(f"{name}-password", random_values.password, child)
            ca, certificate, key = pki.issue_monitor_certificate(self._plan, name, self._parent)
            self.values = self._model.url, ca, HTTP_USER, stash.output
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
        """Register a step that runs the agent's command `step`.

        With `files`, the step instead installs those files, and `step` names their kind.
        """
        command, kind = (step, []) if files is None else ("files", [("--kind", step)])
        create = self._owner.apply(
            lambda owner: self._machine.agent_line(command, owner, *kind, *options)
        )
        name = resource_names.of_step(self._name, step)
        return self._machine.run(name, create=create, stdin=files, opts=opts)

    def _claim_node(self) -> pulumi.Resource:
        """Upload the agent, which checks the machine and reserves it for this stack's monitor."""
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
            line = partial(self._machine.uploaded_agent_line, path, self._owner)
            return Scripts(
                create=line("claim", agent_file.sha256(), options),
                delete=line("uninstall", "/etc/etcd-monitor/owner", removal),
            )

        safeguard = any(cluster.model.settings.safeguard for cluster in self._clusters)
        protect = safeguard and model.rm_data and not model.lost
        steps = [step for cluster in self._clusters for step in cluster.steps]
        # An alias renames the resource of a moved machine instead of replacing it, so nothing is
        # uninstalled at the previous address.
        former = model.former_address and resource_names.monitor_on(model.former_address)
        aliases = [pulumi.Alias(name=resource_names.of_step(former, "node"))] if former else None
        return agent_delivery.claim(
            self._machine,
            self._name,
            scripts=scripts,
            ready=self._owner,
            options=lambda after: ordering.after(
                steps, self._child_options([*after, *self._sources])
            ),
            more=pulumi.ResourceOptions(protect=protect or None, aliases=aliases),
            first_address=self._plan.first_address,
        )

    def _secrets(self) -> pulumi.Output[str]:
        monitored = pulumi.Output.all(*(cluster.monitored for cluster in self._clusters))
        files = pulumi.Output.all(monitored.apply(bundle.certificates), self._own_secrets)
        return pulumi.Output.secret(files.apply(lambda known: _join_files(known[0] | known[1])))

    def _serve(self, config: str, installed: Sequence[pulumi.Resource]) -> None:
        """Start the services, and restart them when the configuration changes.

        The services reload certificates by themselves. The Command still runs again when a
        certificate changes, to check that all scrape targets accept the new certificate.
        """
        authorities = [cluster.ca_cert for cluster in self._clusters]
        certificates = [cluster.monitoring_client.certificate for cluster in self._clusters]

        def line(known: Sequence[Any]) -> str:
            owner, text, *pems = known
            options = ("--of", fingerprint(text)), ("--after", fingerprint(*pems))
            return self._machine.agent_line("serve", owner, *options)

        known = pulumi.Output.all(self._owner, mask(config), *authorities, *certificates)
        name = resource_names.of_step(self._name, "serve")
        self._machine.run(name, create=known.apply(line), opts=self._child_options(installed))


def _join_files(files: Mapping[str, str]) -> str:
    """Join the files, with an empty last section `end`.

    Without that section the agent refuses the input as truncated.
    """
    return join_sections({**files, "end": ""})
