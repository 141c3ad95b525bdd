"""Draws histories from a seed, each update in view of the state that the last one has left.

Few random edits are refused, and an update costs as much as many plans. So a history plans several
edits, and prefers one with a refusal that the histories before it have seldom met.
"""

import random
from collections import Counter

from etcd_component.plan.checks import PREFLIGHT, run_stages
from etcd_component.state.last_update import parse
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.state.exported import stack_of
from tests.unit.plan.histories import program
from tests.unit.plan.histories.history import play
from tests.unit.plan.histories.inventories import EDITS, STARTS, SUBJECTS
from tests.unit.plan.histories.stack import Stack

TRANSPORTS = ("openssh", "builtin")
_CANDIDATES = 12


def outcomes(seed, count):
    """Play so many histories, with the transports in turn."""
    met = Counter()
    for number in range(count):
        chance = random.Random(f"{seed} {number}")
        stack = Stack(TRANSPORTS[number % 2], chance.choice([*STARTS]))
        yield play(stack, _Drawing(stack, chance, met).words())
        met.update(stack.refusals)


class _Drawing:
    def __init__(self, stack, chance, met):
        self._stack, self._chance, self._met = stack, chance, met
        subjects = chance.sample([*SUBJECTS.values()], 2)
        self._related = [name for edits in subjects for name in edits]
        """Edits of few subjects meet each other more often."""

    def words(self):
        chance = self._chance
        if self._stack.can_destroy and chance.random() < 0.15:
            yield f"destroy@{chance.randrange(100)}"
        yield f"{'+'.join(self._edit(self._related))}@{chance.randrange(100)}"
        for left in reversed(range(chance.randint(2, 4))):
            # To interrupt the last update would only repeat a pair.
            stop = f"@{chance.randrange(100)}" if left and chance.random() < 0.75 else ""
            yield "+".join(self._next()) + stop + chance.choice(("", "", "~1"))

    def _edit(self, pool):
        """Return the names of one or two edits that change the inventory."""
        while True:
            names = [self._chance.choice(pool)]
            if self._chance.random() < 0.2:
                names = ["revert"]
            if self._chance.random() < 0.35:
                names.append(self._chance.choice(self._related))
            if self._stack.edited(names) != self._stack.inventory:
                return names

    def _next(self):
        stack = self._stack
        record, met = stack_of(parse(stack.state)), self._met + Counter(stack.refusals)
        for _ in range(_CANDIDATES):
            names = self._edit([*EDITS])
            model = program.model(stack.transport, stack.edited(names))
            try:
                refusals = run_stages(stack_plan_of(record, model), *PREFLIGHT).refusals
            except Exception:  # noqa: BLE001 - as a word of the history, the crash replays
                return names
            if any(self._chance.random() < 5 ** -met[each.code] for each in refusals):
                return names
        return self._edit(self._related)
