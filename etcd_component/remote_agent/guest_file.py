"""Packs the guest into one script that imports its modules from memory.

The guest is the program that is sent to the machines that run etcd's clients, such as database
servers. It is never installed there.
"""

import re
from functools import cache
from pathlib import Path

from etcd_component.remote_agent import packed_modules, yaml_reader
from etcd_component.shared.machine.python import INSTALL_PYTHON

_ROOT = Path(__file__).parents[2]
_IMPORT = re.compile(r"^ *from (etcd_component\S*) import (\([^)]*|.*)", re.MULTILINE)

_MAIN = """\
import sys
if sys.version_info < (3, 9):
    sys.exit("this machine has Python %d.%d, and 3.9 is needed; {install}" % sys.version_info[:2])
import binascii, zlib
exec(zlib.decompress(binascii.a2b_base64("{modules}")), {{}})
from etcd_component.guest.main import main
main()
"""


@cache
def guest() -> bytes:
    """Return the script. It reads its requests from the rest of the standard input."""
    sources = yaml_reader.sources()
    _add("etcd_component.guest.main", sources)
    return _MAIN.format(install=INSTALL_PYTHON, modules=packed_modules.pack(sources)).encode()


def _add(module: str, sources: dict[str, str]) -> None:
    """Add a module with all that it imports from this package. Other names are ignored."""
    file = _ROOT / f"{module.replace('.', '/')}.py"
    if module in sources or not file.is_file():
        return
    sources[module] = file.read_text(encoding="utf-8")
    for origin, names in _IMPORT.findall(sources[module]):
        for name in (origin, *(f"{origin}.{each}" for each in re.findall(r"\w+", names))):
            _add(name, sources)
