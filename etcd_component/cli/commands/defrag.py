"""The command `defrag`: defragment one member after another, and disarm the alarm NOSPACE.

Members, logins and root's password come from the state. Each call runs this package's version of
the agent, `etcd-node`, and sends it if needed, so an older installed agent does no harm. Each node
checks the cluster itself, and waits until it may pause its member.
"""

import json
import time
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from etcd_component.advice import node_output
from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import DEFRAG, UP, Remedy
from etcd_component.advice.text import Text, join
from etcd_component.cli import terminal
from etcd_component.cli.commands.defrag_patroni import Assessment, PatroniCheck
from etcd_component.cli.project import require_cluster
from etcd_component.cli.stack import Stack
from etcd_component.debug_log.errors import ignoring
from etcd_component.model import resource_types
from etcd_component.model.errors import ReportedError
from etcd_component.plan.delivery.reachability_problems import advise_on_pause
from etcd_component.plan.patroni.instructions import setting_to_accept
from etcd_component.plan.patroni.judge import Harm
from etcd_component.plan.patroni.wait_types import Wait
from etcd_component.remote_agent import calls
from etcd_component.remote_agent.calls import Agent, CallAnswer, CallError
from etcd_component.render.defrag import needs_restarts
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation
from etcd_component.shared.protocol.facts import Facts
from etcd_component.shared.protocol.space import decode_member
from etcd_component.shared.space import defrag as decide
from etcd_component.shared.values.sizes import format_size
from etcd_component.state import results
from etcd_component.state.decoding.stack import from_export
from etcd_component.status.collect import desired, nodes
from etcd_component.status.collect.desired import DesiredCluster, DesiredMember
from etcd_component.text.words import join_words

_TRY_SECONDS = 60
_WATCHERS = (
    "--compact drops all history. Current values stay. A watcher that has not caught up, or that"
    " resumes at an older revision, is cancelled and must read its keys again; Patroni does so."
)


def run(stack: str, cluster: str | None, *, compact: bool, **flags: Any) -> None:
    """Defragment each cluster. Raises ReportedError at the end, if anything was left undone."""
    source = Stack(stack, **flags)
    clusters = desired.read(source.exported["deployment"], stack)
    require_cluster(stack, cluster, [each.name for each in clusters])
    records = from_export(source.exported, resource_types.CLUSTER)
    errors: list[str] = []
    for chosen in (each for each in clusters if cluster in {None, each.name}):
        sweep = _Sweep(source, chosen, PatroniCheck(source, chosen, records.cluster(chosen.name)))
        try:
            sweep.run(compact=compact)
        except ReportedError as error:
            sweep.errors.append(f"{chosen.name}: " + str(error))
        errors += sweep.errors
    if errors:
        raise ReportedError(join("\n", errors))


def _wait_with_progress(wait: Wait) -> None:
    terminal.show(Text("{text}. {advice}", text=wait.text, advice=wait.advice))
    for line, seconds in wait.intervals:
        terminal.show(line)
        time.sleep(seconds)


@dataclass(frozen=True)
class _Survey:
    """The members of a cluster at one moment."""

    members: Sequence[ObservedMember]
    declared: dict[int, DesiredMember]
    """The stack's members, by member ID."""
    source: DesiredMember
    """The member whose node has reported this list of members."""
    has_alarm: bool
    """Whether NOSPACE is raised."""


