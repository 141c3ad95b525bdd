"""The finding that a preinstalled etcd was replaced, as by a package upgrade. It performs no I/O.

Such a node refuses to install the stack's version, and so refuses every repair and rejoin. Either
the stack follows the machines, or the machines get the stack's version back.
"""

from collections.abc import Iterator, Sequence

from etcd_component.advice.remedy import UP, Action, Edit, Manual, Remedy, by_hand
from etcd_component.etcd_api.versions import is_older, minor_of, numbers
from etcd_component.model import releases
from etcd_component.model.errors import InvalidValue
from etcd_component.shared.diagnosis.finding_type import FindingType, Section, Trait
from etcd_component.shared.members import version as decide
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.status.results import ClusterView, Row, StatusFinding
from etcd_component.text.words import join_words

VERSION_PREINSTALLED = FindingType(
    "version-preinstalled",
    Section.UPDATE,
    "The machine's own etcd was [upgraded or"
    " replaced](../operations/versions.md#etcd-from-a-package), so its node refuses a repair.",
    traits=Trait.PRINTED_ONCE,
    needs=("binary",),
)


def preinstalled_findings(view: ClusterView) -> Iterator[StatusFinding]:
    """Report each machine whose own etcd no longer has the version that the stack has linked."""
    for row in view.rows:
        if row.declared and (version := replaced_version(row)):
            problem = (
                f"the machine's own etcd is now {version} instead of {row.declared.version}, and"
                " every start of the member uses it"
            )
            remedy = advise_one_version(row.declared.version, view.rows)
            yield StatusFinding(VERSION_PREINSTALLED, problem, remedy, row.name)


def replaced_version(row: Row) -> str:
    """Return the version that has replaced the member's preinstalled etcd; empty if none has."""
    member, facts = row.declared, row.facts
    if not (member and member.files and member.files.is_preinstalled and facts):
        return ""
    is_expected = facts.reported in {facts.version, member.version}
    return "" if is_expected or facts.owner not in {member.files.owner, ""} else facts.reported


def advise_one_version(declared: str, rows: Sequence[Row]) -> Remedy:
    """Return the remedy that gives the stack and all machines the same version.

    At least one of `rows` must have a `replaced_version`.
    """
    installed = {row.name: row.facts.reported for row in rows if row.facts and row.facts.reported}
    newest = max(installed.values(), key=numbers)
    if newest != declared and _can_change(declared, newest):
        follow = Remedy("set {edit} and run {up}", edit=Edit("etcd_version", newest), up=UP)
        if {*installed.values()} == {newest}:
            return follow
        return Remedy(
            "{install}; then {follow}", install=_install(newest, installed), follow=follow
        )
    if any(is_older(minor_of(declared), minor_of(row.observed.cluster_version)) for row in rows):
        words = (
            f"no update can change from {declared} to {newest}, and {declared} can no longer open"
            " the cluster's data, so do not install it again (see"
            " `etcd-cluster help versions/another-minor-version`)"
        )
        return by_hand(Action.DECIDE, words)
    return _install(declared, installed)


def _can_change(declared: str, version: str) -> bool:
    """Return whether an update accepts this change of a preinstalled etcd."""
    try:
        if releases.require_supported(version) != version:
            return False
    except InvalidValue:
        return False
    if not decide.is_change(declared, version):
        return True
    survey = decide.Survey((ObservedMember(version=declared),))
    change = decide.VersionChange("", declared, version, survey)
    # A downgrade needs the newer program to convert the data first, and that program is gone.
    return decide.follows(change.begin, change.desired) and not decide.objection(change)


def _install(version: str, installed: dict[str, str]) -> Remedy:
    names = [name for name, own in installed.items() if own != version]
    words = f"install etcd {version}, one machine at a time, because a package may restart etcd"
    return Remedy(
        "install etcd {version} on {names}",
        version=version,
        names=join_words(names),
        **{f"on{index}": Manual(Action.OTHER, words, name) for index, name in enumerate(names)},
    )
