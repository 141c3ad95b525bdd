"""The report that compares a server's files and programs with the request.

A delivery is an update's writing of the client's files on this server. Nothing secret gets into a
report.
"""

from __future__ import annotations

import contextlib
import re
import shlex
import time
from dataclasses import replace
from pathlib import Path

from etcd_component.etcd_api import errors
from etcd_component.guest.files import file_edit, file_set, safe_files
from etcd_component.guest.patroni import memory, patroni_defects
from etcd_component.guest.patroni.data_directory import FIRST_WITH_STANDBY_SIGNAL, DataDirectory
from etcd_component.guest.programs import access, configuration, etcd_login, other_keys
from etcd_component.guest.programs.access import ConnectionSettings
from etcd_component.guest.programs.configuration import ProgramConfiguration
from etcd_component.guest.programs.installations import Installation
from etcd_component.guest.programs.survey import LeftAlone
from etcd_component.guest.steps import override_advice, texts
from etcd_component.guest.steps.changes import Changes, file_to_edit
from etcd_component.guest.steps.placement import VARIABLES
from etcd_component.guest.system import accounts, mounts
from etcd_component.guest.system.accounts import UnixAccount
from etcd_component.guest.vip_manager import vip_defects, vip_packages
from etcd_component.shared.protocol import delivery
from etcd_component.shared.protocol.delivery import ClientProgram, DeliveryRequest, FoundSettings

_CERTIFICATE = re.compile(r"-----BEGIN CERTIFICATE-----[\w+/=\s]+-----END CERTIFICATE-----\n?")


def describe_directory(request: DeliveryRequest, changes: Changes) -> FoundSettings:
    """Return the report on the settings in the delivered files."""
    place = changes.place
    found = access.from_variables(accounts.read_as(place.owner, place.directory / VARIABLES))
    return _compare_settings(request, place.owner, found._replace(paths=place.paths), request.keys)


def describe_program(
    request: DeliveryRequest, changes: Changes, found: ProgramConfiguration
) -> ClientProgram:
    """Return the report on a Patroni or vip-manager of the client."""
    installation, process = found.installation, found.installation.process
    result = changes.result or found
    restarted = _next_start(result)
    vip_defect = vip_defects.describe(restarted, request.keys)
    program = replace(
        _identify(installation, found),
        problem=patroni_defects.describe_first(result, request.keys)
        or why_not_delivered(request, changes, result)
        or other_keys.describe_next_start(result, restarted)
        or vip_defect,
        overrides=_overrides(request, changes, result),
        keeps_login=_keeps_login(request, changes, result),
        # Count a stopped vip-manager without any configuration as not belonging to this client
        # (foreign). It has only the unit that its package installed, so it does not need the
        # client's previous login.
        is_foreign=not (found.is_patroni or process or result.texts or found.dcs),
    )
    in_effect = found.access
    if process and found.is_patroni:
        loaded = memory.recall(found, process)
        in_effect = in_effect._replace(paths=loaded.paths)
        program = replace(
            program,
            needs_restart=not all(map(safe_files.is_same, loaded.paths, found.access.paths)),
            has_loaded_login=loaded.has_login,
            reload_is_due=loaded.reload_is_due,
            uptime=int(time.time() - process.started),
        )
    else:
        program = _compare_start_time(request, changes, installation, program)
        if vip_defect:
            # Do not restart it. That would release the virtual IP, and with these defects
            # vip-manager would not take it again.
            program = replace(program, reload_is_due=False)
    wanted = replace(request, endpoints=changes.wanted.endpoints)
    settings = _compare_settings(
        wanted, installation.account, in_effect, found.keys or request.keys
    )
    unseen = _find_hidden_files(found, in_effect)
    if unseen:
        program = replace(
            program, problem=mounts.advice(installation.title, unseen, is_patroni=found.is_patroni)
        )
    differs = [*settings.differs, *unseen.values()]
    if {_next_start(found).access.login, found.older_login} != {found.access.login}:
        differs.append(delivery.PASSWORD)
    settings = replace(settings, differs=tuple(dict.fromkeys(differs)))
    has_role = found.is_patroni and process and settings.login_works
    return replace(program, settings=settings, role=_role(found, in_effect) if has_role else "")


