"""The list of all checks of an update. Preview, update and preflight all run it.

A check is a pure function from a plan to its refusals and warnings. If it needs an answer from
the machines, it reads `StackPlan.observed`, which `observe` has filled before the check's stage.

The *review* is the part of a preview or update that plans, observes the machines and runs these
checks, before it registers a cluster's resources with Pulumi.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from enum import Enum, auto
from itertools import takewhile
from typing import Final

from etcd_component.advice.message import Message
from etcd_component.plan import conflicts
from etcd_component.plan.access import (
    cert_logins,
    disconnects,
    former_files,
    generations,
    published_passwords,
    root_password,
    size_limit,
    unfilled_secrets,
)
from etcd_component.plan.adoption import adopted_settings, adoption_refusals
from etcd_component.plan.delivery import early_edits, lockouts, reachability_problems
from etcd_component.plan.destroy import erased_members
from etcd_component.plan.engine import (
    from_0_1,
    outdated_stack_file,
    replace_option,
    retain_option,
    review_scope,
    saved_plan,
    state_room,
    transport_switch,
)
from etcd_component.plan.machines import (
    connections,
    personal_keys,
    readiness,
    replaced_machines,
    running_etcd,
    ssh_logins,
    sudo_logs,
    unreachable,
)
from etcd_component.plan.members import deletions, learners, lost_voters, moves, removals
from etcd_component.plan.patroni import deletion, demotions, known_members, rule
from etcd_component.plan.pki import (
    ca_rotation,
    permanent_revocations,
    revocations,
    wrong_clock,
)
from etcd_component.plan.restore import fence_warnings, restore_refusals
from etcd_component.plan.settings import (
    etcd_bugs,
    omissions,
    options,
    plain_backups,
    preferred_leaders,
    secret_values,
    undecided_backups,
    versions,
    zones,
)
from etcd_component.plan.types import ClusterPlan, StackPlan

Check = Callable[[StackPlan], Iterable[Message]]


class CheckStage(Enum):
    """A group of checks. A review runs the stages in this order, up to the first refusal.

    The docstring of each stage says what has happened by the time it runs. The stages after ADVICE
    have no fixed order, because each waits for an event of Pulumi's engine.
    """

    REPLACEMENT = auto()
    """Pulumi was asked to replace resources, perhaps of a cluster that is not under review."""
    PRECONDITION = auto()
    """Refusals that are shown alone, because the checks of EDIT would add misleading advice."""
    EDIT = auto()
    """The edit is compared with the state, and with what `observe.edit` has found out.

    Most refusals belong here.
    """
    MACHINES = auto()
    """New, moved and replaced machines have answered."""
    ABSENT = auto()
    """An urgent update has left out the machines that are down."""
    UNDO_DESTROY = auto()
    """SSH logins were tried on the members that this update removes after a failed destroy."""
    CONNECTIONS = auto()
    """SSH ports and uploads were tried, and sudo has listed its settings."""
    OBSERVED = auto()
    """The plan has been completed with all observations of the machines."""
    PREDICTION = auto()
    """Refusals that the nodes would make later.

    An update skips this stage and lets the nodes decide, because they may know more than the state.
    """
    STORED_LOGINS = auto()
    """Patroni's servers in `hosts` have tried the etcd logins in Patroni's configuration.

    They have also probed the voters. They do both only if the update may invalidate Patroni's auth
    tokens. The rule for Patroni is applied here, because only now is it known whether the update
    is a recovery.
    """
    SUDO = auto()
    """It is known whether the update is a recovery, and no step has sent a secret yet."""
    STATE = auto()
    """The disk of a local state was measured.

    This stage also runs in a review that contacts no machines.
    """
    CORRECTED_LOGINS = auto()
    """An update has rewritten the faulty logins that STORED_LOGINS found.

    This changes files on Patroni's servers, so the stages above get their chance to refuse first.
    """
    ADVICE = auto()
    """The summary was shown. Most warnings belong here."""
    UNDECLARED = auto()
    """The program has ended without declaring some recorded clusters.

    An `apply` may still declare them, so this stage only warns.
    """
    DROPPED = auto()
    """Patroni's keys in the undeclared clusters were read.

    A preview warns, and an update refuses just before it deletes those clusters.
    """
    DELETIONS = auto()
    """All resources are registered, so it is known which ones Pulumi deletes."""
    LOGINS = auto()
    """A preview has tried the SSH logins of the steps that will run."""


BEFORE_CORRECTION: Final = tuple(
    takewhile(lambda stage: stage is not CheckStage.CORRECTED_LOGINS, CheckStage)
)
"""The stages that a review runs before it changes anything on Patroni's servers."""
OF_MACHINES: Final = frozenset(
    {
        CheckStage.MACHINES,
        CheckStage.ABSENT,
        CheckStage.UNDO_DESTROY,
        CheckStage.CONNECTIONS,
        CheckStage.STORED_LOGINS,
        CheckStage.SUDO,
        CheckStage.CORRECTED_LOGINS,
    }
)
"""The stages that judge only the answers of machines.

A review that contacts no machines skips these stages.
"""
PREFLIGHT: Final = tuple(
    stage
    for stage in BEFORE_CORRECTION
    if stage not in {*OF_MACHINES, CheckStage.OBSERVED, CheckStage.STATE}
)
"""`etcd-cluster preflight` runs these stages, and then the agent's checks on each machine."""


def _each_cluster(check: Callable[[ClusterPlan], Iterable[Message]]) -> Check:
    return lambda stack: (problem for plan in stack.clusters for problem in check(plan))


