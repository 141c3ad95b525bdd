"""Command `rollout`: restart a member safely if it runs with outdated files.

The commands `config`, `tls` and `binary` have already installed the new files. If the process was
started with other ones, the rollout waits at the health gate (`member/turns/gate.py`), transfers
the leadership if this member has it, restarts etcd, and waits until the other voters are connected
to it again. Pulumi starts the next member's rollout only after that.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.advice import remedy
from etcd_component.advice.remedy import UP, Edit, Remedy
from etcd_component.advice.text import Text
from etcd_component.agent.etcd.leadership import transfer_if_leader
from etcd_component.agent.etcd.session import Session
from etcd_component.agent.etcd.survey import await_survey
from etcd_component.agent.lifecycle import learner, peer_port
from etcd_component.agent.member.checks import split_brain
from etcd_component.agent.member.data import space
from etcd_component.agent.member.installation import drift, software
from etcd_component.agent.member.installation.config_file import (
    compose,
    is_composed,
    require_peer_names,
)
from etcd_component.agent.member.process import readiness, start
from etcd_component.agent.member.turns import gate
from etcd_component.agent.member.turns.restart_lock import Turn
from etcd_component.agent.pki import expired_ca
from etcd_component.agent.runtime import markers, node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import systemd
from etcd_component.agent.upgrade import (
    downgrade,
    old_entries,
    snapshot,
    version_change,
    version_switch,
)
from etcd_component.shared.io import write_errors
from etcd_component.shared.io.output import refuse, say, warn
from etcd_component.shared.machine.paths import RUN
from etcd_component.shared.members.version import VersionChange, is_change

if TYPE_CHECKING:
    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.etcd.client import EtcdClient
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import RolloutOptions
    from etcd_component.shared.members.gate import Pass


def run(run: Run[RolloutOptions]) -> None:
    """Restart the member if needed, once the other members allow it. Raises Refusal."""
    instance, session = Instance.load(run.paths), Session.from_run(run)
    state = node_state.read(run.paths)
    if state.awaits_switch:
        refuse(
            Text(
                "{name} belongs to its former unit, and was not restarted. {fix}",
                name=instance.name,
                fix=Remedy(
                    "Raise {repair} on its {host} and run {up}",
                    repair=Edit("etcd_repair", remedy.EditKind.RAISE, instance.name),
                    up=UP,
                ),
            )
        )
    _await_founder(run, instance, state, session.client)
    state = node_state.read(run.paths)
    start.require_joined(instance, state)
    Rollout(run, instance, session).do(state)


def _await_founder(
    run: Run[RolloutOptions], instance: Instance, state: NodeState, client: EtcdClient
) -> None:
    """Wait until a founding member that was started before the others is ready."""
    if state.is_entering and instance.holds_member:
        readiness.start_member(run, instance, client, run.waits.start)


class Rollout:
    """The rollout of new files to one member."""

    def __init__(self, run: Run[RolloutOptions], instance: Instance, session: Session) -> None:
        """Prepare the rollout, without sending a request yet."""
        self.run = run
        self.instance = instance
        self.client = session.client
        self.paths = instance.paths
        self.version = run.options.version or software.linked_version(self.paths) or "none"
        self._session = session
        self._new_leader = ""
        self._turn = Turn(instance, run.waits.busy)

    def session(self) -> Session:
        """Return the session of etcd's user root. It is reused, because a login takes 0.1 s."""
        if not self._session.endpoint:
            self._session.choose_near(self.instance)
        return self._session

    def do(self, state: NodeState) -> None:
        """Restart the member for changed files, or for `--started`. Raises Refusal."""
        name, paths = self.instance.name, self.paths
        self._compare_files(state)
        require_peer_names(paths, state)
        learner.end_hiding_before_rollout(self.instance, state, self.client)
        if self.run.options.repair:
            # The earlier steps of this update have restored all files, so record the repair as
            # done.
            markers.note_repair_done(paths, self.run.options.repair)
        if self._waits_for_new_ca(state):
            return
        state = node_state.read(paths)
        is_due = self.run.options.started == int(state.started_at)
        is_linked = software.is_linked(paths, self.version)
        if is_linked and start.is_up_to_date(paths, state) and not is_due:
            readiness.await_member(self.run, self.instance, self.client, self.run.waits.start)
            self.instance = peer_port.finish_change(self.instance, self._session)
            # Record the join and the peers even without a restart here, since a boot or an
            # interrupted run may have restarted the member.
            readiness.record_joined(self.instance, self.client)
            say(f"{name}: up to date; no restart")
            if state.former_version:
                self._confirm_version(state)
        else:
            software.require_installed(self.version)
            with self._turn:  # `pass_gate` takes this restart lock, and the block releases it.
                self._restart_safely(state)
            self._confirm_version(node_state.read(paths))
        markers.end_version_change(paths)
        space.finish_higher_quota(self.instance, self.client, self.session)

    def _waits_for_new_ca(self, state: NodeState) -> bool:
        """Restart a member whose CA has expired, and return whether peers still reject it.

        Such peers get the new CA only in their own rollouts, which come later. So this rollout must
        not wait for a quorum while they reject the member.
        """
        if not expired_ca.restart_if_locked_out(self.instance, state):
            return False
        others = expired_ca.rejecting_peers(self.instance, self.client)
        if others and software.is_linked(self.paths, self.version):
            say(f"{self.instance.name}: waits for the restart of {', '.join(others)}")
            return True
        readiness.await_member(self.run, self.instance, self.client, self.run.waits.start)
        return False

    def _compare_files(self, state: NodeState) -> None:
        """Warn about changes by hand. Raises Refusal if the files are from another update."""
        name, paths, declared = self.instance.name, self.paths, self.run.options.to
        if not declared:
            return
        differs = declared != start.fingerprint(paths)
        if differs and (
            drift.is_unchanged(paths, "config", "tls")
            or start.repair_is_requested(state, self.run.options)
        ):
            # Refuse instead of warning. After a success, Pulumi would take the declared files as
            # rolled out, and no later update would restart the member with them.
            refuse(
                Text(
                    "{name} is not restarted: the files on this machine belong to an earlier"
                    " update, because {name}-config or {name}-tls was left out of this one"
                    " (--target, --exclude). {fix}",
                    name=name,
                    fix=Remedy(
                        "Run {up} without these options; if the error remains, as after an"
                        " earlier state was restored, raise {repair} on its {host}",
                        up=UP,
                        repair=Edit("etcd_repair", remedy.EditKind.RAISE, name),
                    ),
                )
            )
        if differs or (software.is_linked(paths, self.version) and not is_composed(paths, state)):
            warn(
                Text(
                    "{name}: {configuration}, {unit_file} or {pki}/ca.crt was changed by hand;"
                    " `etcd-cluster status` shows the difference; {fix}",
                    name=name,
                    configuration=paths.configuration,
                    unit_file=paths.unit_file,
                    pki=paths.pki,
                    fix=Remedy(
                        "raise {repair} on the {host} to restore it",
                        repair=Edit("etcd_repair", remedy.EditKind.RAISE, name),
                    ),
                )
            )

    # ---- the restart

    def _restart_safely(self, state: NodeState) -> None:
        """Pass the health gate if the member runs, transfer the leadership, and restart etcd."""
        name, paths = self.instance.name, self.paths
        own_version = version_change.own_version(self.instance, state, self.client)
        passed = self._prepare(own_version) if self._is_active() else None
        if passed is None:
            split_brain.require_safe_start(self.instance, self.run.options.peers)
        if old_entries.needs_raft_snapshot(self.instance, own_version, self.version):
            self._transfer_leadership(passed)
            self._turn.confirm()
            state = node_state.read(paths)
            old_entries.snapshot_to_leave_behind(
                self.run, self.instance, state, self.client, own_version
            )
            passed = self._pass_gate()
        elif passed is None and self._is_active():
            # The member was down and has started in the meantime, so the gate has not been checked
            # yet.
            passed = self._prepare(own_version)
        if passed is not None and self._is_active():
            peer_port.announce(self.instance, self._session)
            self._transfer_leadership(passed)
        self._turn.confirm()
        if own_version == self.version:
            compose(paths)
            software.link_version(paths, self.version)
            readiness.restart_member(self.run, self.instance, self.client)
        else:
            state = node_state.read(paths)
            version_switch.switch(
                self.run, self.instance, state, self.client, own_version, self.version
            )
        self.instance = peer_port.finish_change(self.instance, self._session)
        own = gate.await_reconnection(self.run, self.instance, self.client)
        if not node_state.started_with(paths):
            refuse(
                f"{name} was restarted, but {RUN} has no record of it, so every update would"
                f" restart it again. {write_errors.advice(RUN)} and run `pulumi up` again"
            )
        after = f" after {self._new_leader} took over as leader" if self._new_leader else ""
        role = "voter" if own.is_voter else "learner"
        self.run.result.restarted, self.run.result.new_leader = True, self._new_leader
        say(f"{name}: restarted{after}; {role}, in sync")

    def _is_active(self) -> bool:
        return systemd.is_active(self.paths.unit)

    def _pass_gate(self) -> Pass | None:
        return gate.pass_gate(
            self.run, self.instance, self.session(), self._turn, version=self.version
        )

    def _prepare(self, own_version: str) -> Pass | None:
        """Wait at the health gate, and prepare a change of the minor version.

        Return None if the member goes down meanwhile.
        """
        passed = self._pass_gate()
        if passed is None or not is_change(own_version, self.version):
            return passed
        survey, fault = await_survey(
            self.instance, self.client, self.run.waits.survey, self.run.options.peers, self.version
        )
        if fault:
            refuse(
                f"{self.instance.name} is not restarted: {fault}. Fix that and run `pulumi up`"
                " again"
            )
        change = VersionChange(self.instance.name, own_version, self.version, survey)
        if change.is_upgrade:
            downgrade.cancel(self.instance, self.session())
            state = node_state.read(self.paths)
            waited = not change.has_begun and snapshot.ensure(
                self.session(), self.instance, state, change
            )
        else:
            waited = downgrade.begin(self.run, self.instance, self.session(), change)
        # The preparation may take a while, so the gate is checked again.
        return self._pass_gate() if waited else passed

    def _transfer_leadership(self, passed: Pass | None) -> None:
        """Transfer the leadership, if this member has it. Raises Refusal."""
        if passed is not None:
            name = self.instance.name
            successor = transfer_if_leader(self.session(), name, passed, self._pass_gate)
            self._new_leader = successor or self._new_leader

    # ---- after the last member

    def _confirm_version(self, state: NodeState) -> None:
        version_change.confirm(
            self.run, self.instance, state, self.client, self.version, self.session
        )
