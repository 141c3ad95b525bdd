"""The directories `group_vars` and `host_vars` beside an inventory file, read as by Ansible.

For a group or host, the first of NAME, NAME.yml, NAME.yaml and NAME.json is read. If that is a
directory, its files are read in the order of their names, and later ones override earlier ones.

A file that names no variable of this program belongs to other programs. It is not parsed, and
counts against no limit. A file for a host that is no etcd member, or for a group without members,
is skipped too, unless it has an `etcd_*` parameter.
"""

import os
import re
from collections.abc import Collection, Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

from etcd_component.debug_log.errors import ignoring, log_ignored
from etcd_component.inventory.reading import typos, variables, yaml_files
from etcd_component.inventory.reading.limits import MAX_FILES, MAX_FOLDER_BYTES
from etcd_component.inventory.schema import former_variables
from etcd_component.inventory.values import Located
from etcd_component.model.errors import (
    ConfigurationError,
    Diagnostics,
    InvalidInventory,
)
from etcd_component.ssh.workstation import loaded_files
from etcd_component.text.suggestions import extend_fix, hint
from etcd_component.text.yaml_nodes import MAX_DEPTH, SPLIT, Budget, file_error

GROUPS: Final = "group_vars"
HOSTS: Final = "host_vars"
_EXTENSIONS: Final = ("", ".yml", ".yaml", ".json")
_OURS: Final = re.compile(r"etcd|ectd|etdc|ansible_|^ssh[a-z]+:", re.MULTILINE)
_FIRST_LINE: Final = re.compile(r"^( *)([^\s#%-])", re.MULTILINE)
_NAME: Final = re.compile(r"\b(?:etcd|ansible)_\w+")
_KEY: Final = re.compile(r"""((?:etcd|ansible)_\w{1,40})["']?[ \t]{0,80}[:=]""")