def _find_hidden_files(
    found: ProgramConfiguration, in_effect: ConnectionSettings
) -> dict[str, str]:
    """Return the files that Patroni's mounts hide from it, each with the setting it affects."""
    parts = dict.fromkeys(map(str, found.texts), delivery.PASSWORD)
    parts.update(zip(in_effect.paths, (delivery.TRUST, delivery.CERTIFICATE, delivery.CERTIFICATE)))
    # Check only Patroni. vip-manager needs a restart anyway, which mounts the new files.
    process = found.installation.process if found.is_patroni else None
    return {path: parts[path] for path in mounts.find_differing(process, parts)}


def describe_service(
    request: DeliveryRequest, changes: Changes, service: Installation, settings: FoundSettings
) -> ClientProgram:
    """Return the report on a client's unit, which is assumed to read the delivered files."""
    return _compare_start_time(
        request, changes, service, replace(_identify(service), settings=settings)
    )


def describe_other(request: DeliveryRequest, other: LeftAlone) -> ClientProgram:
    """Return the report on a program whose settings the delivery does not change."""
    found = other.found.access if other.found else ConnectionSettings()
    settings = _compare_settings(
        replace(request, tries_login=False), other.installation.account, found, ""
    )
    program = _identify(other.installation, other.found)
    return replace(program, settings=settings, problem=other.problem, is_foreign=other.is_foreign)


def _identify(
    installation: Installation, found: ProgramConfiguration | None = None
) -> ClientProgram:
    program = ClientProgram(
        installation.unit_name, bool(installation.process), str(installation.config or "")
    )
    if not (found and found.is_patroni):
        return program
    data = DataDirectory.of(found)
    version = data.find_version()
    return replace(
        program,
        name=found.name,
        scope=str(found.values.get("scope", "")),
        prefix=found.keys,
        variables=found.scope_variables,
        timeline=data.find_timeline(),
        has_postmaster=data.has_postmaster(),
        is_standby=data.is_standby(),
        data_directory=str(data.path) if version else "",
        obeys_standby_signal=version >= FIRST_WITH_STANDBY_SIGNAL,
    )


def _compare_start_time(
    request: DeliveryRequest, changes: Changes, installation: Installation, program: ClientProgram
) -> ClientProgram:
    """Return `program`, marked as needing a restart if it started before the last delivery.

    A user's own edit of the configuration does not count.
    """
    if not installation.process:
        return program
    paths = [*map(Path, changes.place.paths), changes.place.directory / file_set.CURRENT]
    if installation.config:
        paths += file_edit.timestamp_files(installation.config)
    times = (path.lstat().st_mtime for path in paths if path.exists())
    is_older = installation.process.started < max(times, default=0)
    is_due = is_older and request.restart and bool(installation.unit)
    return replace(
        program, needs_restart=is_older, has_loaded_login=not is_older, reload_is_due=is_due
    )


def _compare_settings(
    request: DeliveryRequest, account: UnixAccount, found: ConnectionSettings, keys: str
) -> FoundSettings:
    ca, certificate, key = (accounts.read_as(account, path) for path in found.paths)

    def has(text: str, name: str) -> bool:
        return text.split() == request.files[name].split()

    same = {
        delivery.USER: found.user == (request.user if request.password else ""),
        delivery.PASSWORD: found.password == request.password,
        delivery.CERTIFICATE: has(certificate, delivery.CERTIFICATE_FILE)
        and has(key, delivery.KEY_FILE),
        delivery.TRUST: has(ca, delivery.CA_FILE),
        delivery.ENDPOINTS: {*found.endpoints} == {*request.endpoints},
    }
    settings = FoundSettings(
        found.user,
        found.endpoints,
        "".join(_CERTIFICATE.findall(certificate)),
        "".join(_CERTIFICATE.findall(ca)),
        tuple(part for part, is_same in same.items() if not is_same),
    )
    if not request.tries_login:
        return settings
    try:
        etcd_login.log_in(account, found, request.kind, keys)
    except errors.ApiError as error:
        return replace(settings, login_error=str(error))
    return replace(settings, login_works=True)


