"""Pulumi's resource options, as `EtcdCluster` and `Monitor` apply them."""

from dataclasses import replace

import pulumi

from etcd_component.model import Cluster
from etcd_component.resources.engine.declarations import Declarations
from etcd_component.resources.engine.placeholders import mask_inputs, unmark_unknown_secrets
from etcd_component.resources.engine.run import EngineRun
from etcd_component.resources.guards import urn_check


def prepare_options(
    run: EngineRun, type_: str, name: str, opts: pulumi.ResourceOptions | None, *, has_inputs: bool
) -> pulumi.ResourceOptions:
    """Record whether a component has `depends_on`, and return the options to register it with.

    The options refuse a changed parent, for which Pulumi would delete the component with its data.
    In a preview, they turn the placeholders in the children's inputs back into unknown values.
    """
    if opts and opts.depends_on:
        run.state(Declarations).has_prerequisites = True
    opts = urn_check.with_same_urn_required(run.previous, type_, name, opts)
    if has_inputs:
        opts = opts.merge(pulumi.ResourceOptions(transformations=[mask_inputs]))
    return opts.merge(pulumi.ResourceOptions(transformations=[unmark_unknown_secrets]))


def apply_protect(model: Cluster, *, protect: bool) -> Cluster:
    """Return the model with its safeguard on if the component has `protect=True`.

    The safeguard is the setting that blocks the removal of members and of the cluster.
    """
    if not protect:
        return model
    return replace(model, settings=replace(model.settings, safeguard=True))
