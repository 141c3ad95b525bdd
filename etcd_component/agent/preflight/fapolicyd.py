"""Check of fapolicyd, whose default rules let users other than root run only packaged programs."""

from __future__ import annotations

import re
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, Command, Manual, Remedy
from etcd_component.agent.member.installation import software
from etcd_component.agent.system import systemd
from etcd_component.shared.io import files
from etcd_component.shared.machine import paths
from etcd_component.shared.machine.finding import MachineFinding

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_component.agent.preflight.subject import Subject

CONFIGURATION = Path("/etc/fapolicyd")
_RULE = re.compile(r"^(allow|deny)\w*\s+perm=(?:any|execute)\s+(.*?)\s+:\s+(.*?)\s*$", re.MULTILINE)


def programs(subject: Subject) -> Iterator[MachineFinding | Message]:
    """Check that fapolicyd lets users other than root run etcd and the agent.

    The agent runs as such a user when it serves node metrics, and in the command `relay`.
    """
    if not _is_enforcing():
        return
    # Before fapolicyd 1.1, all rules were in fapolicyd.rules. Later versions compile rules.d into
    # compiled.rules.
    rules = _read("fapolicyd.rules") or _read("compiled.rules")
    has_folder = not (CONFIGURATION / "fapolicyd.rules").exists()
    trusted = _read("fapolicyd.trust", "trust.d/*")
    etcd = _unpackaged_etcd(subject.options.method)
    wanted = {
        path: "dir" if path.endswith("/") else "path" for path in (etcd, str(paths.PROGRAM)) if path
    }
    denied = [path for path in wanted if path not in trusted and is_denied(rules, path)]
    if not denied:
        return
    problem = f"fapolicyd lets only root run {' and '.join(denied)}"
    lines = " and ".join(f"`allow perm=any all : {wanted[path]}={path}`" for path in denied)
    place = _rules_file(denied[0]) if has_folder else "fapolicyd.rules, before the first `deny`"
    name = subject.options.name
    fix = Remedy(
        "{add}, and run {restart}",
        add=Manual(Action.OTHER, f"add {lines} to {CONFIGURATION}/{place}", name),
        restart=Command("systemctl restart fapolicyd", name),
    )
    # Fail the preflight for an adopted member, as for a new one. It has run another etcd program so
    # far, which does not prove that ours may run.
    if etcd in denied and (subject.is_adopted or not subject.has_joined):
        yield MachineFinding(f"{problem}, so etcd would not start", fix)
    else:
        failing = "the next start of etcd" if etcd in denied else "node metrics and address changes"
        yield Message(f"{problem}, so {failing} may fail", fix)


def _rules_file(path: str) -> str:
    """Return where to add rules so that they precede the rule that denies `path`.

    fapolicyd applies the first rule that matches.
    """
    own = "35-etcd.rules"
    for file in sorted(CONFIGURATION.glob("rules.d/*.rules")):
        if file.name <= own and is_denied(files.read_text(file), path):
            return f"rules.d/{file.name}, before the first `deny`"
    return f"rules.d/{own}"


def _unpackaged_etcd(method: str) -> str:
    """Return the path of etcd's program or its directory, if no package has installed it.

    Return "" if the program belongs, or may belong, to a package.
    """
    if method in {"archive", "upload"}:
        return f"{paths.VERSIONS}/"
    program = software.system_program("etcd") if method == "preinstalled" else None
    real = str(Path(program).resolve()) if program else ""
    return real if real.startswith("/usr/local/") else ""


def is_denied(rules: str, path: str) -> bool:
    """Return whether a deny-all rule comes before every rule that allows running `path`.

    In doubt, return False: any rule for that location, or for any user but root, counts as allowing
    it.
    """
    for decision, who, what in _RULE.findall(rules):
        if decision == "deny":
            if who == what == "all":
                return True
            continue
        lists = re.findall(r"\b(?:dir|path)=(?:glob:)?(\S+)", what)
        places = [place.partition("*")[0] for each in lists for place in each.split(",")]
        if any(
            place[:1] == "%" or path.startswith(place) or place.startswith(path) for place in places
        ):
            return False
        if what == "all" and not re.search(r"\b(uid=(0|root)|exe=\S+)(\s|$)", who):
            return False
    return False


def _is_enforcing() -> bool:
    settings = _read("fapolicyd.conf")
    if not settings or re.search(r"(?m)^\s*permissive\s*=\s*1", settings):
        return False
    return systemd.show("fapolicyd.service").is_active


def _read(*patterns: str) -> str:
    found = (file for pattern in patterns for file in sorted(CONFIGURATION.glob(pattern)))
    return "\n".join(files.read_text(file) for file in found if file.is_file())
