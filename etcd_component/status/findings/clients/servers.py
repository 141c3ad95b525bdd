"""Findings on the files and settings of a client on the machines in its `hosts` (its servers).

A server is verified once its programs were seen to use the client's current credentials. An
obstacle is a reason why a server is not verified.
"""

from collections.abc import Iterator, Sequence

from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text
from etcd_component.model import Client
from etcd_component.model.expiry import describe_expiry, expires_soon
from etcd_component.plan.delivery.verification import Reason, ServerObstacle
from etcd_component.shared.diagnosis.finding_type import (
    FindingType,
    Section,
    Severity,
    Trait,
    Urgency,
)
from etcd_component.shared.protocol.delivery import CERTIFICATE, PASSWORD, USER
from etcd_component.status.findings.clients.reachability import is_cut_off_by_network
from etcd_component.status.findings.clients.view import ClientsView
from etcd_component.status.results import ServerRow, StatusFinding
from etcd_component.text.words import join_words, some_of

NO_ANSWER = FindingType(
    "server-no-answer",
    Section.CLIENTS,
    "A server in `hosts` could not be inspected.",
    traits=Trait.PRINTED_ONCE,
)
DRIFT = FindingType(
    "server-files",
    Section.CLIENTS,
    "A server has missed an update, or a playbook has overwritten a file. An update corrects that.",
    urgency=Urgency.OTHER,
)
UNUSED = FindingType(
    "server-settings",
    Section.CLIENTS,
    "The program reads other settings than the stack's, and no update can correct that by itself.",
    urgency=Urgency.OTHER,
)
LOGIN_FAILS = FindingType(
    "server-login",
    Section.CLIENTS,
    "A login from the server fails with the settings that the program reads.",
    traits=Trait.LOCKOUT,
    urgency=Urgency.OUTAGE,
)
NEEDS_RESTART = FindingType(
    "server-restart",
    Section.CLIENTS,
    "Patroni runs with other paths of certificates, or another program with former files.",
)
NEEDS_RELOAD = FindingType(
    "server-reload", Section.CLIENTS, "Patroni has not reloaded since it got a new login."
)
CHANGED = FindingType(
    "server-changed",
    Section.CLIENTS,
    "Patroni's files have changed since it was seen to load them. A reload by hand is not"
    " seen, so the note stays until Patroni restarts or an update reloads it.",
    severity=Severity.NOTE,
)
EXPIRING = FindingType(
    "server-expiring",
    Section.CLIENTS,
    "The certificate that the program reads expires within 30 days, or has expired.",
    urgency=Urgency.OTHER,
)
UNLISTED = FindingType(
    "server-unlisted",
    Section.CLIENTS,
    "A live member of Patroni runs on none of the `hosts`, so it gets no files.",
)
REMARK = FindingType(
    "server-note",
    Section.CLIENTS,
    "A remark on a server, such as that a Patroni there has another scope or DCS, and is left"
    " alone.",
    severity=Severity.NOTE,
)

_TYPES = {
    Reason.NO_ANSWER: NO_ANSWER,
    Reason.UNDELIVERABLE: UNUSED,
    Reason.OVERRIDDEN: UNUSED,
    Reason.NEEDS_RESTART: NEEDS_RESTART,
    Reason.NOT_RELOADED: NEEDS_RELOAD,
}
"""The finding type for each kind of obstacle whose text is reported unchanged."""


def server_findings(
    row: ServerRow, obstacles: Sequence[ServerObstacle], view: ClientsView
) -> Iterator[StatusFinding]:
    """Report what is wrong on one server.

    `obstacles` are the reasons why the servers of its client are not verified, as
    `ClientsView.obstacles` returns them.
    """
    drift = [*_drift_findings(row, view)]
    own = [
        each
        for each in obstacles
        if each.server == row.address and _should_report(each, row, has_drift=bool(drift))
    ]
    yield from drift
    for each in own:
        remedy = view.advise_update(each.remedy)
        yield StatusFinding(_TYPES[each.reason], each.text, remedy, row.client, host=row.address)
    if row.report.has_answered:
        is_explained = any(_TYPES[each.reason] is UNUSED for each in own)
        yield from () if is_explained else _settings_findings(row, view)
        if view.has_quorum and not is_cut_off_by_network(row, view):
            yield from _login_findings(row, view)
        yield from _expiry_findings(row, view)
        # This note advises a reload. Skip it if the server has other findings, because the reload
        # could then load wrong settings.
        if not (drift or own):
            yield from _changed_file_findings(row, obstacles)
        for note in row.report.notes:
            yield StatusFinding(
                REMARK,
                f"{row.address}: " + note,
                member=row.client,
                note=True,
            )


