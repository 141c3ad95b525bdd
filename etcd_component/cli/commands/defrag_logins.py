"""The check of Patroni's logins before `defrag` restarts a voter.

A restart invalidates Patroni's auth tokens, so Patroni must be able to log in again.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace

from etcd_component.cli.stack import Stack
from etcd_component.plan.delivery.login_verdicts import Verdict, judge_patronis, members_below
from etcd_component.plan.observations import LoginsView
from etcd_component.shared.patroni.scope import Scope, ScopesReading, Server
from etcd_component.status.collect import scopes, servers
from etcd_component.status.collect.desired import DesiredCluster
from etcd_component.status.collect.servers import HostedClient
from etcd_component.text.words import join_words

_Members = dict[str, tuple[Scope, Server]]
"""The scope and the record of each Patroni member, by the member's key in etcd."""


@dataclass(frozen=True)
class TriedLogins:
    """The problems with the logins of Patroni's running members, as clauses for a message."""

    rejected: list[str] = field(default_factory=list)
    """A clause for each Patroni member whose login etcd has rejected."""
    unknown: list[str] = field(default_factory=list)
    """Clauses about the Patroni members whose logins could not be confirmed."""


def read_etcd(stack: Stack, cluster: DesiredCluster) -> tuple[ScopesReading, bool]:
    """Return Patroni's scopes, and whether etcd is seen to take writes."""
    logins = {each.name: stack.login(each.login) for each in cluster.members if each.login}
    with scopes.ScopeReader(cluster, logins) as reader:
        reading = reader.read(scopes.declared_prefixes(cluster), leases=False)
        return reading, not (reading.error or reading.is_stale) and reader.alarms() == set()


def try_logins(stack: Stack, cluster: DesiredCluster, reading: ScopesReading) -> TriedLogins:
    """Test whether etcd accepts the logins in Patroni's configuration files.

    The test runs on the database servers that each client lists in its setting `hosts`, and changes
    nothing.
    """
    if reading.error:
        return TriedLogins(unknown=[f"Patroni's keys cannot be read ({reading.error})"])
    members = members_below(reading, "/")
    reports = servers.observe(_requests(stack, cluster, members), tries_login=False)
    result, untried = TriedLogins(), []
    for each in judge_patronis(LoginsView(reading, reports=reports), "/"):
        if each.verdict is Verdict.SAFE:
            continue
        role = "primary" if each.member.name == each.scope.leader else "replica"
        name = f"the {role} {each.member.name} of {each.scope.name}"
        if each.trial and each.verdict is Verdict.UNSAFE:
            result.rejected.append(f"etcd rejects the login of {name} ({each.trial.login.error})")
        elif each.trial is None or each.trial.login.error:
            untried.append(name)
        else:
            result.unknown.append(f"{name} was not seen to load its current files")
    if untried:
        result.unknown.append(
            f"no server in `hosts` has confirmed the login of {join_words(untried)}"
        )
    return result


def _requests(stack: Stack, cluster: DesiredCluster, members: _Members) -> Iterator[HostedClient]:
    """Yield each client of Patroni once for each of its servers."""
    node_users = {each.login.user for each in cluster.members if each.login}
    for hosted in cluster.hosted:
        client, request = hosted.client, hosted.request
        keys = tuple(key for key in members if key.startswith(request.keys))
        if not (keys and client.delivery and client.name in cluster.patroni_clients):
            continue
        for server in client.delivery.servers:
            # If a database server has the same SSH user as etcd's nodes, apply `--ssh-user` and
            # `--ssh-key` to its login too.
            login = stack.login(server.login) if server.login.user in node_users else server.login
            delivery = replace(client.delivery, servers=(replace(server, login=login),))
            local = tuple(key for key in keys if server.address in members[key][1].hosts)
            yield HostedClient(
                replace(client, delivery=delivery),
                replace(request, members=keys, local_members=local),
            )
