"""The command `preflight`: checks whether the nodes of a stack can run members; changes nothing.

Each node runs this package's `etcd-node preflight`, which is sent if needed, but not installed.
"""

import time
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Any

from etcd_component.advice.terms import Terms
from etcd_component.advice.text import Text, join, render
from etcd_component.cli import terminal
from etcd_component.cli.stack import Stack
from etcd_component.debug_log.errors import ignoring
from etcd_component.inventory import Configuration
from etcd_component.model import Instance, InvalidInventory, Login, releases
from etcd_component.observe import edit
from etcd_component.observe.clients import known_members
from etcd_component.observe.connections import logins, sudo_settings, uploads
from etcd_component.observe.existing_etcd.adoption import inspect_cluster
from etcd_component.plan import checks
from etcd_component.plan.build import plan_cluster, plan_stack
from etcd_component.plan.machines import connections, sudo_logs
from etcd_component.plan.types import ClusterPlan, MemberPlan, StackPlan
from etcd_component.remote_agent import calls, sudo_probe
from etcd_component.remote_agent.calls import Agent, CallError
from etcd_component.remote_agent.timing_flags import timing_flags
from etcd_component.render.services import preflight_flags
from etcd_component.shared.io.parallel import for_each
from etcd_component.ssh import DEFAULT_USER, client
from etcd_component.ssh.diagnosis.equal_failures import MachineFailure, merge_failures, quoted
from etcd_component.ssh.diagnosis.failures import Failure
from etcd_component.ssh.errors import InspectionError
from etcd_component.ssh.settings import route
from etcd_component.ssh.sudo import sudo_password
from etcd_component.ssh.sudo.sudo_listing import Account, SudoSettings, account_of
from etcd_component.state.records.instance import InstanceRecord
from etcd_component.status.collect import nodes
from etcd_component.text.words import NEW_ADDRESS

_Sudo = Mapping[Account, SudoSettings]
_NO_OWNER = "none"
"""A placeholder for the stack's ID, which exists only after the first update.

It is never written to a node as that node's owner.
"""


def run(stack: str, **flags: Any) -> int:
    """Print the result for each node; return 1 unless all have passed. Raises ReportedError."""
    source = Stack(stack, **flags)
    advice = Text(
        "name its machines with --node ADDRESS, or run {pulumi:up}, which checks them first"
    )
    configuration = source.configuration(for_update=True)
    declared = configuration or Configuration(tuple(source.recorded_clusters(advice)), ())
    update = plan_stack(source.previous, declared, time.time())
    # Machines given with --node are not the stack's own, so skip the checks that an update of the
    # stack would have to pass.
    sudo = _review(update).observed.sudo if configuration and not flags.get("nodes") else {}
    members = [
        (plan, each) for plan in map(_inspect_if_adopting, update.clusters) for each in plan.present
    ]
    monitor = declared.monitor.node.address if declared.monitor else ""
    results = for_each(lambda each: _check_with_uploads(source, *each, monitor, sudo), members)
    machines = [
        (
            f"{each.name} ({each.instance.node.address})",
            each.instance.node.login,
            plan.cluster.terms,
        )
        for plan, each in members
    ]
    _show(machines, results)
    for plan in update.clusters:
        for record in _find_replaced_members(plan):
            if warnings := _firewall_warnings(source, plan, record):
                title = f"{record.name} ({record.address}): leaves after the others have joined"
                terminal.show("\n  ".join([title, *warnings]))
    _check_monitor(source, configuration, sudo)
    _check_servers(source, configuration, sudo)
    return 0 if all(passed for passed, _ in results) else 1


def _show(machines: Iterable[tuple[str, Login, Terms]], results: list[tuple[bool, str]]) -> None:
    """Print the result of each machine under its title, and equal failures once."""
    checked = [*zip(machines, results, strict=True)]
    failed = (
        MachineFailure(title, at.host, text) for (title, at, _), (ok, text) in checked if not ok
    )
    by_first = {each.names[0]: each for each in merge_failures(failed)}
    for (title, _, terms), (has_passed, text) in checked:
        words = render(text, terms)
        if has_passed:
            terminal.show(f"{title}: " + words)
        elif shared := by_first.get(title):
            terminal.show(f"{shared.place}: " + words + shared.likewise)