def _role(found: ProgramConfiguration, in_effect: ConnectionSettings) -> str:
    keys = [f"{found.keys}leader", f"{found.keys}members/{found.name}"]
    with contextlib.suppress(errors.ApiError):
        leader, member = etcd_login.read(found.installation.account, in_effect, keys)
        if leader == found.name:
            return "leader"
        if member:
            return "replica"
    return ""


def _next_start(found: ProgramConfiguration) -> ProgramConfiguration:
    """Return the configuration with the variables added to the unit since the process started."""
    unit, process = found.installation.unit, found.installation.process
    if not (unit and process) or unit.environment.items() <= process.environment.items():
        return found
    restarted = process._replace(environment={**process.environment, **unit.environment})
    return configuration.evaluate(found.installation._replace(process=restarted), found.texts)


def _reads_delivered_settings(
    request: DeliveryRequest, changes: Changes, result: ProgramConfiguration
) -> bool:
    """Return whether the program reads a file that gets the delivered settings."""
    own = changes.place.directory / f"{request.kind}.yml"
    reads_own = own.name in changes.files and result.reads(own)
    return reads_own or bool(changes.link or file_to_edit(request, result))


def _keeps_login(request: DeliveryRequest, changes: Changes, result: ProgramConfiguration) -> bool:
    return not _reads_delivered_settings(request, changes, result) or any(
        "password" in configuration.etcd_section(request.kind, layer)
        for name, layer in result.layers.items()
        if Path(name) not in result.texts
    )


def _overrides(
    request: DeliveryRequest, changes: Changes, result: ProgramConfiguration
) -> tuple[str, ...]:
    wanted, names = changes.wanted, []
    is_connected = _reads_delivered_settings(request, changes, result)
    for each in (result, _next_start(result)):
        found = each.access
        same = dict(
            zip(("cacert", "cert", "key"), map(safe_files.is_same, found.paths, wanted.paths))
        )
        same.update(username=found.user == wanted.user, password=found.password == wanted.password)
        same["hosts"] = {*found.endpoints} == {*wanted.endpoints}
        same["protocol"] = all(url.startswith("https:") for url in found.urls)
        last = {
            key: name
            for name, layer in each.layers.items()
            for key in configuration.etcd_section(request.kind, layer)
            if is_connected or Path(name) not in each.texts
        }
        in_effect = configuration.etcd_section(request.kind, each.values)
        keys = [key for key in texts.RIVALS if in_effect.get(key) is not None] or [
            key for key in same if not same[key]
        ]
        names += [last[key] for key in keys if key in last]
    return tuple(dict.fromkeys(names))


def why_not_delivered(
    request: DeliveryRequest, changes: Changes, result: ProgramConfiguration
) -> str:
    """Return why a program will not read the requested settings, with the fix; else empty."""
    installation = result.installation
    if not (result.is_patroni or result.texts or result.access == changes.wanted):
        return vip_packages.advise_drop_in(result, changes.place.directory / texts.VIP_FILE)
    if result.conflict and (result.is_patroni or not installation.process):
        return result.conflict
    if overrides := _overrides(request, changes, result):
        return override_advice.advise(result, overrides)
    is_right = result.access == changes.wanted and result.older_login == changes.wanted.login
    if is_right or _reads_delivered_settings(request, changes, result):
        return ""
    if not result.texts:
        return f"{installation.title} reads no configuration file. Fix: start it with one"
    file = str(max(result.texts))
    fix = (
        "set the client's `config` to that path, or, if that differs by server, to a link that has"
        " one name on all"
    )
    if request.config and not Path(request.config).exists():
        link = shlex.join(["ln", "-s", file, request.config])
        fix = (
            f"if the name differs by server, run `{link}` there; else correct the client's `config`"
        )
    return (
        f"{installation.title} reads {file}, which the client does not name, so only the files are"
        f" delivered. Fix: {fix}"
    )
