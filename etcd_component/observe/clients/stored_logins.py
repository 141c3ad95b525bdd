"""The test, before an update, of whether each running Patroni could log in to etcd again.

Patroni keeps working with its auth token even if the password that it has stored is wrong. An
update that invalidates the token would then cut Patroni off from etcd.
"""

import time
from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import replace
from itertools import compress

from etcd_component.debug_log.errors import ignoring
from etcd_component.etcd_api.errors import ApiError
from etcd_component.model import Client, Login
from etcd_component.model.errors import ReportedError
from etcd_component.observe.clients import client_servers
from etcd_component.plan import recovery
from etcd_component.plan.delivery import login_verdicts, reachability, tokens
from etcd_component.plan.members.up_to_date import is_up_to_date
from etcd_component.plan.observations import LoginsView
from etcd_component.plan.patroni.unread_keys import declared_prefixes
from etcd_component.plan.types import ClusterPlan, MemberAction, MemberPlan, Mode, StackPlan
from etcd_component.render.client_files import ClientBundle
from etcd_component.render.delivery import request
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.protocol.delivery import LOOK, DeliveryReport, DeliveryRequest
from etcd_component.status.collect import desired, nodes
from etcd_component.status.collect.scopes import ScopeReader
from etcd_component.status.collect.visit import Visit, visit

_CURE_SECONDS, _CURE_VISIT_SECONDS = 45, 20
"""The time limits for the database servers in an update that may end an alarm of etcd.

`_CURE_SECONDS` applies to testing all logins, and again to correcting them. `_CURE_VISIT_SECONDS`
applies to each SSH login on a server.
"""


def observe(stack: StackPlan) -> dict[str, LoginsView]:
    """Test the logins in clusters whose update may invalidate the token of a Patroni in `hosts`."""
    plans = [
        plan
        for plan in _running_plans(stack)
        if login_verdicts.prefixes(plan)
        and (plan.may_recover_cluster or tokens.may_end(stack, plan))
    ]
    views = for_each(lambda plan: _observe_cluster(stack, plan), plans)
    return {plan.cluster.name: view for plan, view in zip(plans, views, strict=True)}


def find_pending_restarts(stack: StackPlan) -> list[str]:
    """Return the members that will restart because of a manual edit or an unrecorded join."""
    plans = {plan.cluster.name: plan for plan in _running_plans(stack) if declared_prefixes(plan)}

    def is_pending(member: MemberPlan) -> bool:
        instance = member.instance
        facts = nodes.inspect(instance.cluster, instance.data_dir, instance.node.login)
        if isinstance(facts, str):
            return False
        if member.action is MemberAction.KEEP:
            return not facts.runs_the_files
        return facts.unit == "active" and not is_up_to_date(plans[instance.cluster], member, facts)

    asked = [
        member
        for plan in plans.values()
        if not (plan.may_recover_cluster or stack.configuration.unknown)
        for member in (*tokens.idle_rollouts(stack, plan), *tokens.resumed_joins(plan))
    ]
    return [each.name for each in compress(asked, for_each(is_pending, asked))]


def _running_plans(stack: StackPlan) -> list[ClusterPlan]:
    return [
        plan
        for plan in stack.clusters
        if plan.mode is not Mode.CREATE and stack.run.may_update(plan.cluster.name)
    ]


def make_visitor(seen: LoginsView) -> Visit:
    """Return the function that sends requests to a database server over SSH.

    In an update that may end an alarm of etcd, all calls of that function share a time limit, which
    starts now.
    """
    end = time.monotonic() + _CURE_SECONDS

    def visit_with_deadline(
        login: Login, requests: Sequence[DeliveryRequest]
    ) -> list[DeliveryReport]:
        if (seconds := int(end - time.monotonic())) > 0:
            return visit(login, requests, min(seconds, _CURE_VISIT_SECONDS))
        late = "The update could not wait for this server"
        return [DeliveryReport(each.client, late, has_answered=False) for each in requests]

    return visit_with_deadline if seen.is_cure else visit