def _check_monitor(stack: Stack, configuration: Configuration | None, sudo: _Sudo) -> None:
    """Print any warnings about the login on the monitor's machine."""
    if configuration:
        monitor = configuration.monitor
        found = [monitor.node.login] if monitor and not monitor.lost else []
    else:
        recorded = (each for each in stack.previous.monitor.claimed.values() if not each.lost)
        found = [stack.login(each.claimed_with) for each in recorded if each.claimed_with]
    for login in found:
        problem = logins.problem(login)
        for warning in ["warning: " + problem] if problem else _sudo_warnings(login, sudo):
            terminal.show(f"monitor ({login.host}): " + render(warning, stack.terms))


def _sudo_warnings(login: Login, sudo: _Sudo) -> list[str]:
    """Return the warnings about a login's settings in sudoers; none if it cannot list them."""
    settings = sudo.get(account_of(login)) or sudo_probe.ask(login)
    return ["warning: " + each + "." for each in settings.warnings]


def _check_servers(stack: Stack, configuration: Configuration | None, sudo: _Sudo) -> None:
    """Print whether each machine that runs a client of etcd can receive the client's files.

    A failure is only a warning, because an update does not depend on those machines.
    """
    if configuration:
        servers = configuration.servers
    else:
        servers = [replace(each, login=stack.login(each.login)) for each in stack.previous.servers]
    results = for_each(lambda each: _server_result(each.login, sudo), servers)
    _show([(f"server {each.address}", each.login, stack.terms) for each in servers], results)


def _server_result(login: Login, sudo: _Sudo) -> tuple[bool, str]:
    login = sudo_password.for_server(login)
    # Connect although the host key is not known yet. That is safe, because this check sends none of
    # the stack's secrets.
    if login.lacks_host_key:
        login = replace(login, obstacle=())
    if problem := _server_problem(login):
        return False, "warning: an update would deliver no files: " + problem
    return True, join("\n  ", ["login and Python work", *_sudo_warnings(login, sudo)])


def _server_problem(login: Login) -> str:
    try:
        if problem := nodes.login_failure(login):
            return problem
        calls.run_guest(login)
    except InspectionError as error:
        return str(error)
    return ""


def _review(plan: StackPlan) -> StackPlan:
    """Print the warnings of the inventory, and return the plan with its observations.

    Raises InvalidInventory as an update would.
    """
    for warning in plan.configuration.warnings:
        terminal.say("warning: " + warning)
    if plan.previous.available:
        plan = known_members.observe_for_preview(edit.observe(plan))
        plan = checks.run_stages(plan, *checks.PREFLIGHT)
    elif any(each.adopting for each in plan.clusters):
        plan = checks.run_stages(plan, checks.CheckStage.PRECONDITION)
    if not plan.refusals:
        machines = (*sudo_logs.list_nodes(plan), *sudo_logs.list_new_servers(plan))
        plan = sudo_settings.ask(plan, (each for each in machines if each.is_first))
        plan = checks.run_stages(plan, checks.CheckStage.SUDO)
    if plan.refusals:
        raise InvalidInventory(plan.errors)
    return plan


def _inspect_if_adopting(plan: ClusterPlan) -> ClusterPlan:
    """Return the plan, completed by an inspection if the cluster is to be adopted.

    Raises InvalidInventory as an update would.
    """
    if not (plan.adopting and plan.cluster.settings.adopt):
        return plan
    found = inspect_cluster(plan, releases.published_checksums())
    return plan_cluster(plan.previous, found.cluster, plan.now)


def _find_replaced_members(plan: ClusterPlan) -> list[InstanceRecord]:
    """Return the members that leave in an update in which others join; else nothing.

    The new members join first, so they must be able to connect to the leaving ones.
    """
    return [plan.previous.instance(each.name) for each in plan.leaving] if plan.joining else []


