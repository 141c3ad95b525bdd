"""The handling of one request on a server that runs a client of etcd, such as Patroni.

A delivery writes the client's certificates, login and endpoints, and reloads the programs that read
them. A request may also ask for a report only.
"""

from __future__ import annotations

import contextlib
import time
from collections.abc import Collection, Iterator
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from etcd_component.guest.files import file_set, safe_files
from etcd_component.guest.patroni import memory
from etcd_component.guest.programs import installations, survey
from etcd_component.guest.programs.configuration import ProgramConfiguration
from etcd_component.guest.programs.installations import PATRONI
from etcd_component.guest.programs.survey import ProgramSurvey
from etcd_component.guest.steps import changes, placement, probing, reporting, writing
from etcd_component.guest.steps.changes import Changes
from etcd_component.guest.system import accounts, systemd
from etcd_component.shared.io.output import Refusal, render_for_reader
from etcd_component.shared.protocol.delivery import (
    LOOK,
    PASSWORD,
    RELOAD,
    USER,
    ClientProgram,
    DeliveryReport,
    DeliveryRequest,
)

START_SECONDS = 1.0
"""The wait after a restart. A program that rejects its files has exited by then."""


class _Target(NamedTuple):
    """A program, or None if there is none, with the changes that it needs."""

    found: ProgramConfiguration | None
    changes: Changes
    error: str = ""


