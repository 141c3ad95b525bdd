"""Packs the guest into one script that imports its modules from memory.

The guest is the program that is sent to the machines that run etcd's clients, such as database
servers. It is never installed there.
"""

import base64
import json
import re
import zlib
from functools import cache
from pathlib import Path

from etcd_component.remote_agent import yaml_reader
from etcd_component.shared.machine.python import INSTALL_PYTHON

_ROOT = Path(__file__).parents[2]
_IMPORT = re.compile(r"^ *from (etcd_component\S*) import (\([^)]*|.*)", re.MULTILINE)

_MAIN = """\
import sys
if sys.version_info < (3, 9):
    sys.exit("this machine has Python %d.%d, and 3.9 is needed; {install}" % sys.version_info[:2])
import binascii, importlib.machinery, json, zlib
sources = json.loads(zlib.decompress(binascii.a2b_base64("{sources}")))
class Importer:
    def find_spec(self, name, *_):
        if name in sources or any(each.startswith(name + ".") for each in sources):
            return importlib.machinery.ModuleSpec(name, self, is_package=name not in sources)
    def create_module(self, spec):
        pass
    def exec_module(self, module):
        exec(compile(sources.get(module.__name__, ""), module.__name__, "exec"), vars(module))
sys.meta_path.insert(0, Importer())
from etcd_component.guest.main import main
main()
"""


@cache
def guest() -> bytes:
    """Return the script. It reads its requests from the rest of the standard input."""
    sources = yaml_reader.sources()
    _add("etcd_component.guest.main", sources)
    packed = base64.b64encode(zlib.compress(json.dumps(sources).encode())).decode()
    return _MAIN.format(install=INSTALL_PYTHON, sources=packed).encode()


def _add(module: str, sources: dict[str, str]) -> None:
    """Add a module with all that it imports from this package. Other names are ignored."""
    file = _ROOT / f"{module.replace('.', '/')}.py"
    if module in sources or not file.is_file():
        return
    sources[module] = file.read_text(encoding="utf-8")
    for origin, names in _IMPORT.findall(sources[module]):
        for name in (origin, *(f"{origin}.{each}" for each in re.findall(r"\w+", names))):
            _add(name, sources)