def unlisted_findings(
    client: Client, obstacles: Sequence[ServerObstacle], view: ClientsView
) -> Iterator[StatusFinding]:
    """Report the live Patroni members that get no files.

    Nothing is reported without a quorum, because the keys then do not show which members are live.
    """
    for each in obstacles:
        if each.reason is Reason.UNLISTED and not view.reading.is_stale:
            yield StatusFinding(UNLISTED, each.text, view.advise_update(each.remedy), client.name)


def _should_report(obstacle: ServerObstacle, row: ServerRow, *, has_drift: bool) -> bool:
    if obstacle.reason is Reason.NEEDS_RESTART:
        return not has_drift  # A restart would load the overwritten settings.
    if obstacle.reason is Reason.NOT_RELOADED:
        # Report a problem only if Patroni is known to have a new login to load. Otherwise its files
        # have merely changed since it loaded them, which `_changed_file_findings` reports as a
        # note.
        return any(each.reload_is_due for each in row.programs)
    return _TYPES.get(obstacle.reason) is not None


def _unexplained_differences(row: ServerRow, view: ClientsView) -> list[str]:
    """Return the parts of a server's settings that differ from the stack.

    The user and the password are left out while a credential rotation has yet to replace them.
    """
    rotations = view.observation.cluster.rotations.waiting_for(row.client)
    pending = (USER, PASSWORD) if any(each.hold.users for each in rotations) else ()
    return [part for part in row.differs if part not in pending]


def _drift_findings(row: ServerRow, view: ClientsView) -> Iterator[StatusFinding]:
    paths, parts = row.report.outdated, _unexplained_differences(row, view)
    if paths and (parts or not row.differs):
        problem = f"on {row.address}, {some_of(paths)} {'differ' if paths[1:] else 'differs'}"
        problem += " from the stack" + (f" ({join_words(parts)})" if parts else "")
        remedy = view.advise_update() + ", also after each playbook that writes there"
        yield StatusFinding(DRIFT, problem, remedy, row.client)


def _settings_findings(row: ServerRow, view: ClientsView) -> Iterator[StatusFinding]:
    """Report settings that differ but block no credential rotation, such as endpoints."""
    if row.report.error:
        yield StatusFinding(
            UNUSED, f"{row.address}: " + row.report.error, view.advise_update(), row.client
        )
    for program in row.report.programs:
        parts = () if program.is_foreign else program.settings.differs
        if program.problem:
            problem = f"{row.address}: " + program.problem
            if parts:
                yield StatusFinding(UNUSED, problem, view.advise_update(), row.client)
            else:
                yield StatusFinding(REMARK, problem, member=row.client, note=True)


def _changed_file_findings(
    row: ServerRow, obstacles: Sequence[ServerObstacle]
) -> Iterator[StatusFinding]:
    if any(each.server == row.address and each.reason is Reason.NOT_RELOADED for each in obstacles):
        problem = (
            f"the files of Patroni on {row.address} have changed since it was seen to load them, so"
            " it may hold another login. Their login works: unless you have reloaded Patroni"
            " since, do so before you restart or reboot a member by hand"
        )
        yield StatusFinding(CHANGED, problem, member=row.client, note=True)


def _login_findings(row: ServerRow, view: ClientsView) -> Iterator[StatusFinding]:
    if error := next((each.login_error for each in row.settings if each.login_error), ""):
        look = by_hand(Action.LOOK, "make sure that it can read its files and reach the members")
        remedy = view.advise_update() if row.report.outdated else look
        problem = Text(
            "a login with the settings on {address} fails ({error})",
            address=row.address,
            error=error,
        )
        is_critical = any(each.settings.login_error for each in view.running_patronis(row))
        yield StatusFinding(LOGIN_FAILS, problem, remedy, row.client, is_critical=is_critical)


def _expiry_findings(row: ServerRow, view: ClientsView) -> Iterator[StatusFinding]:
    now = view.observation.agreed_time
    if row.end and expires_soon(row.end, now):
        problem = f"the certificate on {row.address} {describe_expiry(row.end, now)}"
        if CERTIFICATE in row.differs:
            remedy = by_hand(Action.REFER, "it is not the stack's, so follow the other findings")
        else:
            remedy = view.advise_update() + ", which renews it"
        yield StatusFinding(EXPIRING, problem, remedy, row.client)
