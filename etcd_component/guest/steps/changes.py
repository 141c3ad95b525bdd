"""Planning of the writes that give one program its client's certificates, login and endpoints.

Writing these files is called a delivery. This module only reads the server, and writes nothing.
"""

from __future__ import annotations

import itertools
import stat
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from etcd_component.guest.files import file_set, safe_files, yaml_edit, yaml_load
from etcd_component.guest.files.file_edit import COPY, FileEdit, concurrent_change_error
from etcd_component.guest.files.safe_files import File
from etcd_component.guest.programs import configuration, identity, survey
from etcd_component.guest.programs.access import ConnectionSettings
from etcd_component.guest.programs.configuration import ETCD3, ProgramConfiguration
from etcd_component.guest.programs.installations import LINK, PATRONI
from etcd_component.guest.steps import placement, texts
from etcd_component.guest.steps.placement import Placement
from etcd_component.guest.steps.texts import PATRONI_FILE
from etcd_component.guest.system import accounts
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.protocol.delivery import DeliveryRequest

_GROUP_READS, _ALL_READ, _NOT_OWNER = 0o040, 0o044, 0o077


class Changes(NamedTuple):
    """The desired state of a client's directory, and the writes that are still needed."""

    place: Placement
    wanted: ConnectionSettings
    files: dict[str, File]
    stale: tuple[str, ...]
    """The names of the `files` that are missing or differ on disk."""
    edit: FileEdit | None = None
    link: Path | None = None
    """The link to the delivered file that must be added to Patroni's directory."""
    result: ProgramConfiguration | None = None
    """The configuration that the program will read after the changes; None without a program."""

    @property
    def paths(self) -> tuple[str, ...]:
        """All paths that would be written."""
        own = (self.place.directory / name for name in self.stale)
        return tuple(str(path) for path in (*own, self.edit and self.edit.path, self.link) if path)


def wanted_access(request: DeliveryRequest, place: Placement) -> ConnectionSettings:
    """Return the connection settings that a program has once the files are in `place`."""
    return ConnectionSettings(
        identity.urls(request),
        place.paths,
        request.user if request.password or request.kind == PATRONI else "",
        request.password,
    )


def decide(
    request: DeliveryRequest,
    place: Placement,
    found: ProgramConfiguration | None,
    ours: Sequence[ProgramConfiguration],
) -> Changes:
    """Return the changes that a placement and a program need. Raises Refusal, OSError.

    `ours` holds all programs of the client, which may read the same files.
    """
    wanted = wanted_access(request, place)
    new = texts.render(request, place)
    if found and _has_proxies(request, found):
        wanted = wanted._replace(urls=found.access.urls)
        proxies = {"hosts": [*wanted.endpoints], "use_proxies": True}
        new[PATRONI_FILE] = yaml_edit.set_values(new[PATRONI_FILE], [ETCD3], proxies, PATRONI_FILE)
    present = {name: file for name in new if (file := safe_files.read(place.directory / name))}
    contents = dict(new)
    for name, file in present.items():
        if name == PATRONI_FILE and texts.is_full_patroni_config(file.text):
            del contents[name]
        elif text := texts.merge_with_existing(request, name, file.text, new[name], place):
            contents[name] = text
        elif text is None:
            copies = (f"{name}{COPY}{number or ''}" for number in itertools.count())
            contents[next(c for c in copies if not (place.directory / c).exists())] = file.text
    edit = link = result = None
    if found:
        own = place.directory / f"{request.kind}.yml"
        edit = _plan_edit(request, found, own if own.name in contents else None, new[own.name])
        result = _predict_configuration(found, own, contents.get(own.name), edit)
        if own.name in contents:
            link = _missing_link(request, result, own, wanted)
            if found.is_patroni and (link or result.reads(own)):
                contents[own.name] = _linked_text(found, link or own, contents[own.name])
                result = _predict_configuration(found, own, contents[own.name], edit, link)
        _check_other_settings(found, result)
        if result.conflict and not found.conflict:
            raise Refusal(f"{found.installation.title} was left alone, because {result.conflict}")
        for other in (each for each in ours if each is not found):
            _check_other_settings(
                other, _predict_configuration(other, own, contents.get(own.name), None)
            )
            _check_user(other, place)
    files = {
        name: _desired_file(request, name, text, place, present.get(name))
        for name, text in contents.items()
    }
    stale = tuple(
        name
        for name, file in files.items()
        if not _is_in_place(name, file, present.get(name), place)
    )
    files[file_set.MARKER] = _desired_file(
        request, file_set.MARKER, placement.marker(request), place, None
    )
    return Changes(place, wanted, files, stale, edit, link, result)


def may_have_proxies(request: DeliveryRequest, found: ProgramConfiguration) -> bool:
    """Return whether Patroni treats its endpoints as proxies, and none is a current member."""
    return found.uses_proxies and not {*found.access.endpoints} & {*request.endpoints}


def _has_proxies(request: DeliveryRequest, found: ProgramConfiguration) -> bool:
    """Return whether Patroni's endpoints are real proxies, which a delivery must keep."""
    if not may_have_proxies(request, found):
        return False
    # The endpoints may instead be former members that have all been replaced. An earlier delivery
    # has then listed them in `etcdctl.env`, or in the previous version of that file if it was
    # interrupted. So count the endpoints as proxies only if no such file lists any of them.
    beside = Path(found.access.paths.cert).parent
    delivered = "".join(
        accounts.read_as(found.installation.account, each / placement.VARIABLES)
        for each in (beside, *file_set.list_unused(beside))
    )
    return bool(found.access.urls) and not any(url in delivered for url in found.access.urls)


