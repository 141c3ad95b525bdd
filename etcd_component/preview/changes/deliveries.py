"""Sentences on the clients' servers (their `hosts`) that get files, a reload or a restart."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from etcd_component.advice import clients as table
from etcd_component.advice.text import join
from etcd_component.model import Client, Delivery
from etcd_component.plan.delivery import coverage, login_verdicts, stored_logins
from etcd_component.plan.delivery.verification import (
    Reports,
    failed_visit_obstacle,
    merged_lines,
    own_programs,
)
from etcd_component.plan.patroni import judge
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.shared.protocol.delivery import PASSWORD, USER, ClientProgram, DeliveryReport
from etcd_component.text.words import join_words, sentence, some_of

_PENDING = "which also applies any pending settings of PostgreSQL"


def changes(plan: ClusterPlan, *, names_cluster: bool = False) -> Iterator[str]:
    """Return a line for each client on what the edit means for its servers.

    The lines follow from the plan alone, without inspecting the servers.
    """
    clauses: dict[str, list[str]] = defaultdict(list)
    for client in plan.delivery.clients:
        if servers := _receiving_servers(plan, client):
            clauses[client.name].append(sentence(servers, "get<s|> its files"))
            clauses[client.name] += _describe_activation(plan, client, servers)
        if plan.delivery.rotations.waiting_for(client.name):
            clauses[client.name].append(
                f"the former credentials {_describe_lifetime(plan, client)}"
            )
    for each in plan.delivery.rotations.unfinished:
        if not each.successors:
            when = " once its scopes are stopped or their demotion is accepted"
            when *= each.kind == table.PATRONI
            clauses[each.client].append(
                f"its former credentials stop working{when}, and no server gets new ones"
            )
    for name, former in plan.previous.deliveries.items():
        if left := _dropped_servers(plan, name, former):
            clauses[name].append(sentence(left, "keep<s|> its files, but get<s|> no new ones"))
            if name in plan.pki.revocations.ending and not plan.delivery.rotations.for_client(name):
                clauses[name].append("a program that still uses them there is locked out")
    of_cluster = f" of cluster {plan.cluster.name}" if names_cluster else ""
    return (f"Client {name}{of_cluster}: {'; '.join(each)}." for name, each in clauses.items())


def login_corrections(stack: StackPlan) -> Iterator[str]:
    """Yield a sentence on each cluster's Patronis whose logins are corrected first, and why."""
    for plan in stack.clusters:
        if faults := [*map(stored_logins.fault, login_verdicts.trials_to_correct(stack, plan))]:
            yield (
                f"Cluster {plan.cluster.name}: {'; '.join(faults)}. Before the cluster changes,"
                f" Patroni gets the files of the last update there and is reloaded, {_PENDING}."
            )


def describe_catch_up(plan: ClusterPlan, seen: Mapping[str, Reports]) -> str:
    """Name the servers that are outdated, or were changed outside Pulumi; empty if none are."""
    clauses = [
        clause
        for client in plan.delivery.clients
        for clause in _describe_outdated(plan, client, seen.get(client.name, {}))
    ]
    listed = join("; ", dict.fromkeys(clauses))
    return f"Cluster {plan.cluster.name}: " + listed + "." if clauses else ""


def warn_of_unreached(plan: ClusterPlan, seen: Mapping[str, Reports]) -> Iterator[str]:
    """Warn of the servers that could not be inspected, in the same words as the update."""
    causes = {
        server.address: str(
            # A preview may not have read the keys, which show whether Patroni still runs there.
            failed_visit_obstacle(
                server.address, report.error, may_delete=client.kind != table.PATRONI
            )
        )
        for client in plan.delivery.clients
        for server in (client.delivery.servers if client.delivery else ())
        if (report := seen.get(client.name, {}).get(server.address)) and not report.has_answered
        # Skip a login that is known to be unusable here. Either the inventory warns of it, or it
        # lacks a host key that the update pins on first use.
        if not server.login.obstacle
    }
    if causes:
        head = f"{plan.place}: " + sentence([*causes], "get<s|> no new files for now")
        yield join(".\n  ", [head, *merged_lines(causes.items())]) + "."


