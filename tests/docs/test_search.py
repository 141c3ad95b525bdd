"""Questions in the words of operators find their answers with `etcd-cluster help`.

They are short phrases in the vocabulary of public reports about etcd and Patroni. The pages that
count as answers are model-labelled. If one fails, first add the missing words to its page.
"""

import pytest

from etcd_component.manual import entries, log_lines, topics, words
from etcd_component.manual.search import search

FIRST = {
    "no space left": "full-disk",
    "server crashed": "dead-machine",
    "restore backup": "restore",
    "connect patroni": "patroni",
    "update etcd": "versions",
    "email alerts": "set-up-monitoring",
    "kernel patching": "reboot",
    "database space exceeded": "defrag",
    "company CA": "certificates",
    "Patroni cannot reach etcd": "troubleshooting",
    "etcd is slow": "troubleshooting",
    "air gapped": "closed-networks",
    "offline install": "closed-networks",
    "no quorum": "on-call",
    "connection refused": "troubleshooting",
    "failed to get list of machines": "troubleshooting",
    "waiting on etcd": "troubleshooting",
    "404 page not found": "troubleshooting",
    "no route to host": "troubleshooting",
    "context deadline exceeded": "troubleshooting",
    "apply request took too long": "troubleshooting alerts",
    "request timed out": "troubleshooting",
    "frequent leader elections": "troubleshooting alerts",
    "db size growing": "defrag",
    "defrag periodically": "defrag",
    "recover from quorum loss": "restore on-call",
    "cluster is unhealthy": "on-call",
    "replace failed member": "dead-machine",
    "network partition": "troubleshooting",
    "corrupted data directory": "dead-machine",
    "disaster recovery": "restore",
    "firewall ports 2379 2380": "nodes",
    "leader demoted when etcd is down": "patroni troubleshooting on-call",
    "scale up etcd": "members",
    "change node ip": "members",
    "certs expired": "certificates",
    "member has already been bootstrapped": "troubleshooting dead-machine",
    "reprovision a machine": "dead-machine members",
    "one etcd for multiple patroni clusters": "patroni sizing",
    "two datacenters": "sizing",
    "single node to three nodes": "members",
    "certificate signed by unknown authority": "troubleshooting",
    "forgot root password": "access",
    "accidentally deleted keys": "restore",
    "increase quota-backend-bytes": "defrag",
    "add SAN to certificate": "certificates configuration",
    "postgres went read-only": "on-call troubleshooting",
    "power outage all nodes": "reboot on-call dead-machine",
    "ssh jump host": "nodes state new-project closed-networks",
    "remove etcd completely": "destroy",
    "failed to update leader lock": "troubleshooting",
    "patroni waiting on etcd": "troubleshooting",
    "freepages: failed to get all reachable pages": "troubleshooting",
    "two of three nodes permanently lost": "restore",
    "decommission one server": "members",
    "go from 3 to 5 nodes": "members",
    "can I run etcd on the same hosts as postgres": "sizing",
    "OS patching without downtime": "reboot",
    "selinux denied": "nodes",
    "Permission denied (publickey)": "nodes",
    "migrate from pigsty": "from-pigsty",
    "force-new-cluster": "restore",
    "PITR": "restore",
    "transfer leadership": "members",
    "certificate is valid for 127.0.0.1, not 10.0.0.5": "troubleshooting",
    "Dec 21 07:41:09 db-1 patroni[812]: INFO: waiting on etcd": "troubleshooting",
}
"""By each question, the pages of which one must come first."""


@pytest.fixture(scope="module")
def sections():
    return entries.read()


def answers(question, sections):
    """The pages that the command shows. It does not search for a topic."""
    if place := topics.find(question):
        return [place.page.topic]
    return [hit.place.page.topic for hit in search(question, sections)]


@pytest.mark.parametrize("question", FIRST)
def test_the_answer_comes_first(question, sections):
    assert answers(question, sections)[0] in FIRST[question].split()


@pytest.mark.parametrize(
    ("typed", "message"),
    [
        ("Request to server https://db-1:2379 failed: Connection refused", "connection refused"),
        ("warn: apply request took too long, 310ms", "apply request took too long"),
        ("certificate is valid for db-1, not db-2", "certificate is valid for"),
        ("ssh permission denied", None),
        ("etcd-cluster up prod hangs", None),
        ("why does nothing listen on 127.0.0.1:2379 of my node", None),
    ],
)
def test_a_log_line_is_reduced_to_its_last_known_message(typed, message):
    assert log_lines.known_message(typed) == message


def test_the_name_of_an_alert_finds_its_runbook(sections):
    alerts = [each for each in sections if each.place.topic.startswith("alerts/etcd")]
    assert alerts
    for alert in alerts:
        assert search(alert.names[0].text, sections)[0].place == alert.place


def test_the_changelog_and_the_pages_for_contributors_are_not_searched(sections):
    searched = {section.place.page.topic for section in sections}
    assert searched.isdisjoint({"changelog", "contribute", "architecture", "tested", "index"})


@pytest.mark.parametrize(
    "forms",
    [
        "rotate rotation rotating rotated",
        "expire expires expiry expiration",
        "replace replacement replacing",
        "address addresses",
        "proxy proxies",
        "stop stopped",
        "add added adding",
        "can't cannot doesn't not",
    ],
)
def test_the_forms_of_a_word_are_one_term(forms):
    assert len(set(words.terms(forms))) == 1
