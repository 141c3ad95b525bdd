"""A review's trial of the logins that Patroni has stored, before an update ends its tokens."""

from collections import defaultdict
from contextlib import suppress
from dataclasses import replace

from etcd_component.etcd_api.errors import ApiError
from etcd_component.model import Client, Login
from etcd_component.model.errors import ReportedError
from etcd_component.observe.clients import client_servers, scopes
from etcd_component.plan.delivery import stored_logins, tokens
from etcd_component.plan.observations import LoginsView
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.render.client_files import ClientBundle
from etcd_component.render.delivery import request
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.protocol.delivery import LOOK, DeliveryReport, DeliveryRequest
from etcd_component.status.collect import desired
from etcd_component.status.collect.desired import DesiredMember
from etcd_component.status.collect.scopes import ScopeReader
from etcd_component.status.collect.visit import visit

_RECOVERY = "a recovery waits for no database server"


def observed(stack: StackPlan) -> dict[str, LoginsView]:
    """Look at the clusters whose update may end tokens."""
    plans = tokens.concerned(stack)
    views = for_each(lambda plan: _view(stack, plan), plans)
    return {plan.cluster.name: view for plan, view in zip(plans, views, strict=True)}


def reports(plan: ClusterPlan, seen: LoginsView) -> dict[str, dict[str, DeliveryReport]]:
    """Have the servers try the logins. Return their reports by client and address."""
    clients: dict[tuple[str, Login], list[Client]] = defaultdict(list)
    for client in tokens.patroni_clients(plan):
        for server in client.delivery.servers if client.delivery else ():
            clients[server.address, server.login].append(client)
    found: dict[str, dict[str, DeliveryReport]] = defaultdict(dict)

    def ask(server: tuple[str, Login]) -> list[DeliveryReport]:
        requests = [_request(plan, seen, each, server[0]) for each in clients[server]]
        return visit(server[1], requests) if any(each.members for each in requests) else []

    for (address, _), answers in zip(clients, for_each(ask, clients), strict=True):
        for report in answers:
            found[report.client][address] = report
    return {**found}


def _request(plan: ClusterPlan, seen: LoginsView, client: Client, address: str) -> DeliveryRequest:
    assert client.delivery
    members = stored_logins.renewing(client, seen.reading)
    return replace(
        request(seen.bundles[client.name], client.delivery, LOOK, name=client.name),
        former_names=plan.delivery.former_names(client.name),
        tries_login=False,
        members=tuple(members),
        local_members=tuple(key for key, (_, each) in members.items() if address in each.hosts),
    )


def _view(stack: StackPlan, plan: ClusterPlan) -> LoginsView:
    if tokens.is_rescue(plan) or not tokens.may_end(stack, plan):
        return LoginsView(skipped=_RECOVERY)
    if stack.configuration.unknown:
        return LoginsView(skipped="only the update knows all arguments, and may then reload it")
    # The state has no way to the members of an adoption yet.
    inspected = stack.observed.patroni.get(plan.cluster.name) if plan.adopting else None
    keys = inspected or scopes.view(plan.previous, plan.cluster, with_alarms=True)
    if reason := keys.reading.error or keys.write_obstacle:
        return LoginsView(skipped=reason)
    clients = tokens.patroni_clients(plan)
    if not any(stored_logins.renewing(each, keys.reading) for each in clients):
        return LoginsView()
    if keys.alarms is None and any(each.raises_quota for each in plan.staying):
        return LoginsView(skipped="etcd was not seen to take writes")
    untargeted = tokens.untargeted(stack, plan)
    down = frozenset() if inspected else _down(plan) - untargeted
    if not tokens.may_end(stack, plan, down | untargeted):
        return LoginsView(skipped=_RECOVERY)
    bundles = {e.name: client_servers.recorded_bundle(plan, e) for e in plan.delivery.clients}
    working = {each.name: found for each in clients if (found := _working_bundle(plan, each))}
    seen = LoginsView(
        keys.reading, tokens.is_recovery(plan, down), bundles | working, frozenset(working)
    )
    return replace(seen, reports=reports(plan, seen))


def _down(plan: ClusterPlan) -> frozenset[str]:
    """Return the members that do not serve. A learner takes no login; it counts if repaired."""
    cluster = desired.formed(plan.previous)
    assert cluster

    def is_down(member: DesiredMember) -> bool:
        if member.learner:
            return any(each.name == member.name and each.is_repair_raised for each in plan.staying)
        with ScopeReader(replace(cluster, members=(member,)), _logins(plan)) as reader:
            return not reader.can_log_in()

    answers = zip(cluster.members, for_each(is_down, cluster.members), strict=True)
    return frozenset(each.name for each, answer in answers if answer)


def _working_bundle(plan: ClusterPlan, client: Client) -> ClientBundle | None:
    """Return the recorded files of a client or its former name, with the password in effect."""
    for name in (client.name, *plan.delivery.former_names(client.name)):
        bundle = client_servers.recorded_bundle(plan, replace(client, name=name))
        for password in plan.previous.access.possible_passwords(name) if bundle.key else ():
            if not _is_rejected(plan, name, password):
                return replace(bundle, password=password)
    return None


def _is_rejected(plan: ClusterPlan, user: str, password: str) -> bool:
    """False if etcd does not answer, because a server tries each login before it stores it."""
    with suppress(ApiError, ReportedError):
        if cluster := desired.formed(plan.previous):
            with ScopeReader(cluster, _logins(plan)) as reader:
                return not reader.accepts(user, password)
    return False


def _logins(plan: ClusterPlan) -> dict[str, Login]:
    return {each.name: each.node.login for each in plan.cluster.present}