def _describe_lifetime(plan: ClusterPlan, client: Client) -> str:
    """Return a clause on how long a client's former credentials stay valid."""
    accepted = plan.cluster.settings.accept_demotion
    if client.kind not in {table.PATRONI, table.VIP_MANAGER}:
        verb = "use" if client.delivery and client.delivery.unit else "have"
        return f"stay valid until all servers {verb} the new ones"
    if judge.may_harm(client.permission.key.removesuffix("leader"), accepted):
        return "end even if a server still needs them, because a demotion is accepted"
    # The client's prefix may cover several scopes, as for a namespace or Citus groups. The demotion
    # may be accepted for only some of them, so name those as exceptions.
    if accepted and client.kind == table.PATRONI:
        return f"end once all servers outside scope {join_words(accepted)} use the new ones"
    return "stay valid until all servers use the new ones"


def _addresses(delivery: Delivery | None) -> list[str]:
    return [each.address for each in delivery.servers] if delivery else []


def _receiving_servers(plan: ClusterPlan, client: Client) -> list[str]:
    assert client.delivery
    has_new_files = (
        plan.pki.trust.changes_bundle
        or plan.delivery.rotations.waiting_for(client.name)
        or any(each.need.changes_files and client in each.delivered for each in plan.client_needs)
    )
    if not has_new_files and _keeps_delivery_settings(plan, client):
        return coverage.new_servers(plan, client)
    unknown = [] if client.delivery.is_complete else ["any server that an Output adds"]
    return [*_addresses(client.delivery), *unknown]


def _keeps_delivery_settings(plan: ClusterPlan, client: Client) -> bool:
    former, wanted = (
        each and replace(each, servers=(), restart=False, is_complete=True)
        for each in (plan.previous.deliveries.get(client.name), client.delivery)
    )
    return former == wanted


def _dropped_servers(plan: ClusterPlan, name: str, former: Delivery) -> list[str]:
    successors = coverage.successors(plan, name)
    staying = {address for each in successors for address in _addresses(each.delivery)}
    return [each for each in _addresses(former) if each not in staying]


def _changes_login(plan: ClusterPlan, client: Client) -> bool:
    return any(each.hold.users for each in plan.delivery.rotations.waiting_for(client.name))


def _describe_activation(
    plan: ClusterPlan, client: Client, servers: Sequence[str]
) -> Iterator[str]:
    twice = " twice" if plan.delivery.changes_password(client) else ""
    if client.kind != table.PATRONI:
        yield from _describe_restart(client, f"there{twice}")
    elif _changes_login(plan, client):
        yield f"Patroni is reloaded there{twice}, replicas first, {_PENDING}"
    elif (
        new := coverage.new_servers(plan, client)
        if _keeps_delivery_settings(plan, client)
        else servers
    ):
        where = "there" if new == servers else f"on {join_words(new)}"
        yield f"a Patroni that runs {where} with another login is reloaded, {_PENDING}"


def _describe_restart(client: Client, where: str) -> Iterator[str]:
    if not (client.delivery and client.delivery.restart):
        return
    if client.kind == table.VIP_MANAGER:
        yield (
            f"once Patroni has a leader, vip-manager is restarted {where}, which drops the address"
            " for a moment"
        )
    else:
        yield f"{client.delivery.unit or 'its program'} is restarted {where}"


def _describe_outdated(plan: ClusterPlan, client: Client, reports: Reports) -> Iterator[str]:
    planned = _receiving_servers(plan, client)
    for address, report in reports.items():
        if report.error and report.has_answered:
            yield f"{address} may not get the files of {client.name} (" + report.error + ")"
        elif report.outdated and address not in planned:
            paths = some_of(report.outdated)
            yield f"{address} gets the files of {client.name} again, to correct {paths}"
    due = [
        address
        for address, report in reports.items()
        if any(_is_due(client, report, each) for each in own_programs([report]))
    ]
    if client.kind != table.PATRONI:
        if others := [each for each in due if each not in planned]:
            yield from _describe_restart(client, f"on {join_words(others)}")
    elif due and not _changes_login(plan, client):
        yield f"Patroni is reloaded on {join_words(due)}, {_PENDING}"


def _is_due(client: Client, report: DeliveryReport, program: ClientProgram) -> bool:
    if not program.is_running or program.problem:
        return False
    has_other_login = not {USER, PASSWORD}.isdisjoint(program.settings.differs)
    is_concerned = has_other_login or client.kind != table.PATRONI
    return program.reload_is_due or bool(report.outdated and is_concerned)
