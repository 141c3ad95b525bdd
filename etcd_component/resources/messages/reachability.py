"""Warnings about members that do not answer, in a preview and after an update.

Pulumi compares the inventory with the state and connects to no machine, so it would not notice a
machine that is off or has lost its disk.
"""

import asyncio
import functools
from collections.abc import Awaitable, Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from typing import Any
from urllib.parse import urlsplit

import pulumi

from etcd_component.advice.message import MEMBER_DOWN, Message
from etcd_component.advice.text import Text, render
from etcd_component.etcd_api.errors import ConnectionRefused, ConnectTimeout, Unreachable
from etcd_component.model import Cluster, Instance, Login
from etcd_component.plan.types import ClusterPlan
from etcd_component.resources.engine import run
from etcd_component.resources.engine.transport import StepCommand
from etcd_component.resources.messages import display
from etcd_component.resources.messages.shown_warnings import ShownWarnings
from etcd_component.ssh.errors import WorkstationError
from etcd_component.ssh.settings import route
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.status.collect import members, signs_of_life
from etcd_component.text.words import NEW_ADDRESS

_SECONDS = 1.0
"""The timeout for connecting to a client port."""


def report(
    plan: ClusterPlan,
    members: Mapping[str, StepCommand],
    finished: Sequence[pulumi.Resource],
) -> None:
    """Warn about each instance whose client port does not answer.

    `members` are the join Commands by instance name. A preview skips members that are yet to join
    or to change; an update checks once all in `finished` are done.
    """
    current = run.current()
    if not current.capabilities.has_machines:
        return
    cluster, shown = plan.cluster, current.state(ShownWarnings)
    if pulumi.runtime.is_dry_run():
        cluster = with_previous_ports(plan.previous, cluster)

    @functools.cache
    def unreachable() -> asyncio.Future[dict[str, Message]]:
        return asyncio.ensure_future(_find_silent(cluster))

    async def check(name: str, known: Sequence[str | None]) -> None:
        # Check only a member that has joined. Until then, the output of its join Command is
        # unknown.
        warning = (await unreachable()).get(name) if known[0] else None
        # Skip the warning if the drift check has shown one for this member, because that check
        # knows the cause.
        if warning and not await shown.is_in_drift_report(warning):
            shown.add(warning)
            display.show(warning.map_texts(lambda text: render(text, cluster.terms)))

    done = [] if pulumi.runtime.is_dry_run() else [resource.urn for resource in finished]
    for name, member in members.items():
        if plan.members[name].is_moving:
            continue
        checked: Callable[[list[Any]], Awaitable[Any]] = functools.partial(check, name)
        pulumi.Output.all(member.stdout, *done).apply(checked)


async def _find_silent(cluster: Cluster) -> dict[str, Message]:
    """Return the warnings of `find_unreachable`.

    If the check fails on this machine, warn about that and return no warnings, so that the update
    does not fail.
    """
    try:
        # Use a thread, so that the event loop can go on registering resources.
        return await asyncio.get_running_loop().run_in_executor(None, find_unreachable, cluster)
    except WorkstationError as error:
        display.warn(f"the members' client ports were not checked, because {error}")
        return {}


def with_previous_ports(previous: ClusterRecord, cluster: Cluster) -> Cluster:
    """Return the cluster with the client ports that its members use before the update.

    Omit members that an interrupted update may not have restarted yet, because the state has lost
    their previous port. The drift check covers those members.
    """
    instances = (
        replace(each, client_port=urlsplit(applied.client_url).port or each.client_port)
        for each in cluster.instances
        if not (applied := previous.instance(each.name)).has_other_files
    )
    return replace(cluster, instances=tuple(instances))


def find_unreachable(cluster: Cluster) -> dict[str, Message]:
    """Return a warning for each instance whose client port does not answer, by name.

    A firewall may block the client ports for this machine only. So a member that a node can reach
    gets no warning, and if no member answers, only refused connections count. A member behind the
    user's own SSH proxy is probed only from the nodes.
    """
    instances = cluster.present
    hidden = [each for each in instances if _is_behind_own_proxy(each.node.login)]
    direct = [each for each in instances if each not in hidden]
    with ThreadPoolExecutor(len(instances) or 1) as pool:
        obstacles = pool.map(lambda each: _probe_from_nodes(each, instances), hidden)
        errors = list(pool.map(_connect, direct))
        suspects = [
            (instance, _describe_error(error))
            for instance, error in zip(direct, errors, strict=True)
            if error and (None in errors or isinstance(error, ConnectionRefused))
        ]
        answers = pool.map(lambda each: _answers_a_node(each[0], instances), suspects)
        problems = [each for each, answer in zip(suspects, answers, strict=True) if not answer]
        problems += zip(hidden, obstacles, strict=True)
    return {
        instance.name: Message(
            f"{instance.name} does not answer at {instance.endpoint} ({problem})",
            remedy=Text("{etcd-cluster:status} shows why, and what to do; ") + NEW_ADDRESS,
            code=MEMBER_DOWN,
            subjects=(instance.name,),
        )
        for instance, problem in problems
        if problem
    }


def _is_behind_own_proxy(login: Login) -> bool:
    return login.uses_openssh and route.is_proxied(login)


def _probe_from_nodes(instance: Instance, instances: Sequence[Instance]) -> str:
    """Return why the nodes cannot connect to a member.

    Return an empty string if one node can connect, or if no node answers.
    """
    peers = [each for each in instances if each is not instance][:2]
    found = ""
    for asked in (instance, *peers):
        seen = signs_of_life.connect_error(
            asked.node.login, instance.node.address, instance.client_port
        )
        if seen == "":
            return ""
        found = found or seen or ""
    return found


def _answers_a_node(instance: Instance, instances: Sequence[Instance]) -> bool:
    # Ask at most two peers, because each login counts towards a firewall's rate limit.
    peers = [each for each in instances if each is not instance][:2]
    logins = {each.name: each.node.login for each in (instance, *peers)}
    return bool(signs_of_life.first_to_reach(logins, instance.node.address, instance.client_port))


def _connect(instance: Instance) -> Unreachable | None:
    try:
        members.dial_directly(instance.node.address, instance.client_port, _SECONDS).close()
    except Unreachable as error:
        return error
    return None


def _describe_error(error: Unreachable) -> str:
    return "timeout" if isinstance(error, ConnectTimeout) else str(error)
