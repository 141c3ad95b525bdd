"""The benchmark of what the reading of Patroni's scopes costs the status and a rollout."""

import itertools
from collections.abc import Mapping, Sequence
from contextlib import ExitStack

from dev.bench.process import Failed, measure
from dev.bench.site import SIZE, Site
from dev.bench.table import spread, table
from dev.bench.turns import say
from dev.clients.gateway import Member
from dev.clients.scopes import live_scopes, put_all

_SCOPES, _LEASES, _KEYS_PER_LEASE = 100, 1000, 50
_LOADS = ("no keys", f"{_SCOPES} scopes", f"{_LEASES * _KEYS_PER_LEASE} keys of Kubernetes")
_KINDS = ("configmaps", "events", "leases", "pods", "secrets")
_COMPARED = f"{_SCOPES} PostgreSQL clusters have the same primary"
_STATUS_RUNS = 3


class _Cluster:
    """A cluster with its own stack and nodes, and the seconds that its operations took."""

    def __init__(self, site: Site, number: int) -> None:
        self._site, self._number = site.another(f"stack{number}"), number
        self._site.configure_fleet([number], SIZE)
        self._site.prepare()
        self.access = self._site.access()
        self.seconds: dict[str, list[float]] = {"status": [], "rolling restart": []}

    def time_status(self) -> None:
        self._site.settle()
        self.seconds["status"].append(measure(self._site.stack.started_action("status")).seconds)

    def time_rollout(self, closing_words: str) -> None:
        site, seconds = self._site, self.seconds["rolling restart"]
        changed = {self._number: {"etcd_snapshot_count": 20000 + len(seconds)}}
        site.configure_fleet([self._number], SIZE, changed)
        with site.restarting(SIZE):
            run = site.up()
        if closing_words not in run.output:
            raise Failed(f"the update did not say `{closing_words}`:\n{run.output[-4000:]}")
        seconds.append(run.seconds)


def measure_scopes(programs: Mapping[str, Site], runs: int) -> str:
    """Return a table of the last program, which is compared with the other, if there is one.

    The differences are smaller than the drift of a machine's speed. So all clusters exist at once,
    and take turns.
    """
    *_, checkout = programs
    programs[checkout].fresh(SIZE * len(_LOADS) * len(programs))
    numbers = itertools.count(1)
    clusters = {
        name: [_Cluster(site, next(numbers)) for _ in _LOADS] for name, site in programs.items()
    }
    turns = [each for of_load in zip(*clusters.values(), strict=True) for each in of_load]
    _, reports_primaries, _ = clusters[checkout]
    with ExitStack() as renewing:
        for _, patroni, kubernetes in clusters.values():
            _become_kubernetes(Member(kubernetes.access.urls[0], kubernetes.access))
            renewing.enter_context(live_scopes(patroni.access, _SCOPES))
        for run in range(1, runs + 1):
            say(f"run {run} of {runs}")
            for each in turns * _STATUS_RUNS:
                each.time_status()
            for each in turns:
                each.time_rollout(_COMPARED if each is reports_primaries else "")
            turns.reverse()
    ours = clusters.pop(checkout)
    return _table(ours, {_LOADS[0]: [ours[0]] * len(ours), **clusters})


def _table(ours: Sequence[_Cluster], bases: Mapping[str, Sequence[_Cluster]]) -> str:
    rows = []
    for name in ours[0].seconds:
        rows.append((name, [spread(each.seconds[name], "s") for each in ours]))
        for title, base in bases.items():
            pairs = zip(ours, base, strict=True)
            cells = [_percent(a.seconds[name], b.seconds[name]) for a, b in pairs]
            rows.append((f"  in percent of {title}", cells))
    return table(["three members", *_LOADS], rows)


def _percent(seconds: Sequence[float], base: Sequence[float]) -> str:
    return spread([100 * a / b for a, b in zip(seconds, base, strict=True)], "")


def _become_kubernetes(member: Member) -> None:
    member.log_in()
    for number in range(_LEASES):
        lease = member.call("lease/grant", {"TTL": 3600})["ID"]
        folder = f"/registry/{_KINDS[number % len(_KINDS)]}/namespace-{number}"
        put_all(member, [(f"{folder}/{each}", "x" * 100, lease) for each in range(_KEYS_PER_LEASE)])
    member.close()
