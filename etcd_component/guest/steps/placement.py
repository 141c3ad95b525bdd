"""The choice of the directory, file names and owner for a client's files on this server.

A marker file in the directory names the client that owns the files, so that two clients do not
overwrite each other's.
"""

from __future__ import annotations

import contextlib
import json
import os
import re
from collections.abc import Collection, Iterator
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from etcd_component.guest.files import file_set, safe_files, yaml_load
from etcd_component.guest.programs import access, configuration, identity, installations
from etcd_component.guest.programs.access import TlsPaths
from etcd_component.guest.programs.configuration import ETCD3, ProgramConfiguration
from etcd_component.guest.programs.installations import PATRONI, VIP_MANAGER
from etcd_component.guest.programs.survey import ProgramSurvey
from etcd_component.guest.system import accounts
from etcd_component.guest.system.accounts import UnixAccount
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.pki import certificates
from etcd_component.shared.protocol.delivery import (
    CA_FILE,
    CERTIFICATE_FILE,
    KEY_FILE,
    DeliveryRequest,
)
from etcd_component.shared.values.json_object import json_object

USUAL_NAMES = TlsPaths(CA_FILE, CERTIFICATE_FILE, KEY_FILE)
VARIABLES = "etcdctl.env"
_BY_HAND = {
    PATRONI: "patroni/etcd",
    VIP_MANAGER: "vip-manager",
    "kubernetes": "kubernetes/pki/etcd",
}
"""The directory below /etc into which the manual tells users to copy the files, by client kind."""
_SEPARATE_CA = "etcd-ca.crt"
"""The file name for this cluster's CAs if another tool owns `ca.crt`."""


class Placement(NamedTuple):
    """The directory, file names and owner of one set of files."""

    directory: Path
    names: TlsPaths
    owner: UnixAccount

    @property
    def paths(self) -> TlsPaths:
        """The paths of the CAs, the certificate and the key."""
        return TlsPaths(*(str(self.directory / name) for name in self.names))


def marker(request: DeliveryRequest) -> str:
    """Return the text of the marker file, which names the cluster and the client."""
    return json.dumps({key: getattr(request, key) for key in ("cluster", "client", "kind", "keys")})


def choose(
    request: DeliveryRequest,
    survey: ProgramSurvey,
    found: ProgramConfiguration | None,
    siblings: Collection[str],
) -> Placement:
    """Choose where the files go, for one program or for none. Raises Refusal, OSError.

    `siblings` are the other clients of this server.
    """
    in_use = _directory_in_use(request, found) if found else None
    for directory in _candidates(request, found, in_use):
        is_used = in_use is not None and safe_files.is_same(directory, in_use)
        names = _choose_names(directory, found, is_used=is_used)
        place = Placement(
            directory, names, _choose_owner(request, survey, found, directory / names.key)
        )
        program = _other_program(place, survey)
        holder = (
            program
            or _other_client(request, place, siblings, is_used=is_used)
            or _other_tool(place, found)
        )
        if not holder:
            return place
        if is_used and not program and _is_of_sibling(request, directory, siblings):
            # The program already uses another client's directory. Refuse instead of trying the next
            # directory, because the two clients would keep overwriting that program's settings.
            break
    raise Refusal(
        f"{directory} has the files of {holder}. Fix: give this client another `directory` or other"
        " `hosts`, or delete that directory if nothing uses it"
    )


def _directory_in_use(request: DeliveryRequest, found: ProgramConfiguration) -> Path | None:
    """Return the directory of the program's certificate, unless that is another tool's."""
    cert, key = Path(found.access.paths.cert), Path(found.access.paths.key)
    if cert == key or cert.parent != key.parent or "server" in {cert.stem, key.stem}:
        return None
    account = found.installation.account
    if (cert.name, key.name) == USUAL_NAMES[1:]:
        # The program's user can edit the configured paths, and must not be able to make root write
        # anywhere. So accept the directory only if that user owns it or can read the key, or if it
        # already has delivered files.
        signs = (cert.parent / name for name in (file_set.CURRENT, f"{request.kind}.yml"))
        is_own = cert.parent.is_dir() and cert.parent.stat().st_uid == account.uid
        is_known = is_own or any(map(os.path.lexists, signs)) or accounts.read_as(account, key)
        return cert.parent if is_known else None
    pem = accounts.read_as(account, cert)
    parsed = certificates.first(pem)
    is_copy = (
        parsed is not None
        and not parsed.names
        and certificates.issuer_end(pem, request.files[CA_FILE]) is not None
        and "PRIVATE KEY" in accounts.read_as(account, key)
    )
    return cert.parent if is_copy or all(map(file_set.is_linked, (cert, key))) else None


