"""Modules that a machine imports from memory, so that nothing is installed there."""

import base64
import zlib
from collections.abc import Mapping

_IMPORTER = """\
import importlib.machinery, sys
class Importer:
    def find_spec(self, name, *_):
        if name in sources or any(each.startswith(name + ".") for each in sources):
            return importlib.machinery.ModuleSpec(name, self, is_package=name not in sources)
    def create_module(self, spec):
        pass
    def exec_module(self, module):
        name = module.__name__
        exec(compile(sources.get(name, ""), name, "exec", dont_inherit=True), vars(module))
sys.meta_path.insert(0, Importer())
"""


def pack(sources: Mapping[str, str]) -> str:
    """Return a program, compressed and in Base64, that makes these modules importable.

    `sources` has the source of each module by its full name. Their packages are empty.
    """
    program = f"sources = {dict(sources)!a}\n{_IMPORTER}"
    return base64.b64encode(zlib.compress(program.encode())).decode()
