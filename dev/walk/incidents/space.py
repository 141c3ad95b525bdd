"""`etcd-cluster defrag` under clients and faults, and the cure of a full database."""

from __future__ import annotations

import itertools
import threading
from collections.abc import Iterable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from typing import Any

from dev.clients.gateway import Member, encoded
from dev.driver.run import Outcome
from dev.walk import advice, faults, invariants
from dev.walk.damage import number_of
from dev.walk.invariants import ADVICE, Violation, require, require_soon
from dev.walk.model import Cluster
from dev.walk.site import Site
from dev.walk.watcher import COMPACTED, watching
from etcd_component.etcd_api.errors import ApiError

_PREFIX = "/space/"
_VALUE = encoded("x" * 100_000)
_KEYS = 20
"""So many values make a defragmentation long enough to be caught."""
_LEAST_QUOTA = 16
"""MiB."""
_TIMERS = 300
"""Seconds in which the timers of all members have had their run and their turn."""
_ROUNDS = 4
"""How often a person follows advice before giving up."""

_ENDED = "/run/walk-ended"
_CATCH = f"""python3 - $(systemctl show -p MainPID --value etcd) <<'END'
import glob, os, signal, sys, time
db = "/data/etcd/member/snap/db"
former = os.stat(db).st_ino
while not os.path.exists("{_ENDED}"):
    if glob.glob(db + ".tmp.*") or os.stat(db).st_ino != former:
        os.kill(int(sys.argv[1]), signal.SIGSTOP)
        print("during" if os.stat(db).st_ino == former else "just after")
        break
    time.sleep(0.002)
END"""
"""Freezes etcd as soon as it writes its new file, which takes less time than causing a fault."""


def defragment(
    site: Site,
    before: Cluster,
    after: Cluster,
    *,
    compact: bool,
    fault: Mapping[str, Any] | None = None,
) -> Cluster:
    """Write 2 MB twice. Run `etcd-cluster defrag`; after a fault in a defragmentation, again."""
    command = ("defrag", "--compact") if compact else ("defrag",)
    _write(site, [*range(_KEYS)] * 2)
    old = _mark(site)
    sizes, earlier = _sizes(site), invariants.defragment_in_turn(site, before)
    with watching(site, _mark(site), fails_over=bool(fault)) as watch:
        if fault:
            with interrupted(site, before, **fault):
                _run(site, command)
            require_soon(lambda: invariants.is_healthy(site))
        if (outcome := _run(site, command)).status:
            raise Violation("defragmentation", outcome.text)
        reason = watch.follow(_mark(site))
    # A member that was restarted no longer knows the watcher's token.
    if reason and not fault and not (compact and COMPACTED in reason):
        raise Violation("a watcher goes on", reason)
    with watching(site, old) as watch:
        reason = watch.follow(old)
    require(
        "history is dropped on request only",
        COMPACTED if COMPACTED in reason else reason,
        COMPACTED if compact else "",
    )
    if compact and max(_sizes(site)) >= max(sizes):
        raise Violation("reclaimed space", f"{_sizes(site)} after {sizes}")
    new = invariants.defragment_in_turn(site, before) - earlier
    if before.variables.get("etcd_log_level", "info") == "info":
        left = {before.name(seq) for seq in before.voters} - {each.member for each in new}
        require("voters that were not defragmented", left, set())
    site.etcdctl("del", _PREFIX, "--prefix")
    return after


