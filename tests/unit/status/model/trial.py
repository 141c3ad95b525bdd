"""One history, followed by the Fixes of the status until they end or repeat."""

from collections import Counter
from dataclasses import dataclass, field

from tests.unit.status.model import events, on_call, patroni, properties

_ROUNDS = 40


@dataclass
class Trial:
    diary: list = field(default_factory=list)
    violations: dict = field(default_factory=dict)
    """The first violation of each property, by the property's name."""

    def note(self, violations):
        for name, words in violations:
            if name not in self.violations:
                self.violations[name] = words
                self.diary.append(f"VIOLATION ({name}): {words}")

    def __str__(self):
        return "\n".join(self.diary)


def run(observer, setup, history):
    world, trial = events.play(setup, history), Trial([str(setup), history])
    for server in world.servers:
        server.is_slow = False
    seen, settled = set(), Counter()
    for _ in range(_ROUNDS):
        report = observer.status(world)
        fix, state = report.postgres.fix, world.describe()
        situation = (world.changed, fix, *state)
        is_new, repeats = situation not in seen, settled[situation]
        seen.add(situation)
        settled[situation] += world.is_settled
        if is_new:
            trial.diary += [f"at {world.now} s:", *(f"    {line}" for line in state)]
            trial.diary.append(f"  findings: {[each.key for each in report.postgres.findings]}")
            trial.diary.append(f"  Fix: {'; '.join(map(on_call.describe, fix)) or None}")
        trial.note(properties.check_verdict(world, report))
        trial.note(properties.check_outage(report))
        if world.is_settled and repeats == (2 if fix else 0):
            break
        _follow(world, fix, trial, is_repeated=bool(repeats))
        # The person asks again at once after news, and more slowly if nothing changes.
        patroni.pass_time(world, 1 if is_new else 3)
    trial.note(properties.check_end(world, report.postgres))
    return trial


def _follow(world, fix, trial, *, is_repeated):
    before = world.copy()
    for number, step in enumerate(fix):
        if number:
            patroni.pass_time(world)
        unchanged = world.copy()
        on_call.take(world, step, is_repeated=is_repeated)
        if world != unchanged:
            world.changed = world.now
    if world.changed >= before.now and not all(map(on_call.is_wait, fix)):
        trial.note(properties.check_fix(before, world))