class Visit:
    """The handling of one client's request on this server.

    The server is inspected again after each change, so the report shows what is really there.
    """

    def __init__(self, request: DeliveryRequest, siblings: Collection[str] = ()) -> None:
        """Inspect the server. Raises Refusal, OSError.

        `siblings` are the names of the other clients on this server.
        """
        self._request, self._siblings = request, siblings
        self._errors: list[str] = []
        self._written: list[str] = []
        self._reloaded: set[tuple[str, str]] = set()
        self._observe()

    def run(self) -> DeliveryReport:
        """Inspect, write or reload, as the request's mode says, and return the report.

        Raises Refusal, OSError.
        """
        if self._request.mode != LOOK:
            self._deliver()
        # Test the connections first. Members that fail are then tried last, so the report's test
        # logins do not wait for them.
        probes = probing.probe(self._request, self._survey, self._targets[0].changes.place)
        return replace(self._report(), probes=probes)

    def _deliver(self) -> None:
        mode = self._request.mode
        if mode == RELOAD or self._outdated_paths():
            self._request = replace(self._request, tries_login=True)
            with memory.locked():
                self._observe()
                self._write()
                if mode == RELOAD:
                    self._reload()
        else:
            for found in self._survey.ours:
                memory.note_start(found)
        self._remove_unused_sets()

    def _observe(self) -> None:
        self._survey: ProgramSurvey = survey.take(self._request)
        self._targets = [*map(self._build_target, self._survey.ours)] or [self._build_target(None)]

    def _build_target(self, found: ProgramConfiguration | None) -> _Target:
        place = placement.choose(self._request, self._survey, found, self._siblings)
        try:
            return _Target(found, changes.decide(self._request, place, found, self._survey.ours))
        except Refusal as refusal:
            return _Target(
                found,
                Changes(place, changes.wanted_access(self._request, place), {}, ()),
                str(refusal),
            )

    def _write(self) -> None:
        for number in range(len(self._targets)):
            for found, missing, _ in self._targets[number : number + 1]:
                if not missing.paths:
                    continue
                affected = [
                    (each.found, each.changes.result)
                    for each in self._targets
                    if each.found and each.changes.result
                ]
                try:
                    with memory.keeping_proofs(self._survey.ours):
                        writing.apply(self._request, missing, found, affected)
                except Refusal as refusal:
                    self._errors.append(str(refusal))
                self._observe()
                self._written += [
                    path for path in missing.paths if path not in self._outdated_paths()
                ]

    def _remove_unused_sets(self) -> None:
        """Delete the replaced versions of the client's files, which hold old keys and passwords.

        This includes the versions (sets) that an interrupted run has left.
        """
        is_unfinished = self._outdated_paths() or any(each.error for each in self._targets)
        in_doubt = any(changes.may_have_proxies(self._request, each) for each in self._survey.ours)
        if is_unfinished and in_doubt:
            # Keep the old files. Their `etcdctl.env` lists the previous members, and the next run
            # needs that list to tell whether Patroni's endpoints are replaced members or real
            # proxies.
            return
        for directory in (each.changes.place.directory for each in self._targets):
            if file_set.list_unused(directory):
                # A Patroni counts as having loaded its login only while the ctimes of its
                # configuration stay the same. If this is its configuration directory, the deletion
                # changes that directory's ctime, so record the new times afterwards.
                readers = (
                    each
                    for each in self._survey.ours
                    if safe_files.is_same(each.installation.config or "", directory)
                )
                keeping_proofs = memory.keeping_proofs(readers)
                with contextlib.suppress(OSError, Refusal), memory.locked(), keeping_proofs:
                    file_set.remove_unused(directory)

    def _reload(self) -> None:
        pairs = zip(
            self._targets,
            self._report().programs if self._survey.ours or self._survey.service else (),
        )
        for target, program in sorted(pairs, key=lambda pair: pair[1].role == "leader"):
            is_wanted = (
                not (program.has_loaded_login or program.member_key in self._request.spared)
                if self._request.kind == PATRONI
                else program.reload_is_due
            )
            if not (program.is_running and is_wanted) or {USER, PASSWORD} & {
                *program.settings.differs
            }:
                continue
            try:
                self._load(target.found, program)
                self._reloaded.add((program.unit, program.config))
            except Refusal as refusal:
                self._errors.append(str(refusal))
        self._observe()

    def _load(self, found: ProgramConfiguration | None, program: ClientProgram) -> None:
        if not program.settings.login_works:
            raise Refusal(
                f"{program.unit or 'Patroni'} keeps what it has loaded, because a login with its"
                f" settings fails ({program.settings.login_error}). Fix: see `etcd-cluster status`"
            )
        if found and found.is_patroni and found.installation.process:
            # Import late: few visits need this module, and a hand-built Python may lack ctypes.
            from etcd_component.guest.patroni import reloading

            reloading.reload(found, found.installation.process)
            return
        systemd.restart(program.unit)
        time.sleep(START_SECONDS)
        if not any(unit.pid for unit in systemd.units([program.unit])):
            raise Refusal(
                f"{program.unit} has stopped after its restart."
                f" Fix: see `journalctl -u {program.unit}` there"
            )

    def _outdated_paths(self) -> tuple[str, ...]:
        return tuple(dict.fromkeys(path for each in self._targets for path in each.changes.paths))

    def _report(self) -> DeliveryReport:
        request, first = self._request, self._targets[0].changes
        programs = [
            reporting.describe_program(request, each.changes, each.found)
            for each in self._targets
            if each.found
        ]
        # Each login makes etcd hash the password. So reuse the first program's test login if the
        # delivered files have the same settings.
        settings = reporting.describe_directory(replace(request, tries_login=False), first)
        if programs and not (settings.differs or programs[0].settings.differs):
            settings = programs[0].settings
        elif request.tries_login:
            settings = reporting.describe_directory(request, first)
        if service := self._survey.service:
            programs.append(reporting.describe_service(request, first, service, settings))
        programs += [
            reporting.describe_other(request, other)
            for other in self._survey.others
            if not (other.has_other_scope and self._survey.ours)
        ]
        errors = [*self._errors, *(each.error for each in self._targets if each.error)]
        return DeliveryReport(
            request.client,
            error="; ".join(render_for_reader(each) for each in dict.fromkeys(errors)),
            directory=str(first.place.directory),
            settings=settings,
            programs=tuple(
                replace(each, was_reloaded=(each.unit, each.config) in self._reloaded)
                for each in programs
            ),
            outdated=self._outdated_paths(),
            written=tuple(self._written),
            notes=tuple(self._notes(programs)),
        )

    def _notes(self, programs: list[ClientProgram]) -> Iterator[str]:
        request = self._request
        owner = installations.usual_owner(request)
        if not self._targets[0].changes.place.owner.uid and not accounts.find(owner):
            yield f"root owns the files until the user {owner} exists. Update again once it does"
        if request.config and not programs:
            yield (
                f"no Patroni reads {request.config} outside a container, so it was not edited. A"
                " container must mount whole directories, or it keeps a file that is replaced"
                if Path(request.config).exists()
                else f"{request.config} does not exist. If Patroni's file has another name there,"
                " make this one a link to it"
            )
        for each in programs if self._written and request.kind == PATRONI else ():
            if each.is_running and each.settings.login_works and not each.role:
                yield f"{each.name} has no member key. If it logs `waiting on etcd`, restart it"
        if (request.unit or request.restart) and not any(each.unit for each in programs):
            yield f"{request.unit or 'its unit'} is not set up there, so nothing is restarted"