CHECKS: Final[Mapping[CheckStage, Sequence[Check]]] = {
    CheckStage.REPLACEMENT: [replace_option.refuse_unsafe],
    CheckStage.PRECONDITION: [
        transport_switch.refuse_unconverted,
        _each_cluster(adoption_refusals.refuse_from_state),
        erased_members.refuse_without_credentials,
        _each_cluster(cert_logins.refuse_ordinary_ca),
        cert_logins.refuse_shared_ca,
        _each_cluster(conflicts.refuse_during_adoption),
    ],
    CheckStage.EDIT: [
        wrong_clock.refuse_if_valid_on_nodes,
        _each_cluster(conflicts.refuse_conflicts),
        _each_cluster(conflicts.refuse_while_ca_is_expired),
        removals.refuse_unsafe,
        from_0_1.refuse_early_removal,
        _each_cluster(moves.refuse_without_certificate),
        _each_cluster(moves.refuse_for_learners),
        _each_cluster(learners.refuse_join_over_limit),
        learners.refuse_rejoin_over_limit,
        _each_cluster(replaced_machines.check_upcoming),
        _each_cluster(adopted_settings.refuse_unsupported_edits),
        _each_cluster(ca_rotation.refuse_skipped_steps),
        _each_cluster(ca_rotation.refuse_dropping_first_ca),
        _each_cluster(permanent_revocations.refuse_too_many),
        _each_cluster(size_limit.refuse_too_many),
        options.refuse_unworkable,
        _each_cluster(etcd_bugs.refuse_patroni_lockout),
        _each_cluster(root_password.refuse_unknown_password),
        restore_refusals.refuse_unsafe,
        restore_refusals.refuse_unusable_snapshot,
        review_scope.refuse_clash_with_other_calls,
        cert_logins.refuse_ca_of_other_calls,
        demotions.refuse_certain,
        deletion.refuse_in_use,
        early_edits.refusals,
        omissions.refuse_unless_recovery,
        plain_backups.refuse_omission,
        unfilled_secrets.refuse_new,
        _each_cluster(published_passwords.refuse_in_new_cluster),
        secret_values.refuse_exposed,
    ],
    CheckStage.MACHINES: [readiness.refuse_unusable],
    CheckStage.ABSENT: [unreachable.refuse_without_spare_voter],
    CheckStage.UNDO_DESTROY: [deletions.refuse_leaving_without_login],
    CheckStage.CONNECTIONS: [
        connections.refuse_silent_ports,
        connections.refuse_failing_uploads,
        sudo_logs.refuse_before_inspection,
    ],
    CheckStage.OBSERVED: [
        restore_refusals.refuse_if_done_elsewhere,
        unfilled_secrets.refuse_after_search,
        running_etcd.warn_if_in_the_way,
        saved_plan.refuse_changed_values,
        # The keys of a cluster that is adopted can be read only after its inspection.
        demotions.refuse_certain,
    ],
    CheckStage.PREDICTION: [
        _each_cluster(versions.refuse_unsupported_change),
        _each_cluster(lost_voters.refuse_removal_without_quorum),
    ],
    CheckStage.STORED_LOGINS: [
        personal_keys.refuse_unnamed,
        rule.refusals,
    ],
    CheckStage.SUDO: [sudo_logs.check],
    CheckStage.STATE: [outdated_stack_file.refusals, state_room.refuse_without_room],
    CheckStage.CORRECTED_LOGINS: [rule.refusals, deletions.refuse_losing_sound_data],
    CheckStage.ADVICE: [
        outdated_stack_file.warnings,
        _each_cluster(adopted_settings.warn_if_auth_is_off),
        _each_cluster(adopted_settings.warn_of_expiring_certificates),
        _each_cluster(cert_logins.warn_if_only_prepared),
        _each_cluster(etcd_bugs.warn_of_known_bugs),
        _each_cluster(generations.warn_if_lowered),
        _each_cluster(permanent_revocations.warn_if_omitted),
        _each_cluster(revocations.warn_of_unknown_generations),
        _each_cluster(unreachable.warn_of_skipped_members),
        _each_cluster(fence_warnings.warn_if_weakened),
        _each_cluster(preferred_leaders.warn_of_unreached_members),
        _each_cluster(undecided_backups.warn_if_unset),
        zones.warn_of_weak_layout,
        demotions.warn_of_unjudged,
        demotions.warn_of_possible,
        early_edits.warnings,
        lockouts.warnings,
        rule.warnings,
        disconnects.warn_of_pending,
        known_members.warn_of_waits,
        reachability_problems.warnings,
        former_files.warn_of_failing_files,
    ],
    CheckStage.UNDECLARED: [removals.refuse_unsafe],
    CheckStage.DROPPED: [deletion.refuse_in_use],
    CheckStage.DELETIONS: [
        retain_option.warn_if_still_in_effect,
        deletions.refuse_outdated_logins,
        sudo_logs.refuse_deletions,
        deletions.warn_of_former_launchers,
        deletions.refuse_losing_sound_data,
    ],
    CheckStage.LOGINS: [ssh_logins.check_failed, ssh_logins.warn_of_unanswered],
}


def run_stages(plan: StackPlan, *stages: CheckStage) -> StackPlan:
    """Run the stages until one refuses, and return the plan with its refusals and warnings."""
    found: list[Message] = []
    for stage in stages:
        found += (problem for check in CHECKS[stage] for problem in check(plan))
        if any(each.is_refusal for each in found):
            break
    return replace(
        plan,
        refusals=tuple(each for each in found if each.is_refusal),
        warnings=tuple(dict.fromkeys(each for each in found if not each.is_refusal)),
    )