def _firewall_warnings(stack: Stack, plan: ClusterPlan, record: InstanceRecord) -> list[str]:
    """Return warnings if a leaving member's firewall blocks the new members.

    A failed call is ignored: the new members' own probes report a member that does not answer.
    """
    if record.login is None:
        return []
    agent = Agent(stack.login(record.login), record.cluster, record.name)
    peers = ",".join(f"{each.name}={each.instance.peer_url}" for each in plan.joining)
    with ignoring(CallError):
        answer = agent.call("preflight", "--only-firewall", "--json", "--peers", peers)
        return list(answer.document["warnings"])
    return []


def _check_with_uploads(
    stack: Stack, plan: ClusterPlan, member: MemberPlan, monitor: str, sudo: _Sudo
) -> tuple[bool, str]:
    """Return whether the node has passed, and one or several lines about it."""
    upload = uploads.predict(plan, member)
    problems = connections.upload_problems(uploads.try_upload(upload))
    faults = [str(each) + "." for each in problems]
    if faults and upload.size:
        return False, join("\n  - ", ["preflight failed:", *faults])
    has_passed, message = _check(stack, plan, member, monitor, sudo)
    return has_passed, join("\n  warning: ", [message, *faults])


def _check(
    stack: Stack, plan: ClusterPlan, member: MemberPlan, monitor: str, sudo: _Sudo
) -> tuple[bool, str]:
    cluster, previous, instance = plan.cluster, plan.previous, member.instance
    agent = Agent.from_instance(instance, stack.owner(cluster.name) or _NO_OWNER)
    arguments = [*_options(plan, instance)]
    if member.node.needs_age:
        arguments.append("--needs-age")
    if monitor:
        arguments += ["--monitor", monitor]
    advice = ""
    if member.begins_move:
        arguments += ["--moved-from", previous.instances[instance.name].address]
    elif instance.name in previous.members:
        advice = "; " + NEW_ADDRESS
    try:
        result = agent.call("preflight", *arguments, "--json").document
    except CallError as error:
        return False, _describe_call_error(error, advice)
    lines = *result["warnings"], *_sudo_warnings(agent.login, sudo)
    warnings = join("\n  ", ["", *lines])
    if result["passed"]:
        return True, f"preflight passed ({result['details']})" + warnings
    return False, "preflight failed:" + quoted(result["details"], agent.login.host) + warnings


def _describe_call_error(error: CallError, if_unreachable: str) -> str:
    """Return what to print about a node on which the checks have not run."""
    login, reason = error.agent.login, error.reason
    is_explained = isinstance(reason, Failure) and reason.remedy
    if error.status == 1 and not is_explained and route.effective_login(login).user != DEFAULT_USER:
        reason = logins.problem(login) or reason
    if error.status and isinstance(reason, Failure) and reason.remedy:
        return "preflight failed:\n  - " + reason.problem + ". Fix: " + reason.remedy + "."
    is_unreachable = error.status in {None, client.UNREACHABLE}
    return "not checked: " + reason + (if_unreachable if is_unreachable else "")


def _options(plan: ClusterPlan, instance: Instance) -> Iterator[str]:
    cluster, settings = plan.cluster, plan.cluster.settings
    is_joining = any(each.name == instance.name for each in plan.joining)
    former = [
        f"{each.name}={each.declared_peer_url}"
        for each in _find_replaced_members(plan)
        if is_joining
    ]
    for option, value in {
        "address": instance.node.address,
        "listen-address": instance.listen_address or "",
        "client-port": instance.client_port,
        "peer-port": instance.peer_port,
        "exporter-port": instance.exporter_port or "",
        "data": instance.data_dir,
        "method": settings.install,
        "version": settings.version,
        "quota": settings.quota_bytes,
        "clock": int(time.time()),
        "peers": ",".join(filter(None, [cluster.peers_of(instance), *former])),
        "adopt": (plan.adopting and settings.adopt) or "",
    }.items():
        if value != "":
            yield from (f"--{option}", str(value))
    for flag in (*timing_flags(cluster), *preflight_flags(cluster, instance)):
        yield from flag
    for name in instance.cert_names:
        yield from ("--cert-name", name)
