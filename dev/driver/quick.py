"""Modules and programs that save work which each of hundreds of runs would repeat.

The language host of an engine in an older cache runs pip to list the installed packages. That takes
half a second of processor time per run.
"""

from __future__ import annotations

import atexit
import shlex
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from dev.driver import fork_client, forks, patience
from dev.lab import precompiled

_LIST_ARGV = ["list", "-v", "--format", "json"]

_PIP = f"""\
import pathlib, runpy, sys
if sys.argv[1:] == {_LIST_ARGV}:
    print(pathlib.Path(__file__).with_name("list.json").read_text())
else:
    sys.path.remove(str(pathlib.Path(__file__).parents[1]))
    del sys.modules["pip"]
    runpy.run_module("pip", run_name="__main__", alter_sys=True)
"""

_SITE = """\
import atexit, gc, os, sys
# As in `run_as_main`, but before the SDK is imported, and also at the end.
gc.set_threshold(200_000)
atexit.register(gc.freeze)
if sys.version == {version!r} and sys.orig_argv[1:3] != ["-m", "pip"]:
    import dataclasses, precompiled_dataclasses
    dataclasses.exec = precompiled_dataclasses.exec
if {patient!r} in os.environ:
    import patience
    patience.apply()
"""

_PYTHON = """\
#!/bin/sh
case "$1 $2" in
"-m pip") [ "$3" != list ] || exec cat {packages} ;;
"-I -c" | "-m etcd_component" | *pulumi-language-python-exec*)
  exec {python} -IS {client} {address} "$@" ;;
esac
exec {python} "$@"
"""

REAL_EXPORT = {"ETCD_TEST_REAL_EXPORT": "1"}
"""For stacks whose program must get their state from `pulumi stack export` itself."""

# Without secrets an export is the checkpoint, and nearly all of its time is Pulumi's start.
_PULUMI = """\
#!/bin/sh
state=${{PULUMI_BACKEND_URL#file://}}/.pulumi/stacks/etcd/${{4##*/}}.json
[ "$1 $2 $3$ETCD_TEST_REAL_EXPORT" = "stack export --stack" ] && [ -f "$state" ] ||
  exec {pulumi} "$@"
exec {python} -IS -c 'import json, sys
state = json.load(open(sys.argv[1], "rb"))
print(json.dumps({{"deployment": state.pop("checkpoint").get("latest"), **state}}))' "$state"
"""


def fork_server(directory: Path, program: Path, environment: dict[str, str]) -> dict[str, str]:
    """Start a fork server for this program; the variables with which a run uses it.

    `directory` is that of `python_path`. An official Pulumi runs as it does for its users.
    """
    if "PULUMI_IGNORE_AMBIENT_PLUGINS" not in environment:
        return {}
    python, pulumi = directory / "python", directory / "bin" / "pulumi"
    address = str(Path(tempfile.mkdtemp(), "forks"))
    paths = {
        "python": sys.executable,
        "pulumi": shutil.which("pulumi", path=environment["PATH"]),
        "packages": directory / "pip" / "list.json",
        "client": fork_client.__file__,
        "address": address,
    }
    words = {name: shlex.quote(str(path)) for name, path in paths.items()}
    pulumi.parent.mkdir()
    for file, text in ((python, _PYTHON), (pulumi, _PULUMI)):
        file.write_text(text.format(**words))
        file.chmod(0o755)
    home = directory / "pulumi-home"
    subprocess.run([Path(__file__).parents[2] / "dev/plugins/install", home, python], check=True)
    # Pulumi has no switch for its debug log, a sixth of its work, but needs this directory.
    (home / "logs").touch()
    server = subprocess.Popen(
        [sys.executable, "-u", shutil.copy(forks.__file__, directory), address],
        cwd=program,
        env=environment,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        start_new_session=True,
    )
    assert server.stdout is not None
    server.stdout.read()
    assert Path(address).exists(), "the fork server did not start"
    atexit.register(server.communicate)
    path = f"{pulumi.parent}:{environment['PATH']}"
    return {"PULUMI_PYTHON_CMD": str(python), "PULUMI_HOME": str(home), "PATH": path}


def python_path(directory: Path) -> Path:
    """Write `pip`, and a `sitecustomize` that lets Python start and end faster; return the path."""
    pip(directory)
    command = [sys.executable, "-P", precompiled.__file__, str(Path(__file__).parents[2])]
    with (directory / "precompiled_dataclasses.py").open("w") as module:
        subprocess.run([*command, "etcd_component"], stdout=module, check=True)
    shutil.copy(patience.__file__, directory)
    site = _SITE.format(version=sys.version, patient=patience.VARIABLE)
    (directory / "sitecustomize.py").write_text(site)
    return directory


def pip(directory: Path) -> Path:
    """Write a package `pip` that returns the cached list; return the directory for PYTHONPATH."""
    package = directory / "pip"
    package.mkdir(parents=True)
    command = [sys.executable, "-m", "pip", *_LIST_ARGV]
    packages = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    (package / "list.json").write_text(packages)
    (package / "__init__.py").touch()
    (package / "__main__.py").write_text(_PIP)
    return directory
