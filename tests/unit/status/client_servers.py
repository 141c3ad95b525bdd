"""A client with one server, that server's answers, and the report on them."""

from dataclasses import replace

from etcd_component.model import Client, Delivery, Permission
from etcd_component.render import sample_ca
from etcd_component.render.client_files import ClientBundle
from etcd_component.render.delivery import request
from etcd_component.shared.patroni.scope import Scope, ScopesReading, Server
from etcd_component.shared.protocol.delivery import (
    LOOK,
    ClientProgram,
    DeliveryReport,
    FoundSettings,
)
from etcd_component.status.analysis import analyze
from etcd_component.status.clients import with_clients
from etcd_component.status.collect import servers
from etcd_component.status.output import formats
from tests.unit.helpers.program.recording import node

ADDRESS, PREFIX, FILE = "10.10.20.10", "/pg/main/", "/etc/patroni/patroni.yml"
GOOD = FoundSettings("pg", certificate=sample_ca.generate()[0], login_works=True)
PATRONI = ClientProgram(
    "patroni.service", True, FILE, GOOD, has_loaded_login=True, name="db-1", prefix=PREFIX
)
MAIN = Scope(PREFIX, name="main", servers=(Server("db-1", hosts=(ADDRESS,)),))
REFUSED = {"login_works": False, "login_error": "refused"}


def hosted(name):
    delivery = Delivery((node(ADDRESS),))
    client = Client(name, "patroni", Permission("readwrite", "prefix", PREFIX), delivery=delivery)
    bundle = ClientBundle("etcd", name, "patroni", PREFIX, ("a:1",), "", "", "", "")
    return servers.HostedClient(client, request(bundle, delivery, LOOK))


def server(*differs, outdated=(), login=(), **program):
    settings = replace(GOOD, differs=differs, **dict(login))
    programs = (replace(PATRONI, settings=settings, **program),)
    return DeliveryReport("pg", settings=GOOD, programs=programs, outdated=outdated)


def with_hosted_client(seen):
    cluster = replace(seen.cluster, hosted=(hosted("pg"),), patroni_clients={"pg": PREFIX})
    return replace(seen, cluster=cluster)


def report(seen, answer, scope=MAIN, **reading):
    seen = replace(seen, servers={"pg": {ADDRESS: answer}} if answer else {})
    return with_clients(analyze(seen), seen, ScopesReading((scope,), **reading), "prod")


def found(report):
    print(formats.as_text([report], width=100, colour=False).partition("Clients")[2])
    return " ".join("-" * each.note + each.key for each in report.clients.findings)