def _candidates(
    request: DeliveryRequest, found: ProgramConfiguration | None, in_use: Path | None
) -> Iterator[Path]:
    if request.directory:
        yield Path(request.directory)
        return
    if in_use:
        yield in_use
    clients = installations.ETC / "etcd-client"
    by_hand = [installations.ETC / _BY_HAND[request.kind]] if request.kind in _BY_HAND else []
    yield from (
        path for path in (*by_hand, *sorted(clients.glob("*"))) if _is_marked(request, path)
    )
    expected = [found.access.paths.cert, str(found.installation.config)] if found else []
    for path in (*(clients / name for name in (*request.former_names, request.client)), *by_hand):
        if (path / CERTIFICATE_FILE).exists() or any(
            Path(each).parent == path for each in expected
        ):
            yield path
    yield from (clients / request.client, clients / f"{request.cluster}-{request.client}")


def _is_marked(request: DeliveryRequest, directory: Path) -> bool:
    with contextlib.suppress(OSError, Refusal):
        mark = json_object(safe_files.read_text(directory / file_set.MARKER))
        names = (request.client, *request.former_names)
        return mark.get("cluster") == request.cluster and mark.get("client") in names
    return False


def _is_of_sibling(request: DeliveryRequest, directory: Path, siblings: Collection[str]) -> bool:
    """Return whether another client of this kind on this server has marked the directory."""
    mark = json_object(safe_files.read_text(directory / file_set.MARKER))
    is_sibling = mark.get("kind") == request.kind and mark.get("client") in siblings
    return is_sibling and not _is_marked(request, directory)


def _choose_names(
    directory: Path, found: ProgramConfiguration | None, *, is_used: bool
) -> TlsPaths:
    names = USUAL_NAMES
    if found and is_used:
        ca, cert, key = map(Path, found.access.paths)
        names = TlsPaths(CA_FILE, cert.name, key.name)
        has_cas = certificates.first(accounts.read_as(found.installation.account, ca))
        if ca.parent == cert.parent and ca != cert and (has_cas or file_set.is_linked(ca)):
            names = names._replace(ca=ca.name)
    ca = directory / names.ca
    if file_set.is_linked(ca):
        return names
    # Use a separate CA file if the usual one seems to belong to another tool. But if no program was
    # found whose settings can be edited, the client keeps reading the CA file that `etcdctl.env`
    # names. That file must then be updated, even if a `server.crt` is beside it.
    copied = access.from_variables(safe_files.read_text(directory / VARIABLES)).paths.ca
    is_needed = not found and Path(copied).name == ca.name
    is_shared = (
        file_set.is_linked(directory / _SEPARATE_CA)
        or (directory / "ca.key").exists()
        or ((directory / "server.crt").exists() and not is_needed)
        or (ca.exists() and not (is_used or is_needed or (directory / names.cert).exists()))
        or (found and _has_other_use(found, ca))
    )
    return names._replace(ca=_SEPARATE_CA) if is_shared else names


def _has_other_use(found: ProgramConfiguration, path: Path) -> bool:
    """Return whether a file serves Patroni outside `etcd3`, as in its REST API."""
    rest = [value for key, value in found.values.items() if key != ETCD3]
    named = re.findall(r"'(/[^']*)'", repr(rest)) if found.is_patroni else []
    return any(safe_files.is_same(each, path) for each in named)


