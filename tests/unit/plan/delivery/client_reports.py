"""A client with two servers, and what those report."""

from dataclasses import replace

from etcd_component.model import Delivery, Node, Permission
from etcd_component.shared.patroni.scope import Server
from etcd_component.shared.protocol.delivery import ClientProgram, DeliveryReport, FoundSettings
from tests.unit.helpers.plan.demotions import PG, scope
from tests.unit.helpers.program.recording import cluster

FIRST, SECOND = "10.0.9.1", "10.0.9.2"
_LOGIN = cluster(1).instances[0].node.login
SERVERS = Delivery(tuple(Node(each, replace(_LOGIN, host=each)) for each in (FIRST, SECOND)))
HOSTED = replace(PG, delivery=SERVERS)
APP = replace(HOSTED, name="app", kind="generic")
VIP = replace(HOSTED, kind="vip-manager", permission=Permission("read", "key", "/pg/main/leader"))
GOOD = FoundSettings("pg", certificate="PEM", login_works=True)
DOWN = DeliveryReport("pg", "no route", has_answered=False)


def served(name="main", *, paused=False, **fields):
    members = (("db1", FIRST), ("db2", SECOND))
    servers = tuple(Server(n, is_paused=paused, version="4.1.5", hosts=(h,)) for n, h in members)
    return scope(name, paused=paused, **{"servers": servers, **fields})


def running(name="db2", settings=GOOD, **fields):
    program = ClientProgram(
        "patroni.service",
        is_running=True,
        settings=settings,
        has_loaded_login=True,
        name=name,
        prefix="/pg/main/",
    )
    return DeliveryReport("pg", settings=settings, programs=(replace(program, **fields),))
