"""The warning about clients' machines that lose access when former credentials end.

A credential rotation replaces a client's login or certificate. It normally keeps the former one
valid until all of the client's servers (its `hosts`) use the new one. With `etcd_accept_demotion`
it ends without waiting for them.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace

from etcd_component.advice.clients import PATRONI, VIP_MANAGER
from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message, Rank
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text, join
from etcd_component.model import Client
from etcd_component.plan.delivery import verification
from etcd_component.plan.delivery.types import CredentialRotation
from etcd_component.plan.delivery.verification import Reports, ServerObstacle
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.shared.protocol.delivery import (
    CERTIFICATE,
    PASSWORD,
    USER,
    ClientProgram,
    DeliveryReport,
    FoundSettings,
)

_FIXED_LOGIN = "it reads its login from a variable, a flag or a file that updates do not change"


def are_predicted(plan: ClusterPlan) -> bool:
    """Return whether the checks before the update look for servers that will be locked out.

    The checks do so if a demotion is accepted while credentials of Patroni or vip-manager are
    rotated. They are skipped in a recovery, which must not be delayed.
    """
    kinds = {each.kind for each in plan.delivery.rotations.unfinished}
    is_accepted = plan.cluster.settings.accept_demotion and kinds & {PATRONI, VIP_MANAGER}
    return bool(is_accepted) and not plan.may_recover


def warnings(stack: StackPlan) -> Iterator[Message]:
    """Warn of the servers that will still have credentials which this update ends."""
    for plan in filter(are_predicted, stack.clusters):
        view = stack.observed.patroni.get(plan.cluster.name)
        reports = stack.observed.servers.get(plan.cluster.name, {})
        if not view or (plan.delivery.clients and not reports):
            continue
        accepted = plan.cluster.settings.accept_demotion
        for rotation in plan.delivery.rotations.unfinished:
            found = [*_obstacles(plan, rotation, reports, view.reading)]
            if found and all(verification.is_waived(each, accepted) for each in found):
                yield _warning(plan, rotation, found)


def _warning(
    plan: ClusterPlan, rotation: CredentialRotation, found: list[ServerObstacle]
) -> Message:
    text = Coded(
        "rotation-locks-out",
        "{etcd_accept_demotion} ends the former credentials of {client}, so these are locked out"
        " if they still use them:",
        client=rotation.client,
    )
    harm = (
        "vip-manager then follows no failover: the virtual IP can stay on a former primary until"
        " vip-manager restarts there with the new files"
    )
    if rotation.kind == PATRONI:
        harm = "Patroni then demotes its primary, or risks two primaries when a pause ends"
    way = Text("{harm}. To wait for them instead, delete {etcd_accept_demotion}.", harm=harm)
    lines = by_hand(Action.DECIDE, join(".\n  ", [*(each.text for each in found), way]))
    # Drop this warning after the update (`afterwards`), because the update then reports which
    # servers were in fact locked out.
    return Message.warning(plan.place, text, lines, rank=Rank.URGENT, afterwards="")


def _obstacles(
    plan: ClusterPlan,
    rotation: CredentialRotation,
    seen: Mapping[str, Reports],
    reading: ScopesReading,
) -> Iterator[ServerObstacle]:
    """Yield the reasons why servers will lack the new credentials even after this update."""
    if not (needed := verification.needed_by(plan.delivery, rotation)):
        return
    after = {
        client.name: {
            at: _predict_report(plan, client, each) for at, each in seen[client.name].items()
        }
        for client in plan.delivery.clients
    }
    others = [report for reports in after.values() for report in reports.values()]
    successors = [each for each in plan.delivery.clients if each.name in rotation.successors]
    for client in map(verification.with_recorded_servers, successors):
        yield from verification.all_obstacles(
            client, after[client.name], reading, needed, others=others
        )
    yield from verification.uncovered_scopes(rotation, successors, reading, ())


def _predict_report(plan: ClusterPlan, client: Client, report: DeliveryReport) -> DeliveryReport:
    """Return the report that a server is expected to give once it has this update's files.

    `report` compares the server with the files of the last update.
    """
    new = _new_parts(plan, client)
    current = FoundSettings(client.user.name, certificate="delivered", login_works=True)

    def predicted(program: ClientProgram) -> ClientProgram:
        differs = {*program.settings.differs, *new}
        if program.keeps_login and differs & {USER, PASSWORD}:
            program = replace(program, problem=program.problem or _FIXED_LOGIN)
        if (
            program.problem
            or report.error
            or (program.settings.login_error and not program.settings.differs)
        ):
            return replace(program, settings=replace(program.settings, differs=tuple(differs)))
        if client.kind != PATRONI:
            restarts = client.delivery and client.delivery.restart and program.unit
            is_behind = bool(differs) or program.needs_restart
            program = replace(program, needs_restart=is_behind and not restarts)
        return replace(program, settings=current, has_loaded_login=True)

    return replace(report, settings=current, programs=tuple(map(predicted, report.programs)))


def _new_parts(plan: ClusterPlan, client: Client) -> set[str]:
    """Return the credentials that this update changes for a client: certificate, password."""
    access, name = plan.previous.access, client.name
    parts = {CERTIFICATE} if plan.pki.certificates.clients[name].reissue else set()
    wanted = client.password or access.generated_passwords.get((name, client.password_generation))
    if plan.delivery.changes_password(client) and access.possible_passwords(name) != (wanted,):
        parts.add(PASSWORD)
    return parts
