"""The programs on a server, sorted into those that belong to the requested client and the rest."""

from __future__ import annotations

from pathlib import Path
from typing import NamedTuple

from etcd_component.guest.files import safe_files
from etcd_component.guest.programs import configuration, identity, installations, other_keys
from etcd_component.guest.programs.configuration import ProgramConfiguration
from etcd_component.guest.programs.installations import PATRONI, VIP_MANAGER, Installation
from etcd_component.guest.system import accounts, mounts
from etcd_component.guest.vip_manager import vip_packages
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.protocol.delivery import DeliveryRequest


class LeftAlone(NamedTuple):
    """A program whose settings an update does not change, with the reason in `problem`."""

    installation: Installation
    found: ProgramConfiguration | None
    """The program's configuration; None if it cannot be read."""
    problem: str
    is_foreign: bool = False
    has_other_scope: bool = False


class ProgramSurvey(NamedTuple):
    """All programs of a client's kind."""

    ours: list[ProgramConfiguration]
    others: list[LeftAlone]
    service: Installation | None = None
    """The unit of a client whose configuration format the guest does not know."""


def take(request: DeliveryRequest) -> ProgramSurvey:
    """Find the programs of the client's kind, and read their configurations. Raises Refusal."""
    installed = installations.find(request)
    if request.kind not in {PATRONI, VIP_MANAGER}:
        return ProgramSurvey([], [], next(iter(installed), None))
    survey = ProgramSurvey([], [])
    for installation in installed:
        try:
            found = configuration.read(installation)
        except Refusal as refusal:
            survey.others.append(LeftAlone(installation, None, str(refusal)))
            continue
        if left := _find_exclusion(request, found):
            survey.others.append(left._replace(problem=_with_conflict(found, left.problem)))
        else:
            survey.ours.append(found)
    return survey


def _with_conflict(found: ProgramConfiguration, problem: str) -> str:
    return found.with_slips(problem + f". Also, {found.conflict}" if found.conflict else problem)


def named_file(request: DeliveryRequest, found: ProgramConfiguration) -> Path | None:
    """Return the file in the client's `config`, under the path by which the program reads it."""
    same = (path for path in found.texts if safe_files.is_same(path, request.config))
    return next(same, None) if request.config else None


def _find_exclusion(request: DeliveryRequest, found: ProgramConfiguration) -> LeftAlone | None:
    installation = found.installation
    if not found.texts and (
        unseen := mounts.find_differing(installation.process, [installation.config or ""])
    ):
        problem = mounts.advice(installation.title, unseen, is_patroni=found.is_patroni)
        return LeftAlone(installation, found, problem, is_foreign=True)
    if found.dcs == PATRONI:
        # This vip-manager asks Patroni's REST API, so its `trigger-key` is a path and not a key.
        problem = identity.other_dcs_problem(request, found)
        is_other = not identity.has_scope(request, found)
        return LeftAlone(installation, found, problem, is_foreign=True, has_other_scope=is_other)
    if problem := vip_packages.advise_on_sample(found, request.keys):
        return LeftAlone(installation, found, problem, is_foreign=True, has_other_scope=True)
    if not identity.has_scope(request, found):
        problem = other_keys.describe(found, request.keys)
        return LeftAlone(installation, found, problem, is_foreign=True, has_other_scope=True)
    if problem := identity.other_dcs_problem(request, found):
        return LeftAlone(installation, found, problem, is_foreign=True)
    if request.unit and installation.unit_name not in {"", request.unit}:
        problem = (
            f"{installation.title} was left alone, because the client names {request.unit}."
            " Fix: correct or delete the client's `unit`"
        )
        return LeftAlone(installation, found, problem)
    user = accounts.find(found.former_uid) if found.former_uid else None
    if installation.is_user_assumed and user and user.uid != installation.account.uid:
        problem = (
            f"{installation.title} has run as {user.name}, who could not read files of"
            f" {installation.account.name}. Fix: set the client's `owner` to {user.name}"
        )
        return LeftAlone(installation, found, problem)
    return None
