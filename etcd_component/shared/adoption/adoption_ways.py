"""What a refused adoption may advise to do to the running cluster.

`tests/node/test_adoption_ways.py` follows each way on nodes. An obstacle without one gets `MOVE`.
"""

from __future__ import annotations

from enum import Enum

from etcd_component.advice.clients import BEFORE_UPGRADE
from etcd_component.advice.text import Text

MOVE = (
    "move to a new cluster by all steps of docs/move-patroni.md, in their order (a Patroni that is"
    " not paused first can get two primaries)"
)
_IN_TURN = "on one member after another, each time with all members healthy"


class Way(Enum):
    """The templates of the advice."""

    START = "start it, or correct the address. If etcd is part of another program, {move}"
    START_OTHERS = (
        "repair it first: start the members that are down (`journalctl -u {unit}` shows what"
        " fails). If the quorum is lost for good, see docs/adoption.md#a-cluster-without-a-quorum"
    )
    REMOVE_MEMBER = "if it is gone for good, run `etcdctl member remove {id:x}`"
    PLAIN_SETTINGS = "write the settings that it runs with as plain `key: value` lines, or {move}"
    CLOSE_LISTENER = (
        "move its users to an advertised URL; then, {in_turn}, delete it from listen-client-urls"
        " and restart etcd"
    )
    TRUST_CA = (
        "give every client a certificate of the CA in {ca}; then, {in_turn}, set trusted-ca-file to"
        " that file and restart etcd"
    )
    MOVE_WAL = (
        "{in_turn}, stop etcd, move that directory to {usual}, delete wal-dir from the settings,"
        " and start etcd"
    )
    CLEAR_DATA_DIRECTORY = "move that out of the directory, or {move}"
    DELETE_SETTING = "{in_turn}, delete {flag} and restart etcd"
    FINISH_UPGRADE = (
        "{patroni}, and make the checks of etcd's upgrade guide; then, {in_turn}, install {version}"
        " and restart etcd"
    )
    PASSWORDS = (
        "give root and every client a password, and check that each logs in with it, which a user"
        " that was added with --no-password never can; then, {in_turn}, set client-cert-auth to"
        " false and restart etcd. If one cannot use a password, {move}"
    )
    GATEWAY = (
        "{in_turn}, set enable-grpc-gateway to true, give it a certificate of the same CA that"
        " allows clientAuth too, and restart etcd"
    )
    RESPELL_PEER_URL = "run `etcdctl member update {id:x} --peer-urls {url}`"
    ADVERTISE = (
        "check that all clients can connect to {url}; then, {in_turn}, add such a URL to"
        " advertise-client-urls and restart etcd"
    )

    def advice(self, **values: object) -> Text:
        """The fix of a finding; `values` fill the template."""
        return Text(self.value, move=MOVE, in_turn=_IN_TURN, patroni=BEFORE_UPGRADE, **values)
