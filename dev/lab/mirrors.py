"""The Debian mirrors and the proxies that this host's apt uses."""

from __future__ import annotations

import re
import tempfile
from pathlib import Path

from dev.lab.errors import LabError
from dev.lab.shell import attempt, run

KEYRING = Path("/usr/share/keyrings/debian-archive-keyring.gpg")
_DEFAULT = "http://deb.debian.org/debian"
# Any field may be empty: a flat source, such as kubectl's, has no release and no component.
_FIELDS = "$(REPO_URI)\t$(RELEASE)\t$(COMPONENT)\t$(ORIGIN)"


def sources(suite: str) -> list[str]:
    """Return the lines of sources.list for a release. Raises LabError.

    The list is empty if the host uses no Debian mirror; mmdebstrap then takes Debian's own.
    """
    return [f"deb {uri} {suite}{suffix} main" for suffix, uri in _by_suffix().items()]


def archive() -> str:
    """Return the host's mirror of Debian, or else Debian's own, for debian.sh. Raises LabError."""
    return _by_suffix().get("", _DEFAULT)


def _by_suffix() -> dict[str, str]:
    """Return the mirrors by the suffix of their suites; none without that of the main archive."""
    listed = run(["apt-get", "indextargets", "--format", _FIELDS, "Created-By: Packages"])
    found: dict[str, str] = {}
    for line in listed.splitlines():
        uri, release, component, origin = line.split("\t", 3)
        # apt knows the origin only after `apt-get update`; before, rely on the usual path.
        is_debian = origin == "Debian" or (origin.startswith("$") and "/debian" in uri)
        if component != "main" or not is_debian:
            continue
        if release.endswith("-security"):
            found.setdefault("-security", uri)
        elif "-" not in release:
            found.setdefault("", uri)
    return found if "" in found else {}


def proxies() -> list[str]:
    """Return the proxy settings, as options of apt."""
    dumped = attempt(["apt-config", "dump"]).stdout
    return [line for line in dumped.splitlines() if re.match(r"Acquire::\w+::Proxy\b", line)]


def require_usable(suite: str) -> None:
    """Fetch and verify the signed index of a release, and no list of packages. Raises LabError."""
    lines = sources(suite) or [f"deb [signed-by={KEYRING}] {_DEFAULT} {suite} main"]
    with tempfile.TemporaryDirectory(prefix="etcd-lab-mirror-") as directory:
        listed, settings = Path(directory, "sources.list"), Path(directory, "apt.conf")
        listed.write_text("\n".join(lines))
        settings.write_text(
            "#clear Acquire::IndexTargets;\n#clear APT::Update;\n"
            f'Dir::Etc::SourceList "{listed}"; Dir::Etc::SourceParts "/dev/null";\n'
            f'Dir::State::Lists "{directory}/lists"; Dir::Cache "{directory}";\n'
            'APT::Sandbox::User ""; Acquire::Retries "1";\n'
        )
        Path(directory, "lists/partial").mkdir(parents=True)
        tried = attempt(["apt-get", "--config-file", str(settings), "--error-on=any", "update"])
    if tried.returncode:
        raise LabError(
            f"The nodes need Debian {suite}, and apt cannot get it:\n{tried.stderr.strip()}\n"
            "Correct the mirror or the proxy in /etc/apt; for a missing key, update the package"
            " debian-archive-keyring."
        )