class _Sweep:
    """The defragmentation of one cluster."""

    def __init__(self, stack: Stack, cluster: DesiredCluster, patroni: PatroniCheck) -> None:
        self._stack, self._cluster, self._patroni = stack, cluster, patroni
        self._asked = [member for member in cluster.members if member.files]
        self._has_seen_alarm = False
        self._shown_warnings: set[str] = set()
        self.errors: list[str] = []

    def run(self, *, compact: bool) -> None:
        """Defragment each member in turn, then disarm NOSPACE. Raises ReportedError.

        A member that fails does not stop the others, unless the quorum needs that member. The
        command also runs during an unfinished update, because the update may be stuck at NOSPACE.
        """
        if not (self._asked and self._cluster.root_passwords):
            raise ReportedError(
                Text(
                    "an update has not finished; {fix}",
                    fix=Remedy("run {up}, then this again", up=UP),
                )
            )
        first = survey = self._survey()
        options = ["--by-restart"] if needs_restarts(self._cluster.client_kinds) else []
        if compact:
            terminal.show(_WATCHERS)
            options += ["--compact-to", str(max(each.revision for each in first.members))]
        done: list[int] = []
        while member := decide.next_member(survey.members, done):
            done.append(member.id)
            progress = f"[{len(done)}/{len(survey.members)}]"
            survey = self._defragment(survey, member, options, progress) or self._survey()
        before = {each.id: each.size for each in first.members}
        after = [each for each in survey.members if not each.error]
        reclaimed = sum(max(before.get(each.id, 0) - each.size, 0) for each in after)
        terminal.show(f"{self._cluster.name}: {format_size(reclaimed)} reclaimed in all")
        if self._has_seen_alarm or any(decide.is_full(each) for each in after):
            self._disarm(survey)
        # Mention the alarm only if it was never seen. Otherwise `_disarm` has already printed the
        # node's report about it.
        if not self._has_seen_alarm:
            terminal.show("the alarm NOSPACE is not raised")
            return
        text, is_warning = self._patroni.describe_recovery()
        if text:
            terminal.show("warning: " + text if is_warning else text)

    def _survey(self) -> _Survey:
        """Return the members as the first node that answers sees them.

        Raises ReportedError if no node answers, or if the quorum cannot spare a voter.
        """
        errors = []
        for member in list(self._asked):
            try:
                found = self._call(member, "space").document
            except CallError as error:
                errors.append(error)
                self._asked.sort(key=member.__eq__)
                continue
            return self._read_survey(found, member)
        raise ReportedError(
            calls.summary(
                errors, "no member answers", Text("; {etcd-cluster:status} shows the fix")
            )
        )

    def _read_survey(self, found: dict[str, Any], member: DesiredMember) -> _Survey:
        """Decode a node's view of the members. Raises ReportedError if no voter can be spared."""
        members = [decode_member(each) for each in found["space"]]
        self._has_seen_alarm |= found["has_alarm"]
        if reason := decide.objection(members):
            self._try_to_disarm(member)
            raise ReportedError(
                "no member is defragmented while " + reason + self._unfinished_update_advice()
            )
        declared = {
            listed.id: each
            for listed, url in zip(members, found["peer_urls"], strict=True)
            for each in self._cluster.members
            if each.files and (url == each.peer_url or listed.name == each.name)
        }
        return _Survey(members, declared, member, found["has_alarm"])

    def _unfinished_update_advice(self) -> str:
        """Return the advice to finish the update first, if one is unfinished.

        A member that moves or rejoins is down until its update continues.
        """
        if all(each.files and each.files.rolled_out for each in self._cluster.members):
            return ""
        return Remedy(". If the unfinished update has stopped that member, run {up} first", up=UP)

    def _defragment(
        self, survey: _Survey, member: ObservedMember, options: Sequence[str], progress: str
    ) -> _Survey | None:
        """Defragment a member, and return a new survey; None if it was skipped or failed.

        Raises ReportedError.
        """
        declared = survey.declared.get(member.id)
        if member.error:
            role = "voter" if member.is_voter else "learner"
            terminal.show(f"{progress} the {role} {member.name} is left out: {member.error}")
            return None
        if declared is None:
            self.errors.append(
                Text(
                    "{name} is not in the stack, so it was not defragmented; {etcd-cluster:status}"
                    " shows the fix",
                    name=member.name,
                )
            )
            return None
        usage = decide.describe_usage(member)
        terminal.show(f"{progress} {usage}; {format_size(member.free)} of its file are free")
        if member.is_voter:
            self._protect_patroni(survey, declared)
        if member.is_voter and sum(each.is_voter for each in survey.members) == 1:
            terminal.show(
                f"{member.name} is the only voter: all requests wait until it is defragmented"
            )
        try:
            answer = self._call(declared, "defrag", *options)
        except CallError as error:
            terminal.show(f"{member.name}: not defragmented")
            self._refuse_if_handed_back(declared)
            self.errors.append(Text("{name}: {error}", name=member.name, error=error))
            return None
        except KeyboardInterrupt:
            terminal.show(
                f"stopped, but {member.name} may still be defragmented. Run this again to finish"
            )
            raise
        self._show(answer)
        return self._read_survey(answer.document, declared)

    def _protect_patroni(self, survey: _Survey, voter: DesiredMember) -> None:
        """Raise ReportedError if Patroni may lose etcd, unless this is the cure for NOSPACE.

        If Patroni may know no other voter yet, wait until it does, and check again.
        """
        found = self._patroni.assess(voter, survey.members)
        if found.reasons and survey.has_alarm:
            # Disarming NOSPACE may bring writes back without stopping a voter, so try that first.
            self._try_to_disarm(voter)
            if not (survey := self._survey()).has_alarm:
                found = self._patroni.assess(voter, survey.members)
        may_wait = not (found.reasons or survey.has_alarm)
        if may_wait and (wait := self._patroni.find_wait(found, self._agent)):
            _wait_with_progress(wait)
            survey = self._survey()
            found = self._patroni.assess(voter, survey.members)
        if found.reasons and not survey.has_alarm:
            raise ReportedError(self._describe_refusal(voter, found))
        for reason in found.reasons:
            self._warn_once(
                Text(
                    "the cure for NOSPACE goes on, although it endangers Patroni: {cause}",
                    cause=reason.cause,
                )
            )
        if found.unseen:
            self._warn_once(
                f"no server in `hosts` has confirmed the login of {join_words(found.unseen)}."
                " Patroni must log in again if a voter restarts, and demotes a primary that cannot"
            )

    def _describe_refusal(self, voter: DesiredMember, found: Assessment) -> str:
        reasons = found.reasons
        fixes = join("; ", dict.fromkeys(each.fix for each in reasons))
        scopes = sorted({scope.name for each in reasons for scope in each.scopes})
        is_brief = all(each.harm is Harm.BRIEF_GAP for each in reasons)
        others = [
            *advise_on_pause(found.write_obstacle, is_brief=is_brief),
            Text(
                "To accept the demotion, set {setting} and run {pulumi:up}",
                setting=setting_to_accept(scopes, self._patroni.accepted),
            ),
        ]
        return Coded(
            "defrag-cuts-off-patroni",
            "{name} is not defragmented, because {causes}. Fix: {fix}. {others}",
            name=voter.name,
            causes=join(", and ", (each.cause for each in reasons)),
            fix=Remedy("{fixes}. Then run {defrag}", fixes=fixes, defrag=DEFRAG),
            others=join(". ", others),
        )

    def _warn_once(self, text: str) -> None:
        if text not in self._shown_warnings:
            self._shown_warnings.add(text)
            terminal.show("warning: " + text)

    def _refuse_if_handed_back(self, member: DesiredMember) -> None:
        """Raise ReportedError if an adopted member's node has no agent any more.

        The member is then being handed back to the tool that managed it before the adoption.
        """
        if not (member.is_adopted and member.files):
            return
        login = self._stack.login(member.files.login)
        facts = nodes.inspect(self._cluster.name, member.files.data_dir, login)
        if not isinstance(facts, Facts) or facts.owner or facts.program:
            return
        decision = table.decide_during(Operation.HAND_BACK, Operation.DEFRAG, is_irreversible=True)
        if decision.is_refused:
            message = Text(
                "{name} is not defragmented while {reason}; {etcd-cluster:status} shows how to go"
                " on, also with the alarm NOSPACE",
                name=member.name,
                reason=decision.reason,
            )
            raise ReportedError(decision.append_rule(message))

    def _disarm(self, survey: _Survey) -> None:
        """Disarm NOSPACE from the node that can give the best advice if disarming fails.

        Prefer a member that has missed an update to a higher quota, because its node advises
        running that update. Otherwise, if even the smallest database file is full, use the member
        with that file: its size shows best how much data remains after a defragmentation.
        """
        known = [each for each in survey.members if each.id in survey.declared and not each.error]
        highest = max(each.quota for each in survey.members)
        behind = [each for each in known if decide.explain_missed_quota(each, highest)]
        best = min(behind or known, key=lambda each: each.size, default=None)
        member = survey.source
        if best and (behind or decide.is_full(best)):
            member = survey.declared[best.id]
        self._show(self._call(member, "disarm"))

    def _try_to_disarm(self, member: DesiredMember) -> None:
        """Try to disarm NOSPACE, and ignore a failure.

        Disarming stops no member, so it is safe even when a defragmentation is not. It brings
        writes back if the only full member is down.
        """
        with ignoring(CallError):
            self._show(self._call(member, "disarm", seconds=_TRY_SECONDS))

    def _call(self, member: DesiredMember, *words: str, seconds: float = 0) -> CallAnswer:
        """Call the agent on a member's node with root's logins. Raises CallError."""
        logins = ({"name": "root", "password": each} for each in self._cluster.root_passwords)
        stdin = "".join(f"{json.dumps(each)}\n" for each in logins)
        return self._agent(member).call(*words, stdin=stdin, seconds=seconds)

    def _agent(self, member: DesiredMember) -> Agent:
        assert member.files is not None
        login = self._stack.login(member.files.login)
        return Agent(login, self._cluster.name, member.name, member.files.owner)

    @staticmethod
    def _show(answer: CallAnswer) -> None:
        for line in results.messages(answer.output):
            terminal.show(node_output.mark_commands(line))
