"""The person who reads each preview, and takes the steps that messages give for Patroni."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable

from dev.driver.run import Outcome
from dev.driver.stack import Stack
from dev.waiting import TimedOut
from dev.walk.postgres import acts
from dev.walk.postgres.database import Database
from dev.walk.postgres.messages import UNCHECKED_LOGIN, Advice

_ATTEMPTS = 7
"""One for each kind of advice, and one that has none."""


class OnCall:
    """Looks after one database."""

    def __init__(self, database: Database, stack: Stack, update: Callable[[], Outcome]) -> None:
        """The stack's file is applied. `update` calls `before_update` and `after_update`."""
        self.database = database
        self.acts: Counter[str] = Counter()
        """How often each act has happened."""
        self._update, self._say = update, database.pair.lab.say
        self._applied = stack.file.read_text()
        self._is_behind = False
        self._advice: list[Advice] = []
        """That of the updates since the last `finish`."""

    def act(self, kind: str) -> Callable[[], None] | None:
        """Cause one of `acts.KINDS`. Returns what reverts it, unless `finish` does."""
        result = acts.KINDS[kind](self.database)
        self._say(f"    {kind}{'' if result else ': without effect'}")
        self.acts.update([kind] if result else [])
        return result if callable(result) else None

    def before_update(self, stack: Stack, *options: str) -> None:
        """Follow the previews. If the last one warns of a recovery, the primary may change."""
        for _ in range(_ATTEMPTS):
            preview = stack.pulumi("preview", *options, check=False)
            advice = Advice.read(preview.text)
            if not self._follow(stack, advice, is_refused=bool(preview.status)):
                break
        if not preview.status:
            self._advice.append(advice)
            for warning in advice.demotions:
                self._say(f"    warned: {warning[:300]}")
                # Only a playbook makes a login wrong, so a silent server alone excuses nothing.
                if UNCHECKED_LOGIN not in warning or self.database.is_overwritten:
                    self.database.history.excuse("a warning")

    def _follow(self, stack: Stack, advice: Advice, *, is_refused: bool) -> bool:
        """Take one step; False if there is none."""
        database = self.database
        if self._restore_network(advice):
            return True
        lacks_pause = advice.pause and not database.is_paused
        if advice.correct_file:
            self._say("    as advised: correct Patroni's file")
            for number in database.pair.numbers:
                database.write_file(number, database.files[-1])
        elif lacks_pause and database.pause():
            self._say("    as advised: pause")
        # A pause fails while the file of `patronictl` has a wrong login.
        elif is_refused and (advice.deliver_first or (lacks_pause and database.is_overwritten)):
            return self._deliver_without_edit(stack)
        else:
            return False
        return True

    def _restore_network(self, advice: Advice) -> bool:
        """Open only the ways that the advice names, and return whether any was closed."""
        if advice.bring_back and self.database.silent:
            self._say("    as advised: bring the silent server back")
            self.database.reconnect()
            return True
        opened = [way for way in advice.openings if self.database.firewall.open(*way)]
        for server, member in opened:
            self._say(f"    as advised: let {server} reach {member}")
        return bool(opened)

    def _deliver_without_edit(self, stack: Stack) -> bool:
        if (edited := stack.file.read_text()) == self._applied:
            return False
        self._say("    as advised: first an update without the edit")
        stack.file.write_text(self._applied)
        self._deliver()
        stack.file.write_text(edited)
        return True

    def _deliver(self) -> None:
        self.database.reconnect()
        outcome = self._update()
        assert outcome.status == 0, outcome.text

    def after_update(self, stack: Stack, outcome: Outcome) -> None:
        """Note what a whole update leaves to do."""
        advice = Advice.read(outcome.text)
        if outcome.status == 0 or advice.lost_primary or advice.keeps_access:
            self._applied = stack.file.read_text()
            self._advice.append(advice)
            self._is_behind, self.database.is_overwritten = advice.update_again, False

    def resolve_deferral(self, stack: Stack, outcome: Outcome) -> bool:
        """Follow the advice of a deferred update. Return whether another update can finish it."""
        advice = Advice.read(outcome.text)
        if not (outcome.status and advice.is_deferred):
            return False
        return self._follow(stack, advice, is_refused=False) or advice.update_again

    def resolve_kept_voter(self, outcome: Outcome) -> bool:
        """Follow the advice of a refused removal. Return whether another update can finish it."""
        advice = Advice.read(outcome.text)
        if not (outcome.status and advice.keeps_voter):
            return False
        self._say("    the update has kept Patroni's last voter")
        return self._restore_network(advice)

    def resolve_kept_access(self, outcome: Outcome) -> bool:
        """Bring back the server for which a revocation waits. Return whether one was silent."""
        if not (outcome.status and Advice.read(outcome.text).keeps_access and self.database.silent):
            return False
        self._say("    as advised: bring the silent server back")
        self.database.reconnect()
        return True

    def reach_nodes(self, stack: Stack, outcome: Outcome) -> Outcome:
        """Follow the review's refusals for Patroni, until the update reaches the nodes.

        A preview that predicts a refusal of the nodes ends before the checks for Patroni, so only
        the update shows them.
        """
        for _ in range(_ATTEMPTS):
            is_refused = bool(outcome.status) and "configuration error" in outcome.text
            if not (is_refused and self._follow(stack, Advice.read(outcome.text), is_refused=True)):
                break
            outcome = self._update()
        return outcome

    def defragment(self, run: Callable[[], Outcome]) -> Outcome:
        """Run `etcd-cluster defrag`, and again after each step that a refusal advises."""
        for _ in range(_ATTEMPTS):
            outcome = run()
            if not (outcome.status and self._follow_defrag(Advice.read(outcome.text))):
                break
        return outcome

    def _follow_defrag(self, advice: Advice) -> bool:
        """Take one step; False if there is none."""
        database = self.database
        if self._restore_network(advice):
            return True
        needs_pause = advice.restart_first or (advice.pause and not database.is_paused)
        # A pause fails while the file of `patronictl` has a wrong login.
        if database.is_overwritten and (advice.deliver_first or needs_pause):
            self._say("    as advised: first an update")
            self._deliver()
        elif needs_pause and database.pause():
            self._say("    as advised: pause")
            if advice.restart_first:
                self._restart_patroni()
        else:
            return False
        return True

    def _restart_patroni(self) -> None:
        self._say("    as advised: restart Patroni")
        for number in self.database.servers():
            self.database.pair.restart_patroni(f"node{number}")

    def excuses_failure(self, outcome: Outcome) -> bool:
        """Return whether an update has failed only for a change of the primary with an excuse."""
        return Advice.read(outcome.text).lost_primary and self.database.history.has_excuse

    def finish(self) -> None:
        """Take the steps that are left. Raises AssertionError unless PostgreSQL then recovers."""
        database = self.database
        database.reconnect()
        if database.firewall.is_closed:
            # Opening it at once would rescue a primary that the update has cut off.
            database.await_contact_or_demotion()
            database.firewall.open_all()
        if self._is_behind or database.is_overwritten:
            self._say("    as advised: another update")
            self._deliver()
        advice, self._advice = self._advice, []
        may_be_cut_off = any(each.restart_if_cut_off for each in advice)
        if any(each.restart for each in advice) or (may_be_cut_off and self._is_cut_off()):
            self._restart_patroni()
        if any(each.blocks_election for each in advice):
            self._say("    as advised: end the blocked election")
            database.end_block()
        # A pause that has timed out may have been stored all the same.
        if database.is_paused or "Maintenance mode: on" in database.patronictl("list"):
            database.resume()
        database.await_recovery()
        database.await_row()

    def _is_cut_off(self) -> bool:
        try:
            self.database.pair.wait_for_contact()
        except TimedOut:
            return True
        return False
