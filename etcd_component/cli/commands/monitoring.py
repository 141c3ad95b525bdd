"""The command `monitoring`: writes the monitoring files of a stack into a directory."""

import json
from collections.abc import Sequence
from pathlib import Path

from etcd_component.cli import atomic_write, project, terminal
from etcd_component.cli.commands import outputs
from etcd_component.command_lines.stack_name import StackName
from etcd_component.model.decoding import from_json
from etcd_component.model.errors import ReportedError
from etcd_component.model.monitor import RUNBOOK_URL
from etcd_component.monitoring import bundle
from etcd_component.monitoring.monitored_cluster import MonitoredCluster

_MANIFEST = ".written.json"
"""The file that records which stack wrote which files. Only those files are ever removed."""


def run(stack: str, directory: Path, at: str | None, runbook_url: str | None) -> None:
    """Write the files of a stack, remove those that it no longer has, and print the changes.

    `at` is their directory on the machine that reads them, by default the same. `runbook_url` is
    by default the stack's. Raises ReportedError.
    """
    url = _check_runbook_url(runbook_url) if runbook_url else ""
    values = outputs.read_revealed(stack)
    files = bundle.files(
        [from_json(MonitoredCluster, each) for _, each in sorted(values["monitoring"].items())],
        at or str(directory.absolute()),
        url or values.get("runbook_url", RUNBOOK_URL),
    )
    try:
        previous = _previous_files(directory, stack)
        directory.mkdir(parents=True, exist_ok=True)
        atomic_write.add_gitignore(directory)
        for path in {(directory / file).parent for file in files}:
            path.mkdir(parents=True, exist_ok=True)
        # Add the new files to the manifest before writing them. If this run is interrupted, the
        # next run then still knows them, and can remove them.
        _write_manifest(directory, stack, [*dict.fromkeys([*previous, *files])])
        written = atomic_write.write_files(directory, files, bundle.is_secret)
        removed = [path for path in previous if path not in files and _remove(directory, path)]
        _write_manifest(directory, stack, [*files])
    except OSError as error:
        raise ReportedError(f"cannot write to {directory}: {error.strerror}") from None
    lists = {"wrote": written, "removed": removed}
    results = "; ".join(f"{verb} {', '.join(paths)}" for verb, paths in lists.items() if paths)
    terminal.show(f"{results or 'all files are up to date'} ({directory})")


def _check_runbook_url(url: str) -> str:
    # Import the inventory's readers only for this flag, because they are slow to load.
    from etcd_component.cli.stack import check_flag
    from etcd_component.inventory.stack_config import KEYS

    return str(check_flag("--runbook-url", KEYS["etcd_runbook_url"], url))


def _previous_files(directory: Path, stack: str) -> list[str]:
    file = directory / _MANIFEST
    if not file.exists():
        return []
    manifest = json.loads(file.read_text(encoding="utf-8"))
    own = project.parse_stack_name(stack)
    # A manifest from release 0.6 or earlier names no project, so assume the current project.
    writer = StackName.parse(manifest["stack"], manifest.get("project", own.project))
    if writer != own:
        other = "" if writer.project == own.project else f" of the project {writer.project}"
        raise ReportedError(
            f"{directory} has the files of the stack {manifest['stack']}{other}; choose another"
            f" directory for the stack {stack}, or delete {file} to replace them"
        )
    return list(manifest["files"])


def _write_manifest(directory: Path, stack: str, files: Sequence[str]) -> None:
    manifest = {"stack": stack, "project": project.parse_stack_name(stack).project, "files": files}
    atomic_write.write_files(directory, {_MANIFEST: json.dumps(manifest) + "\n"})


def _remove(directory: Path, path: str) -> bool:
    """Remove a file, and its directory if that becomes empty; return whether it existed."""
    file = directory / path
    if not file.exists():
        return False
    file.unlink()
    if not any(file.parent.iterdir()):
        file.parent.rmdir()
    return True