class VarsFolders:
    """The files of variables of one inventory."""

    def __init__(
        self,
        directory: Path,
        budget: Budget,
        diagnostics: Diagnostics,
        others: Collection[Path] = (),
    ) -> None:
        """List the files below `directory`. Raises InvalidInventory past a limit.

        `others` are directories whose folders Ansible may read too. Their variables are not used,
        and only cause a warning.
        """
        self._others = others
        self._directory, self._budget, self._diagnostics = directory, budget, diagnostics
        self._variables = variables.VariableReader(diagnostics, is_strict=False)
        self._count = self._bytes = 0
        self._parsed_files: dict[str, dict[str, Located]] = {}
        self._entries: dict[tuple[str, str], list[tuple[str, bool]]] = {}
        """The files under each entry of `group_vars` and `host_vars`, by (folder, entry name).

        Each file is the pair (path, whether Ansible would read it).
        """
        self._unread: dict[tuple[str, str], list[str]] = {}
        """The warnings about skipped files and variables, by folder and by group or host."""
        self._read: set[str] = set()
        self._names: dict[str, set[str]] = {GROUPS: set(), HOSTS: set()}
        """The names of the inventory's groups and hosts that `vars_of` was asked for, by folder."""
        for folder in (GROUPS, HOSTS):
            for entry in self._list_directory(str(directory / folder)):
                self._count = 0
                self._entries[folder, entry.name] = [*self._walk(entry, (), is_read=True)]

    def _list_directory(self, directory: str) -> list[os.DirEntry[str]]:
        """Return the sorted entries of a directory, without hidden files and editors' backups."""
        loaded_files.note(Path(directory))
        listed = []
        try:
            with os.scandir(directory) as entries:
                listed = [each for each in entries if each.name[0] != "." and each.name[-1] != "~"]
        except FileNotFoundError:
            pass
        except NotADirectoryError:
            log_ignored()
            self._diagnostics.warn(f"{directory} is not read: it is not a directory")
        except OSError as error:
            problem = f"it cannot be read ({error.strerror})"
            self._diagnostics.error(directory, problem, "allow reading it")
        return sorted(listed, key=lambda entry: entry.name)

    def _walk(
        self, entry: os.DirEntry[str], above: tuple[tuple[int, int], ...], *, is_read: bool
    ) -> Iterator[tuple[str, bool]]:
        # Limit the number of entries, because links to directories can multiply them without end.
        self._count += 1
        if self._count > MAX_FILES:
            raise self._limit_error(f"{MAX_FILES} files for one group or host")
        try:
            status = entry.stat()
        except OSError as error:
            self._diagnostics.warn(f"{entry.path} is not read: {error.strerror}")
            return
        identity = status.st_dev, status.st_ino
        if entry.is_file():
            yield entry.path, is_read
        elif entry.is_dir() and identity not in above:
            if len(above) == MAX_DEPTH:
                raise self._limit_error(f"{MAX_DEPTH} levels of directories")
            for child in self._list_directory(entry.path):
                allowed = ("",) if os.path.isdir(child.path) else _EXTENSIONS  # noqa: PTH112
                is_allowed = is_read and os.path.splitext(child.name)[1] in allowed  # noqa: PTH122
                yield from self._walk(child, (*above, identity), is_read=is_allowed)

    def _limit_error(self, limit: str) -> InvalidInventory:
        problem = f"{GROUPS} and {HOSTS} exceed the limit of {limit}"
        return file_error(self._directory, problem, SPLIT)

    def files_of(self, folder: str, name: str) -> list[str]:
        """Return the files that Ansible reads for a group or host, in its order."""
        keys = ((folder, name + extension) for extension in _EXTENSIONS)
        files = next((self._entries[key] for key in keys if key in self._entries), ())
        return [path for path, is_read in files if is_read]

    def vars_of(self, folder: str, name: str, *, only_etcd: bool) -> dict[str, Located]:
        """Return the variables of a group or host. Raises InvalidInventory past a limit.

        With `only_etcd`, files that name no parameter of etcd are left for a later call.
        """
        self._names[folder].add(name)
        vars_: dict[str, Located] = {}
        for path in self.files_of(folder, name):
            self._read.add(path)
            unread = self._unread.setdefault((folder, name), [])
            if path not in self._parsed_files:
                if only_etcd and not any(each.startswith("etcd_") for each in _names_in(path)):
                    continue
                self._parsed_files[path] = self._read_file_or_report(Path(path), unread)
            for key, located in self._parsed_files[path].items():
                if key in vars_ and not variables.agree(key, vars_[key].value, located.value):
                    unread.append(
                        f"{vars_[key].location} has no effect: as in Ansible, {located.location}"
                        " overrides it"
                    )
                vars_[key] = located
        return vars_

    def _read_file_or_report(self, path: Path, unread: list[str]) -> dict[str, Located]:
        try:
            return self._read_file(path, unread)
        except InvalidInventory as invalid:
            if self._is_exceeded:
                raise
            self._diagnostics.errors.extend(invalid.errors)
            return {}

    @property
    def _is_exceeded(self) -> bool:
        return self._budget.is_exceeded or self._bytes > MAX_FOLDER_BYTES

    def _read_file(self, path: Path, unread: list[str]) -> dict[str, Located]:
        try:
            content = yaml_files.read_text(path, errors="replace")
        except InvalidInventory as invalid:
            # Only warn: the file may hold secrets that only its owner may read.
            unread.extend(f"{path} is not read: {error.problem}" for error in invalid.errors)
            return {}
        if program := yaml_files.encrypted_with(content):
            unread.append(
                f"{path} is not read: it is encrypted with {program}. An etcd_safeguard in it"
                " protects nothing. Move parameters of etcd and of the login to a plain file, and"
                " secrets to etcd:secrets"
            )
            return {}
        # Look past the NULs of an unsupported encoding, so that `_parse` refuses such a file.
        letters = content.replace("\0", "")
        if not _may_matter(letters):
            return {}
        self._bytes += len(content)
        if self._bytes > MAX_FOLDER_BYTES:
            raise self._limit_error(f"{MAX_FOLDER_BYTES // 1024**2} MiB")
        try:
            body = self._parse(path, content)
        except InvalidInventory as invalid:
            names = _NAME.findall(letters)
            if self._budget.is_exceeded or not variables.NAMES.isdisjoint(names):
                raise
            # The invalid file names no parameter or login variable, so it is for other programs.
            unread.append(f"{invalid.errors[0]}. The file is not read")
            return {}
        return self._variables.read(f"{path}: ", body)

    def _parse(self, path: Path, content: str) -> dict[str, Any]:
        if "\ufffd" in content or "\0" in content:
            yaml_files.read_text(path)
        example = "one `name: value` a line"
        return yaml_files.parse_mapping(path, content, example, self._budget, variables.is_foreign)

    def warn_of_unread(self, used: set[tuple[str, str]]) -> None:
        """Warn of what `vars_of` has skipped for these folders and names."""
        for key in used & self._unread.keys():
            for message in self._unread[key]:
                self._diagnostics.warn(message)

    def report(self, used: set[tuple[str, str]]) -> None:
        """Warn of the files and variables that were not read.

        `used` has the folder and name of each group or host that applies to an instance.
        """
        self.warn_of_unread(used)
        # Skip the project's directory, because `warn_of_others` has already warned of its folders.
        for directory in sorted({*self._others} - {Path.cwd()}):
            with ignoring(InvalidInventory):
                self._report_other(directory, used)
        similar = {(folder, name.lower()) for folder, name in used}
        for (folder, name), files in self._entries.items():
            is_similar = any((folder, stem) in similar for stem in _stems(name.lower()))
            for path in (path for path, _ in files if path not in self._read):
                names = [each for each in _names_in(path) if is_similar or "etcd_" in each]
                if names:
                    self._diagnostics.warn(
                        f"{path} is not read, so it does not set {', '.join(names)}:"
                        f" {self._why_unread(folder, name)}"
                    )

    def _why_unread(self, folder: str, entry: str) -> str:
        kind, known = folder.removesuffix("_vars"), self._names[folder]
        if known.isdisjoint(_stems(entry)):
            name = Path(entry).stem if Path(entry).suffix in _EXTENSIONS else entry
            fix = hint(name, known, f"rename {entry} after the {kind} that it is for")
            return f"the inventory has no {kind} {name}; {fix}"
        return (
            f"for each {kind} of the inventory, Ansible reads the first of NAME, NAME.yml,"
            " NAME.yaml and NAME.json, and in a directory the files with these extensions"
        )

    def _report_other(self, directory: Path, used: set[tuple[str, str]]) -> None:
        other = VarsFolders(directory, Budget(), Diagnostics())
        for folder in (GROUPS, HOSTS):
            paths = (path for key in used if key[0] == folder for path in other.files_of(*key))
            if unread := {*map(os.path.realpath, paths)}:
                unread -= {*map(os.path.realpath, self._read)}
            if names := sorted({name for path in unread for name in _names_in(path)}):
                self._diagnostics.warn(
                    f"{directory / folder} is not read, so it does not set {', '.join(names)}:"
                    f" {folder} applies only beside the file of etcd:inventoryFile. Move or link"
                    f" its files into {self._directory / folder}, where Ansible reads them too"
                )


