"""Random setups and histories. Events come in episodes, because single ones rarely do harm."""

from random import Random

from tests.unit.status.model.world import Setup

_PAST = (
    *("commit", "bulk tick", "lag:{a} commit", "lag:{a} bulk tick", "catch-up:{a} tick"),
    *("stop:{a} commit", "off:{a} commit", "pause", "backup"),
    "switchover:{a} wait commit",
    "off:leader wait commit",
    "off:leader wait commit {boots} wait",
    "off:leader tick tick tick commit",  # The successor has yet to write `history`.
    "backup switchover:{a} wait commit switchover:{b} wait commit",
)
_OUTAGE = (
    *("off:leader", "stop:leader", "kill:leader", "fill:leader crash:leader", "pause crash:leader"),
    *("blackout {boots}", "pause blackout {boots}", "blackout restore {boots}"),
    *("blackout roll-back:{a} {boots}", "pause blackout roll-back:{a} {boots}"),
    *("blackout restore-outdated {boots}", "blackout wipe:{a} {boots}", ""),
)
_TROUBLE = (
    *("off:{a}", "stop:{a}", "kill:{a}", "crash:{a}", "fill:{a} crash:{a}", "fill:{a}"),
    *("boot:{a}", "start:{a}", "restart:{a}", "commit", "pause", "resume"),
    *("restore", "restore-outdated", "lose:{a}", "wipe:{a} boot:{a}", "roll-back:{a} boot:{a}"),
    *("unreachable:{a}", "no-watchdog:{a}", "other-scope:{a}"),
)
_GOOD_DAY = (
    "commit",
    "bulk",
    "switchover:{a} wait",
    "switchover:{a} wait stop:{b} off:{b} tick boot:{b} start:{b} wait",
)


def draw_disaster(seed):
    random = Random(seed)
    setup = _draw_setup(random)
    episodes = random.choices(_PAST, k=random.randint(0, 4))
    troubles = [random.choice(_OUTAGE), *random.choices(_TROUBLE, k=random.randint(0, 3))]
    for trouble in random.sample(troubles, len(troubles)):
        episodes += [trouble, random.choice(("", "", "tick", "wait"))]
    return setup, _fill_in(episodes, setup, random)


def draw_good_day(seed):
    random = Random(seed)
    setup = _draw_setup(random)
    starts = [f"start:{number}" for number in random.sample(_numbers(setup), setup.size)]
    episodes = ["new", *starts, "wait", *random.choices(_GOOD_DAY, k=random.randint(0, 3)), "wait"]
    return setup, _fill_in(episodes, setup, random)


def _draw_setup(random):
    return Setup(
        size=random.choice((2, 2, 3, 3, 4)),
        has_hosts=random.random() < 0.8,
        synchronous=random.choice(("", "", "", "", "", "on", "strict", "quorum")),
        checks_timeline=random.random() < 0.2,
        rewinds=random.random() < 0.8,
        starts_at_boot=random.random() < 0.7,
        has_slots=random.random() < 0.7,
        is_reversed=random.random() < 0.5,
    )


def _numbers(setup):
    return range(1, setup.size + 1)


def _fill_in(episodes, setup, random):
    events = []
    for episode in episodes:
        a, b = random.sample(_numbers(setup), 2)
        boots = " ".join(f"boot:{each}" for each in _numbers(setup) if random.random() < 0.7)
        events += episode.format(a=a, b=b, boots=boots).split()
    return " ".join(events)
