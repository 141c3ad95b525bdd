"""The shell script at the start of the installed program, which finds a Python at each run.

A fixed interpreter would not do, because an upgrade of the system may remove or break it. The
script is part of the program's file, so systemd units and fapolicyd's rules need only one path.
"""

from __future__ import annotations

import re
import shlex
from typing import TYPE_CHECKING

from etcd_component.agent.system import process
from etcd_component.shared.io import files
from etcd_component.shared.machine import paths
from etcd_component.shared.machine.python import INSTALL_PYTHON, MINORS, TRIAL

if TYPE_CHECKING:
    from pathlib import Path

# The dash in the first line is needed. In every release, `formats` treats an installed
# `etcd-monitor` that begins with a plain `#!/bin/sh` line as the shell script of release 0.1.
_SCRIPT = """\
#!/bin/sh -
run_with() {{
  [ -x "$1" ] && "$1" -ISc '{trial}' 2>/dev/null || return
  python=$1
  shift
  exec "$python" -ISXutf8 "$0" "$@"
}}
run_with {preferred} "$@"
for minor in "" {minors}; do
  for directory in {directories}; do
    run_with "$directory/python3$minor" "$@"
  done
done
echo "${{0##*/}}: this machine has no working Python 3.9 or newer; {install}" >&2
exit 127
"""


def script(preferred: str) -> bytes:
    """Return the script. It tries `preferred` first, because the byte code is for that Python."""
    return _SCRIPT.format(
        trial=TRIAL,
        preferred=shlex.quote(preferred),
        minors=MINORS,
        directories=shlex.join(paths.SEARCH_PATH.split(":")),
        install=INSTALL_PYTHON,
    ).encode()


def find_broken_python(program: Path) -> str:
    """Return the Python that a program of release 0.2 to 0.6 is tied to, if it is broken."""
    named = re.match(rb"#!(/\S+) -ISXutf8\n", files.read_bytes(program))
    python = named[1].decode(errors="replace") if named else ""
    return python if python and process.run(python, "-ISc", TRIAL).status else ""