def fill_up(site: Site, before: Cluster, after: Cluster, content: str, cure: str) -> Cluster:
    """With a small etcd_quota, write until NOSPACE. Follow `etcd-cluster status`, or wait."""
    quota = max(_LEAST_QUOTA, 2 * max(_sizes(site)) // 2**20)
    _update(site, before.using(etcd_quota=f"{quota}MiB"))
    keys = itertools.repeat(0) if content == "history" else itertools.count()
    require("a full database", _write(site, itertools.islice(keys, 20 * quota)), False)
    if cure == "timers":
        require_soon(lambda: require("cure by rule", site.etcdctl("alarm", "list"), ""), _TIMERS)
    elif not before.defrag:
        invariants.status_says(site, "NOSPACE")
    _follow_advice(site, after, raises_quota=cure == "more quota")
    require(ADVICE, _write(site, [0]), True)
    site.etcdctl("del", _PREFIX, "--prefix")
    # The next small quota depends on the size of the files.
    if cure == "more quota" and (outcome := _run(site, ("defrag", "--compact"))).status:
        raise Violation("defragmentation", outcome.text)
    invariants.defragment_in_turn(site, before)
    return after


def _follow_advice(site: Site, roomy: Cluster, *, raises_quota: bool) -> None:
    """Do what `status` says, then what that command says, until `status` is content."""
    text = ""
    for _ in range(_ROUNDS):
        if not (cure := advice.for_space(text, raises_quota=raises_quota)):
            if not (status := site.stack.status()).status:
                return
            text = status.text
            if not (cure := advice.for_space(text, raises_quota=raises_quota)):
                break
        if cure.prefix:
            require("the largest prefix", cure.prefix, _PREFIX)
            site.etcdctl("del", cure.prefix, "--prefix")
        if cure.raises_quota:
            _update(site, roomy)
        text = _run(site, cure.command).text
    try:
        require_soon(lambda: require(ADVICE, site.stack.status().status, 0), 20)
    except Violation:
        raise Violation(ADVICE, f"{text}\n{site.stack.status().text}") from None


def _run(site: Site, command: tuple[str, ...]) -> Outcome:
    def attempt() -> Outcome:
        outcome = site.stack.attempt(*command)
        last = outcome.text.strip().rpartition("\n")[2]
        site.lab.say(f"    {' '.join(command)}: exit {outcome.status}, {last}")
        return outcome

    return site.on_call.defragment(attempt) if site.on_call else attempt()


def _update(site: Site, cluster: Cluster) -> None:
    site.write(cluster)
    if (outcome := site.up()).status:
        raise Violation("convergence", outcome.text)


def _sizes(site: Site) -> list[int]:
    return [status["dbSize"] for status in site.etcdctl.statuses()]


def _mark(site: Site) -> int:
    """Write a small value; its revision."""
    return int(site.etcdctl.json("put", f"{_PREFIX}mark", "")["header"]["revision"])


def _write(site: Site, keys: Iterable[int]) -> bool:
    """Write large values. Returns False as soon as the database is full."""
    access, is_full = site.etcdctl.access(), False

    def put() -> None:
        nonlocal is_full
        try:
            access.renew("", member)
            member.call("kv/put", body)
        except ApiError as error:
            access.token = ""
            if not (is_full := "space exceeded" in str(error)):
                raise Violation("writable", str(error)) from error

    with closing(Member(access.urls[0], access)) as member:
        for key in keys:
            body = {"key": encoded(f"{_PREFIX}{key}"), "value": _VALUE}
            require_soon(put)
            if is_full:
                return False
    return True


@contextmanager
def interrupted(site: Site, cluster: Cluster, **fault: Any) -> Iterator[None]:
    """Cause a fault at the member `seq` as soon as the member `during` is being defragmented."""
    caught, victim = (
        faults.Machine(site.stack, number_of(cluster.hosts[fault[name]].node))
        for name in ("during", "seq")
    )
    ended, has_fired = threading.Event(), threading.Event()

    def happen() -> None:
        if not (moment := site.shell(cluster.hosts[fault["during"]].node, _CATCH).strip()):
            return
        has_fired.set()
        site.lab.say(f"    {fault['kind']} {moment} the defragmentation")
        revert = faults.OF_MACHINES[fault["kind"]](victim)
        if (victim, fault["kind"]) != (caught, "kill node"):
            caught.shell("systemctl kill -s CONT etcd")
        if revert:
            ended.wait(fault["lasting"])
            revert()

    caught.shell(f"rm -f {_ENDED}")
    with ThreadPoolExecutor() as pool:
        happened = pool.submit(happen)
        try:
            yield
        finally:
            ended.set()
            if not has_fired.is_set():
                caught.shell(f"touch {_ENDED}")
        happened.result()
    require("a defragmentation to interrupt", has_fired.is_set(), True)
