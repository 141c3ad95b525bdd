"""When an update restarts a declared learner that is to be hidden from Patroni.

A hidden learner advertises a client URL to which Patroni cannot connect. Such a learner normally
restarts first, so that it is hidden before any voter stops. But its restart fails during an etcd
alarm, or if the learner is broken, and that must not block a recovery. In a recovery the learner
therefore restarts last, and not at all if only its client URL would change.
"""

from etcd_component.etcd_api import hidden_urls
from etcd_component.plan.types import ClusterPlan, MemberAction
from etcd_component.shared.operations.operations import Operation


def may_go_first(plan: ClusterPlan) -> bool:
    """Return whether the voters' restarts may wait for those of the hidden learners.

    They may not in a recovery, or while an operation is unfinished. The state does not show why an
    interrupted rolling restart began, so it may be a recovery that raises the quota.
    """
    return not (_may_recover(plan) or plan.previous.under_way or _upgrades_harmless_learner(plan))


def _upgrades_harmless_learner(plan: ClusterPlan) -> bool:
    """Return whether a learner goes from a version that need not hide to one that must.

    Patroni remembers the learner's real URL for some minutes, and may try it when a voter stops.
    That is harmless only while the learner has its old version, so the learner must restart last.
    """
    versions = (plan.previous.version_of(each.instance) for each in plan.staying if each.is_hidden)
    return not all(map(hidden_urls.must_hide, versions))


def find_postponed(plan: ClusterPlan) -> frozenset[str]:
    """Return the learners that keep the form of their client URL until the next update."""
    # Do not postpone because of a half-done rolling restart. That restart may be the one that hides
    # the learner, and must then go on.
    continues_operation = bool(plan.previous.under_way - {Operation.RESTART})
    if plan.restore or not (_may_recover(plan) or continues_operation):
        return frozenset()
    return frozenset(
        each.name
        for each in plan.members_to(MemberAction.KEEP)
        if each.instance.learner
        and each.changes_only_url_form
        and not (each.rejoins or each.is_repair_raised or each.is_moving)
    )


def _may_recover(plan: ClusterPlan) -> bool:
    # The defragmentation timers clear a NOSPACE alarm, so a change of them must not wait either.
    return bool(plan.may_recover or plan.timers.defrag.switch or plan.timers.defrag.settings)
