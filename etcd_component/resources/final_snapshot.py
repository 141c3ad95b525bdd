"""Says in the preview of `pulumi destroy`, which shows types and names only, what it keeps."""

import pulumi

from etcd_component.agent.install.final_snapshot import DIRECTORY
from etcd_component.model import Cluster, resource_types


class FinalSnapshot(pulumi.ComponentResource):
    """A line in Pulumi's trees. The nodes take the snapshot when they are uninstalled."""

    def __init__(self, cluster: Cluster, opts: pulumi.ResourceOptions) -> None:
        """Register it; a changed setting renames it."""
        kept = f"{cluster.name}: a destroy keeps one in {DIRECTORY} on each node"
        omitted = f"{cluster.name}: a destroy takes none"
        name, other = (kept, omitted) if cluster.settings.keeps_final_snapshot else (omitted, kept)
        renamed = pulumi.ResourceOptions(aliases=[pulumi.Alias(name=other)])
        super().__init__(resource_types.FINAL_SNAPSHOT, name, None, opts.merge(renamed))
