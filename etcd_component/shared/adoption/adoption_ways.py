"""The remedies for a refused adoption: changes that a person makes to the running cluster.

`tests/node/test_adoption_ways.py` follows each remedy on nodes. A problem that has no remedy here
gets `MOVE`, the advice to move the clients to a new cluster.
"""

from __future__ import annotations

import shlex

from etcd_component.advice.clients import BEFORE_UPGRADE
from etcd_component.advice.remedy import Action, Command, Manual, Remedy, by_hand
from etcd_component.advice.text import aside

MOVE = by_hand(
    Action.NEW_CLUSTER,
    "move to a new cluster by all steps of `etcd-cluster help move-patroni`, in their order"
    " (a Patroni that is not paused first can get two primaries)",
)


def is_move(fix: Remedy) -> bool:
    """Return whether `fix` is `MOVE` itself, and not a fix that offers it as an alternative."""
    return fix.steps == MOVE.steps


def _step(words: str) -> Manual:
    return Manual(Action.OTHER, words)


def _in_turn(change: str) -> Remedy:
    words = f"on one member after another, each time with all members healthy, {change}"
    return by_hand(Action.OTHER, words)


def _rolling_change_after(first: str, change: str) -> Remedy:
    return Remedy("{first}; then, {change}", first=_step(first), change=_in_turn(change))


def _step_or_move(words: str) -> Remedy:
    return Remedy("{step}, or {move}", step=_step(words), move=aside(MOVE))


def start() -> Remedy:
    """Return the remedy for a machine on which no etcd runs."""
    return Remedy(
        "{start}, or correct the address. If etcd is part of another program, {move}",
        start=_step("start it"),
        move=aside(MOVE),
    )


def start_others(unit: str) -> Remedy:
    """Return the remedy for an unhealthy cluster."""
    return Remedy(
        "repair it first: {start} (`journalctl -u {unit}` shows what fails). If the quorum is lost"
        " for good, see `etcd-cluster help adoption/a-cluster-without-a-quorum`",
        start=Manual(Action.START_MACHINE, "start the members that are down"),
        unit=unit,
    )


def remove_member(member_id: int) -> Remedy:
    """Return the remedy for a member that the cluster lists, but that has no machine."""
    remove = Command(f"etcdctl member remove {member_id:x}")
    return Remedy("if it is gone for good, run {remove}", remove=remove)


def simplify_settings() -> Remedy:
    """Return the remedy for a configuration file that cannot be read."""
    return _step_or_move("write the settings that it runs with as plain `key: value` lines")


def close_listener() -> Remedy:
    """Return the remedy for an additional client URL without TLS."""
    return _rolling_change_after(
        "move its users to an advertised URL", "delete it from listen-client-urls and restart etcd"
    )


def trust_ca(ca: str) -> Remedy:
    """Return the remedy for a client port that does not ask for a certificate."""
    return _rolling_change_after(
        f"give every client a certificate of the CA in {ca}",
        "set trusted-ca-file to that file and restart etcd",
    )


def move_wal(usual: str) -> Remedy:
    """Return the remedy for a WAL outside the data directory."""
    return _in_turn(
        f"stop etcd, move that directory to {usual}, delete wal-dir from the settings,"
        " and start etcd"
    )


def clear_data_directory() -> Remedy:
    """Return the remedy for a data directory that holds more than the member's data."""
    return _step_or_move("move that out of the directory")


def delete_setting(flag: str) -> Remedy:
    """Return the remedy for a setting that an adopted member cannot have."""
    return _in_turn(f"delete {flag} and restart etcd")


def finish_upgrade(version: str) -> Remedy:
    """Return the remedy for a cluster that is in the middle of an upgrade."""
    return _rolling_change_after(
        f"{BEFORE_UPGRADE}, and make the checks of etcd's upgrade guide",
        f"install {version} and restart etcd",
    )


def switch_to_passwords() -> Remedy:
    """Return the remedy for a cluster whose clients log in by certificate."""
    switch = _rolling_change_after(
        "give root and every client a password, and check that each logs in with it, which a user"
        " that was added with --no-password never can",
        "set client-cert-auth to false and restart etcd",
    )
    return Remedy("{switch}. If one cannot use a password, {move}", switch=switch, move=aside(MOVE))


def enable_gateway() -> Remedy:
    """Return the remedy for a member whose HTTP API does not work."""
    return _in_turn(
        "set enable-grpc-gateway to true, give it a certificate of the same CA that allows"
        " clientAuth too, and restart etcd"
    )


def respell_peer_url(member_id: int, url: str) -> Remedy:
    """Return the remedy for a peer URL that differs only in its spelling."""
    update = Command(f"etcdctl member update {member_id:x} --peer-urls {shlex.quote(url)}")
    return Remedy("run {update}", update=update)


def advertise(url: str) -> Remedy:
    """Return the remedy for a member that does not advertise its future client URL."""
    return _rolling_change_after(
        f"check that all clients can connect to {url}",
        "add such a URL to advertise-client-urls and restart etcd",
    )