def _desired_file(
    request: DeliveryRequest, name: str, text: str, place: Placement, present: File | None
) -> File:
    file = File(text, place.owner.uid, place.owner.gid, label=present.label if present else b"")
    if present and name in place.names[:2]:
        return present._replace(text=text, uid=file.uid, mode=file.mode | present.mode & _ALL_READ)
    if present and request.kind != PATRONI and present.uid == file.uid:
        # A client other than Patroni may read the file through its group or an ACL, so keep both.
        acl = b"" if present.mode & stat.S_IROTH else present.acl
        return present._replace(text=text, mode=file.mode | present.mode & _GROUP_READS, acl=acl)
    return file


def _is_in_place(name: str, file: File, present: File | None, place: Placement) -> bool:
    if present is None or (present.text, present.uid) != (file.text, file.uid):
        return False
    if not present.mode & stat.S_IRUSR:
        return False
    return name in place.names[:2] or not present.mode & ~file.mode & _NOT_OWNER


def file_to_edit(request: DeliveryRequest, found: ProgramConfiguration) -> Path | None:
    """Return the program's own file into which the delivered settings may be written."""
    if not found.is_patroni:
        return next(iter(found.texts), None)
    copies = (path for path in found.texts if path.name == LINK and not path.is_symlink())
    return survey.named_file(request, found) or next(copies, None)


def _plan_edit(
    request: DeliveryRequest, found: ProgramConfiguration, own: Path | None, new: str
) -> FileEdit | None:
    path = file_to_edit(request, found)
    if path is None or (own and safe_files.is_same(path, own)):
        return None
    before = safe_files.read(path)
    if before is None or before.text != found.texts[path]:
        raise concurrent_change_error(path)
    account = found.installation.account
    text = texts.with_settings(f"{request.kind}.yml", before.text, new, path)
    if text == before.text and not before.mode & _NOT_OWNER:
        return None
    owner = account if account.uid else before
    return FileEdit(path, before, File(text, owner.uid, owner.gid, label=before.label))


def _predict_configuration(
    found: ProgramConfiguration,
    own: Path,
    text: str | None,
    edit: FileEdit | None,
    link: Path | None = None,
) -> ProgramConfiguration:
    after = dict(found.texts)
    if text is not None:
        config = found.installation.config
        # Include links that dangle now, because the program reads them once the delivered file
        # exists.
        entries = [*configuration.entries(config), config, config / own.name] if config else []
        after.update({path: text for path in entries if safe_files.is_same(path, own)})
        if link:
            after[link] = text
    if edit:
        after[edit.path] = edit.after.text
    return found if after == found.texts else configuration.evaluate(found.installation, after)


def _missing_link(
    request: DeliveryRequest, result: ProgramConfiguration, own: Path, wanted: ConnectionSettings
) -> Path | None:
    config = result.installation.config
    if not (config and config.is_dir()) or file_to_edit(request, result):
        return None
    if (result.reads(own) and result.access == wanted) or safe_files.is_same(config / LINK, own):
        return None
    return config / LINK


def _linked_text(found: ProgramConfiguration, link: Path, text: str) -> str:
    """Return the text of the delivered `patroni.yml` that Patroni reads through `link`.

    A scope or namespace that would replace Patroni's own is left out.
    """
    if link.name == LINK and link in found.texts:
        return texts.with_settings(PATRONI_FILE, found.texts[link], text, link)
    ours = yaml_load.load(text, link)
    kept = _scope_settings(found, ours)
    if configuration.prefix({**found.values, **ours}) == configuration.prefix(kept):
        return text
    others = (key for key in ("scope", "namespace") if ours.get(key) != kept.get(key))
    return yaml_edit.set_values(text, (), dict.fromkeys(others), link)


def _scope_settings(found: ProgramConfiguration, offered: Mapping[str, Any]) -> dict[str, Any]:
    """Return the settings from which Patroni's key prefix is computed.

    A Patroni that has a DCS and a scope keeps its own settings. A new Patroni takes the missing
    ones from `offered`, the settings that are being delivered.
    """
    return found.values if found.dcs and found.keys else {**offered, **found.values}


def _check_user(other: ProgramConfiguration, place: Placement) -> None:
    """Raise Refusal if `other` reads the private key in `place`, but runs as another user.

    The key will belong to the owner of `place`, so only that user and root could read it.
    """
    user = other.installation.account
    is_shared = safe_files.is_same(other.access.paths.key, place.paths.key)
    if is_shared and user.uid not in {0, place.owner.uid}:
        raise Refusal(
            f"{other.installation.title} runs as {user.name}, and cannot share {place.directory}"
            f" with a program of {place.owner.name}. Fix: declare one client for each, with its"
            " `unit`"
        )


def _check_other_settings(found: ProgramConfiguration, result: ProgramConfiguration) -> None:
    """Refuse unless Patroni keeps its keys, and all settings outside `etcd3`."""

    def rest(values: dict[str, Any]) -> dict[str, Any]:
        return {key: values[key] for key in values.keys() - {ETCD3, "scope", "namespace"}}

    moves = result.keys != configuration.prefix(_scope_settings(found, result.values))
    if found.is_patroni and (moves or rest(found.values) != rest(result.values)):
        raise Refusal(
            f"the delivered {PATRONI_FILE} would change the scope or other settings of"
            f" {found.installation.title}. Fix: name the file that has its `etcd3` in the client's"
            " `config`, and choose a `directory` that Patroni does not read"
        )
