"""Which members Patroni is sure to know, and how long a step waits until it knows another.

Patroni refreshes its list of members every 10 x ttl, and asks only the members that it already
knows (`patroni/dcs/etcd.py`). If the last of those leaves before a refresh, Patroni stays cut off
until it restarts, even in a pause.
"""

import math
from collections.abc import Collection, Iterator, Mapping, Sequence

from etcd_component.advice.codes import Coded
from etcd_component.advice.database_servers import IF_CUT_OFF
from etcd_component.advice.message import Message, Rank
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text
from etcd_component.plan.delivery import reachability
from etcd_component.plan.delivery.reachability_types import RemovalCheck
from etcd_component.plan.patroni import judge
from etcd_component.plan.patroni.types import Departure, DepartureKind
from etcd_component.plan.patroni.wait_types import Wait
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.shared.patroni.discovery import discovery_seconds
from etcd_component.shared.patroni.scope import Scope, ScopesReading
from etcd_component.shared.protocol.endpoint import Endpoint
from etcd_component.text.words import join_words, some_of

_MOST_NAMES = 8
_UNREAD = Scope("")
"""A scope with Patroni's default times, which stands in for scopes whose keys cannot be read."""
_WHILE_WAITING = (
    "The database servers must be able to reach those members. It is safe to interrupt the wait;"
    " the next run waits for the rest"
)


def scopes_to_wait_for(plan: ClusterPlan, reading: ScopesReading) -> list[Scope]:
    """Return the scopes that an update waits for; see `exposed_scopes`."""
    settings = plan.cluster.settings
    return exposed_scopes(
        reading,
        settings.patroni_prefixes,
        settings.accept_demotion,
        serves_pigsty=bool(settings.pigsty_paths),
    )


def exposed_scopes(
    reading: ScopesReading,
    prefixes: Collection[str],
    accepted: Collection[str],
    *,
    serves_pigsty: bool,
) -> list[Scope]:
    """Return the protected scopes that run, or a stand-in if they may run unseen.

    `prefixes` are those of the declared clients for Patroni.
    """
    used = [each for each in reading.scopes if each.servers]
    if used or not (reading.error or reading.skipped):
        return judge.protected(used, accepted)
    declared = [Scope(each) for each in prefixes]
    is_expected = judge.protected(declared, accepted) or (serves_pigsty and not declared)
    return [_UNREAD] if is_expected else []


def concerned_scopes(departure: Departure, scopes: Sequence[Scope]) -> list[Scope]:
    """Return those of the exposed scopes that suffer if they know no voter that stays."""
    if departure.firewalled:
        return [departure.firewalled]
    return [
        each
        for each in scopes
        if each == _UNREAD or judge.is_worth_wait(departure.change.harm, each)
    ]


def compute_wait(
    departure: Departure, scopes: Sequence[Scope], seen: Mapping[str, Endpoint]
) -> Wait | None:
    """Return how long to wait before voters go away, or None if all scopes know one that stays.

    `seen` has the answers of the nodes that could be reached.
    """
    going = {*departure.going}
    serving = {name for each in seen.values() for name in each.serving}
    if not seen:
        serving = {*going, *departure.others}
    usable = [name for name in departure.others if name in serving | departure.history.arriving]
    others = usable or [*departure.others]
    age = max(_age(name, departure, seen.get(name, Endpoint())) for name in others)
    late = [each for each in concerned_scopes(departure, scopes) if discovery_seconds(each) > age]
    if not late:
        return None
    subject = str(departure)
    longest = max(map(discovery_seconds, late))
    reason = Coded(
        "members-unknown-to-patroni",
        "{who} may not know {names} yet. It takes up to {longest} s to learn of a member (10 x"
        " ttl, at least 300 s, plus three cycles), and without one it loses its primary",
        who=_name_patronis(late),
        names=join_words(others),
        longest=longest,
    )
    # A full database needs the restarts that apply a higher quota, so skip the wait for Patroni
    # then. A removal and a new endpoint still wait, because they free no space.
    needs_space = departure.change is DepartureKind.RESTART and any(
        s.is_full for s in seen.values()
    )
    if departure.delays_recovery or needs_space or not (usable and going & serving):
        text = Coded(
            "departure-without-wait",
            "{reason}. A recovery comes first, so the update does not wait for that",
            reason=reason,
        )
        return Wait(
            0,
            subject,
            text,
            Text("Run {etcd-cluster:status} afterwards. {if_cut_off}", if_cut_off=IF_CUT_OFF),
        )
    seconds = math.ceil(longest - age)
    text = Coded(
        "departure-waits",
        "{subject} waits {seconds} s, because {reason}",
        subject=subject,
        seconds=seconds,
        reason=reason,
    )
    return Wait(seconds, subject, text, _WHILE_WAITING)


def longest_wait(
    departures: Sequence[Departure], scopes: Sequence[Scope], seen: Mapping[str, Endpoint]
) -> Wait | None:
    """Return the wait that covers all these departures."""
    waits = filter(None, (compute_wait(each, scopes, seen) for each in departures))
    return max(waits, key=lambda each: each.seconds, default=None)


def compute_wait_after_check(removal: Departure, check: RemovalCheck) -> Wait | None:
    """Return the time until each Patroni behind a firewall knows a voter that stays and answers.

    The wait before the check has ended once Patroni knew any voter that stays.
    """
    departures = [*reachability.behind_firewalls(removal, check.seen)]
    wait = longest_wait(departures, (), check.endpoints)
    return wait if wait and wait.seconds else None


def predict_waits(
    departures: Sequence[Departure], scopes: Sequence[Scope], seen: Mapping[str, Endpoint]
) -> Iterator[Wait]:
    """Yield each wait of an update, unless an earlier wait is at least as long."""
    waited = 0
    for change in DepartureKind:
        wait = longest_wait([each for each in departures if each.change is change], scopes, seen)
        if wait and not 0 < wait.seconds <= waited:
            waited = max(waited, wait.seconds)
            yield wait


def warn_of_waits(stack: StackPlan) -> Iterator[Message]:
    """Warn in a preview of the waits for Patroni."""
    for plan in stack.clusters:
        for wait in stack.observed.waits.get(plan.cluster.name, ()):
            remedy = by_hand(Action.DECIDE, wait.advice + ".")
            rank = Rank.WARNING if wait.seconds else Rank.URGENT
            yield Message.warning(plan.place, wait.text + ".", remedy, rank=rank)


def _age(name: str, departure: Departure, endpoint: Endpoint) -> float:
    is_first = name in departure.known_founders and not endpoint.has_changed
    return math.inf if is_first else endpoint.age


def _name_patronis(scopes: Sequence[Scope]) -> str:
    if _UNREAD in scopes:
        return Coded("patroni-in-unread-scopes", "Patroni, whose keys could not be read,")
    names = some_of((each.name for each in scopes), _MOST_NAMES)
    return Coded(
        "patroni-in-scopes",
        "Patroni in {noun} {names}",
        noun="scopes" if scopes[1:] else "scope",
        names=names,
    )