def _stems(name: str) -> list[str]:
    """Return the prefixes of a file's name that end at a dot, and the whole name."""
    parts = name.split(".")
    return [".".join(parts[:end]) for end in range(1, len(parts) + 1)]


def _may_matter(content: str) -> bool:
    """Return whether a file mentions this program's variables, or sets another tool's.

    The variables of other deployment tools that count are those in `former_variables`. A name
    that is one typo away from a parameter counts too.
    """
    if _OURS.search(content.lower()):
        return True
    if not (first := _FIRST_LINE.search(content)):
        return False
    start = r"[{,]\s*" if first[2] == "{" else f"^{first[1]}"
    keys = re.findall(rf"""{start}["']?([\w-]+)["']? *:""", content, re.MULTILINE)
    return not former_variables.NAMES.isdisjoint(keys) or any(map(typos.near, {*keys}))


def _names_in(path: str) -> list[str]:
    try:
        content = yaml_files.read_text(Path(path), errors="replace")
    except InvalidInventory:
        log_ignored()
        return []
    return sorted(variables.NAMES.intersection(_KEY.findall(content)))


def with_opt_out_advice(error: ConfigurationError, file: Path) -> ConfigurationError:
    """Add the advice to turn off `etcd:varsFolders` to an error about those folders.

    `file` is the inventory's file. Any other error is returned unchanged.
    """
    folders = tuple(str(file.parent / folder) for folder in (GROUPS, HOSTS))
    if not (error.location.startswith(folders) or error.location == str(file.parent)):
        return error
    switch = f". If {GROUPS} and {HOSTS} are only for other programs, set etcd:varsFolders to false"
    return replace(error, fix=extend_fix(error.fix, switch))


def warn_of_others(project: Path, file: Path | None, diagnostics: Diagnostics) -> None:
    """Warn of folders in the project's directory, unless they are beside the inventory's file."""
    for folder in (GROUPS, HOSTS):
        found = os.path.realpath(project / folder)
        if os.path.isdir(found) and not (file and os.path.realpath(file.parent / folder) == found):  # noqa: PTH112
            diagnostics.warn(
                f"{project / folder} is not read: {folder} applies only beside the file of"
                " etcd:inventoryFile"
            )
