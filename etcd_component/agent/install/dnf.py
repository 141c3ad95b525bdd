"""Installing etcd's package with dnf, and holding it so that upgrades skip it.

The package's scriptlets are kept from starting or stopping a member. The hold is an exclusion in
dnf.conf, which dnf 4 and 5 obey without any plugin.
"""

from __future__ import annotations

import os
import re
import stat
from fnmatch import fnmatchcase
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.advice.text import Text
from etcd_component.agent.system import packages, process
from etcd_component.agent.system.packages import require
from etcd_component.shared.io import files

if TYPE_CHECKING:
    from collections.abc import Sequence

CONFIGURATION = Path("/etc/dnf/dnf.conf")
_NAME = "etcd"
_OURS = "etc[d]"
"""A pattern that matches only `etcd`. Its spelling distinguishes it from a user's exclusion."""
_COMMENT = "# etcd-node excludes etcd, so that only `pulumi up` changes its version.\n"
_OWN_LINE = f"excludepkgs={_OURS}\n"
_OWN_TEXT = re.compile(
    rf"{re.escape(_OWN_LINE)}(?![ \t]+\S)|{re.escape(_OURS)}[ ,]*|{re.escape(_COMMENT)}"
)
_MAIN = re.compile(r"^(?:\xef\xbb\xbf)?[ \t]*\[main\].*\n((?:(?!\[).*\n)*)", re.MULTILINE)
_EXCLUSION = re.compile(r"^exclude(?:pkgs)?[ \t]*=[ \t]*(.*(?:\n[ \t]+[^\s#;].*)*)", re.MULTILINE)
_QUOTES = "\"'"
_ANY_BYTES = "latin-1"


class Dnf:
    """Manages the package `etcd`."""

    usual_names: Sequence[str] = (_NAME,)

    def present(self) -> list[str]:
        """Return the package if it is installed."""
        return [_NAME] if self.is_complete(_NAME) else []

    def is_complete(self, name: str) -> bool:
        """Return whether rpm has recorded the package, which it does after writing the files."""
        return process.run("rpm", "-q", name).ok

    def offers(self, work: Path) -> list[packages.Offer]:
        """Return the versions that the repositories have. Raises Refusal."""
        # Put a newline into the format, because dnf 5 does not end an entry with one.
        found = _query(work, "--refresh", "--queryformat", "%{version}\n", _NAME)
        return [packages.Offer((_NAME,), each) for each in reversed(found) if each[0].isdigit()]

    def install(self, offer: packages.Offer, work: Path) -> None:
        """Install exactly this version, while the hold stays in place. Raises Refusal."""
        exact = f"{_NAME}-{offer.version}"
        # Install missing dependencies first, in a transaction of their own. They need their
        # scriptlets, which are disabled for etcd.
        if needed := [*filter(_is_missing, _query(work, "--requires", exact))]:
            require(
                packages.install_with_dnf(f"--exclude={_NAME}", *needed),
                f"dnf could not install what {offer} requires",
            )
        # Disable the scriptlets: those of the new and of the former package would restart
        # etcd.service.
        require(
            packages.install_with_dnf(
                _config_without_hold(work), "--setopt=tsflags=noscripts", exact
            ),
            f"dnf could not install {offer}. If you have locked its version, run"
            " `dnf versionlock delete etcd`",
        )

    def is_held(self, name: str) -> bool:
        """Return whether upgrades of the machine skip the package."""
        patterns: list[str] = []
        for items in map(_items, _effective_exclusions(_read())):
            patterns = [*patterns, *items] if items else []  # An empty value clears the list.
        return any(_matches(each, name) for each in patterns)

    def hold(self, _name: str) -> None:
        """Make upgrades of the machine skip the package. Raises Refusal."""
        text = _OWN_TEXT.sub("", _read())
        if lines := _effective_exclusions(text):
            # Add our pattern to the user's line, because a second line with the same key would
            # replace it.
            start, value = lines[-1].start(), lines[-1].start(1)
            value += text[value] in _QUOTES
            _write(f"{text[:start]}{_COMMENT}{text[start:value]}{_OURS} {text[value:]}")
        elif main := _MAIN.search(text):
            _write(f"{text[: main.end()]}{_COMMENT}{_OWN_LINE}{text[main.end() :]}")
        else:
            _write(f"{text}[main]\n{_COMMENT}{_OWN_LINE}")

    def release(self, _name: str) -> None:
        """Take out of dnf.conf what `hold` has put in. Raises Refusal."""
        text, count = _OWN_TEXT.subn("", _read())
        if count:
            _write(text)

    def remove(self, names: Sequence[str]) -> process.Done:
        """Remove the packages, unless others need them: dnf would remove those too."""
        trial = process.run("rpm", "--test", "--erase", *names)
        return packages.run("dnf", "-y", "-q", "remove", *names) if trial.ok else trial


def _query(work: Path, *words: str) -> list[str]:
    done = packages.run("dnf", "-y", "-q", _config_without_hold(work), "repoquery", *words)
    require(
        done,
        Text("dnf cannot read the repositories; fix them, or set {etcd_install} to archive"),
    )
    return [line for line in map(str.strip, done.out.splitlines()) if line]


def _is_missing(requirement: str) -> bool:
    """Return whether another package must be installed for a line such as `glibc >= 2.34`."""
    # Skip the sentences that dnf's plugins print between the lines, and requirements that the
    # package provides itself, such as `config(etcd)`.
    plain = re.fullmatch(r"(\S+)( [<=>]+ \S+)?", requirement)
    if not plain or _NAME in requirement or requirement.startswith("rpmlib("):
        return False
    return not process.run("rpm", "-q", "--whatprovides", plain[1]).ok


def _config_without_hold(work: Path) -> str:
    """Write a copy of dnf.conf that does not exclude etcd, and return dnf's option for it."""
    text = _read()
    for line in reversed(_exclusions(text)):
        others = " ".join(each for each in _items(line) if not _matches(each, _NAME))
        # Delete the whole line if no other package remains in it. An empty value would clear the
        # exclusions of other lines and files.
        text = text[: line.start(1 if others else 0)] + others + text[line.end() :]
    files.atomic_write(work / "dnf.conf", text.encode(_ANY_BYTES), 0o600)
    return f"--config={work}/dnf.conf"


def _exclusions(text: str) -> list[re.Match[str]]:
    sections = _MAIN.finditer(text)
    return [line for main in sections for line in _EXCLUSION.finditer(text, *main.span(1))]


def _effective_exclusions(text: str) -> list[re.Match[str]]:
    """Return the exclusions in the order in which dnf applies them: the last one of each key."""
    return [*{line[0].partition("=")[0].strip(): line for line in _exclusions(text)}.values()]


def _items(line: re.Match[str]) -> list[str]:
    return line[1].strip().strip(_QUOTES).replace(",", " ").split()


def _matches(pattern: str, name: str) -> bool:
    return any(fnmatchcase(each, pattern) for each in (name, f"{name}.{os.uname().machine}"))


def _read() -> str:
    text = files.read_bytes(CONFIGURATION).decode(_ANY_BYTES)
    return text and text.removesuffix("\n") + "\n"


def _write(text: str) -> None:
    file = CONFIGURATION.resolve()
    mode = stat.S_IMODE(file.stat().st_mode) if file.exists() else 0o644
    files.make_directory(file.parent)
    files.atomic_write(file, text.encode(_ANY_BYTES), mode)
