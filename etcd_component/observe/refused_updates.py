"""What a preview, an update and `etcd-cluster preflight` refuse before the machines are checked."""

from etcd_component.inventory import Configuration
from etcd_component.model.errors import ConfigurationError
from etcd_component.observe import restore_file
from etcd_component.plan import migration, refused_edits, removals, restore_refusals
from etcd_component.plan.refusals import refusals
from etcd_component.state.records.stack import StackRecord


def errors(
    previous: StackRecord,
    configuration: Configuration,
    *,
    concerned: StackRecord,
    occupants: removals.Occupants,
    whole_stack: bool = True,
    with_restore: bool = True,
) -> list[ConfigurationError]:
    """The errors that the state and a restore's file show, after `refused_edits.overriding`.

    `concerned` is the last update without the clusters that another configuration may declare.
    """
    clusters = configuration.clusters
    restoring = clusters if with_restore else ()
    return [
        *removals.refusals(concerned, clusters, whole_stack=whole_stack, occupants=occupants),
        *migration.refusals(concerned, clusters, configuration.monitor, whole_stack=whole_stack),
        *refused_edits.of_updates(previous, clusters),
        *refusals(previous, restoring, restore_refusals.problems, restore_file.problems),
    ]