def collect_reports(
    plan: ClusterPlan, seen: LoginsView, clients: Iterable[Client], send: Visit
) -> dict[str, dict[str, DeliveryReport]]:
    """Have the servers of clients try the logins. Return the reports by client and address."""
    requests: dict[tuple[str, Login], list[DeliveryRequest]] = defaultdict(list)
    for client in clients:
        for server in client.delivery.servers if client.delivery else ():
            requests[server.address, server.login] += [_request(plan, seen, client, server.address)]
    asked = [server for server, own in requests.items() if any(each.members for each in own)]
    answers = for_each(lambda server: send(server[1], requests[server]), asked)
    found: dict[str, dict[str, DeliveryReport]] = defaultdict(dict)
    for (address, _), answer in zip(asked, answers, strict=True):
        for report in answer:
            found[report.client][address] = report
    return {**found}


def _request(plan: ClusterPlan, seen: LoginsView, client: Client, address: str) -> DeliveryRequest:
    assert client.delivery
    members = login_verdicts.members_below(seen.reading, client.permission.key)
    return replace(
        request(seen.bundles[client.name], client.delivery, LOOK, name=client.name),
        former_names=plan.delivery.former_names(client.name),
        tries_login=False,
        members=tuple(members),
        local_members=tuple(key for key, (_, each) in members.items() if address in each.hosts),
        unmatched_hosts=login_verdicts.unmatched_hosts(seen, client.permission.key),
        probed_endpoints=tuple(
            endpoint
            for name, endpoint in reachability.endpoints_before(plan).items()
            if name not in seen.down
        ),
    )


def _observe_cluster(stack: StackPlan, plan: ClusterPlan) -> LoginsView:
    if recovery.only_recovers_cluster(stack, plan):
        return LoginsView(skipped="a recovery waits for no database server")
    keys = stack.observed.patroni.get(plan.cluster.name)
    if keys is None:
        return LoginsView(skipped="only the update knows all arguments, and may then reload it")
    if keys.is_unread:
        return LoginsView(skipped=keys.reading.doubt)
    down = recovery.not_serving(stack, plan)
    has_members = login_verdicts.members_below(keys.reading, *login_verdicts.prefixes(plan))
    if not (has_members and tokens.may_end(stack, plan, down)):
        return LoginsView()
    clients = login_verdicts.patroni_clients(plan)
    bundles = {e.name: client_servers.recorded_bundle(plan, e) for e in plan.delivery.clients}
    working = {each.name: found for each in clients if (found := _working_bundle(plan, each))}
    is_cure = recovery.ends_alarm(stack, plan) and recovery.is_recovery(stack, plan)
    seen = replace(
        login_verdicts.empty_view(plan, clients, keys.reading),
        down=down,
        is_cure=is_cure,
        bundles=bundles | working,
        deliverable=frozenset(working),
    )
    return replace(seen, reports=collect_reports(plan, seen, clients, make_visitor(seen)))


def _working_bundle(plan: ClusterPlan, client: Client) -> ClientBundle | None:
    """Return a client's recorded credentials, with a password that etcd does not reject.

    The client's former names are tried too. The result is None if there is no such password.
    """
    for name in (client.name, *plan.delivery.former_names(client.name)):
        bundle = client_servers.recorded_bundle(plan, replace(client, name=name))
        for password in plan.previous.access.possible_passwords(name) if bundle.key else ():
            if not _is_rejected(plan, name, password):
                return replace(bundle, password=password)
    return None


def _is_rejected(plan: ClusterPlan, user: str, password: str) -> bool:
    """Return whether etcd rejects a password.

    False if etcd does not answer. That is safe, because a server tests each login before it stores
    it.
    """
    with ignoring(ApiError, ReportedError):
        if cluster := desired.build_if_formed(plan.previous):
            with ScopeReader(cluster, _logins(plan)) as reader:
                return not reader.accepts(user, password)
    return False


def _logins(plan: ClusterPlan) -> dict[str, Login]:
    return {each.name: each.node.login for each in plan.cluster.present}