def _choose_owner(
    request: DeliveryRequest, survey: ProgramSurvey, found: ProgramConfiguration | None, key: Path
) -> UnixAccount:
    installation = found.installation if found else survey.service
    if not request.owner:
        if installation and installation.account.uid:
            return installation.account
        if (file := safe_files.read(key)) and file.uid:
            return accounts.find(file.uid) or accounts.own()
    return accounts.find(installations.usual_owner(request)) or accounts.own()


def _other_program(place: Placement, survey: ProgramSurvey) -> str:
    for other in survey.others:
        copied = place.directory / f"{other.installation.kind}.yml"
        if not other.found and copied.exists() and not (place.directory / file_set.MARKER).exists():
            # Overwrite nothing. The other program's configuration cannot be read, and its scope and
            # DCS may come from the file that was copied here.
            raise Refusal(other.problem)
        ours = (*place.paths, copied)
        theirs = [*other.found.access.paths, *map(str, other.found.texts)] if other.found else []
        if other.found:
            theirs += [path for path in place.paths if _has_other_use(other.found, Path(path))]
        if any(safe_files.is_same(one, path) for one in ours for path in theirs if path):
            return other.installation.title
    return ""


def _other_tool(place: Placement, found: ProgramConfiguration | None) -> str:
    """Return "another tool" if the certificate file in `place` is not ours; else empty.

    The file is another tool's if it names a host, which a delivered client certificate never does,
    or if Patroni uses it outside `etcd3`.
    """
    cert = Path(place.paths.cert)
    if file_set.is_linked(cert) or (place.directory / VARIABLES).exists():
        return ""
    parsed = certificates.first(safe_files.read_text(cert))
    is_theirs = parsed and (parsed.names or (found and _has_other_use(found, cert)))
    return "another tool" if is_theirs else ""


def _other_client(
    request: DeliveryRequest, place: Placement, siblings: Collection[str], *, is_used: bool
) -> str:
    directory = place.directory
    mark = json_object(safe_files.read_text(directory / file_set.MARKER))
    if mark and not _is_marked(request, directory):
        is_same = is_used or (mark.get("cluster"), mark.get("keys")) == (
            request.cluster,
            request.keys,
        )
        if not is_same or mark.get("kind") != request.kind or mark.get("client") in siblings:
            return f"the {mark.get('kind')} client {mark.get('client')}"
    copied = access.from_variables(safe_files.read_text(directory / VARIABLES))
    if not mark and copied.user in siblings:
        return f"the client {copied.user}"
    if not mark and request.kind != PATRONI and _is_used_by_patroni(request, place):
        return "Patroni"
    if is_used:
        return ""
    if not mark and not has_scope(request, safe_files.read_text(directory / "patroni.yml")):
        return "a Patroni with another scope"
    is_ours = identity.is_this_cluster(request, place.owner, copied._replace(paths=place.paths))
    return "a client of another etcd" if is_ours is False else ""


def _is_used_by_patroni(request: DeliveryRequest, place: Placement) -> bool:
    """Return whether Patroni has its files in `place`.

    That is common for a vip-manager, which is often set up to read Patroni's certificates.
    """
    if (place.directory / "patroni.yml").exists():
        return True
    if any(map(os.path.exists, place.paths)):
        for patroni in installations.find(replace(request, kind=PATRONI, unit="", owner="")):
            with contextlib.suppress(Refusal):
                theirs = configuration.read(patroni._replace(account=accounts.own())).access.paths
                if any(safe_files.is_same(one, path) for one in place.paths for path in theirs):
                    return True
    return False


def has_scope(request: DeliveryRequest, text: str) -> bool:
    """Return whether the etcd key prefix in a `patroni.yml` overlaps the client's prefix.

    They overlap if either begins with the other. The result is also true if the text has no
    `namespace` or is invalid, because nothing then shows another scope.
    """
    with contextlib.suppress(Refusal):
        values = yaml_load.load(text, "")
        keys = configuration.prefix({"scope": "/", **values}) if "namespace" in values else ""
        return keys.startswith(request.keys) or request.keys.startswith(keys)
    return True
