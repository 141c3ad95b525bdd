"""Measure how the cost of loading an inventory grows, and how fast one past a limit is refused.

Nothing connects to the hosts. Tests count the work for the same shapes.
"""

import multiprocessing
import resource
import tempfile
import time
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path

from dev.bench.table import spread, table
from etcd_component import inventory
from etcd_component.inventory.reading import limits
from etcd_component.model.errors import InvalidInventory
from etcd_component.text import yaml_nodes

Files = Mapping[str, str]
"""Texts by path; the inventory is `FILE`."""

FILE = "inventory.yml"
SIZE = 500
FACTOR = 4
_ONE = "etcd: {hosts: {node.test: {etcd_seq: 1}}}\n"


def _lines(size: int, line: str) -> str:
    """The line for each number from 1; `#` is the number, and `+` the next one."""
    numbers = range(1, size + 1)
    return "".join(line.replace("#", str(n)).replace("+", str(n + 1)) + "\n" for n in numbers)


def _clusters(size: int, more: str = "") -> str:
    return _lines(
        size, f"c#: {{hosts: {{n#: {{etcd_seq: 1}}}}, vars: {{etcd_cluster: c#x{more}}}}}"
    )


SHAPES: Mapping[str, Callable[[int], Files]] = {
    "clusters": lambda size: {FILE: _clusters(size)},
    "clusters with backups": lambda size: {FILE: _clusters(size, ", etcd_backup: true")},
    "members of one cluster": lambda size: {
        FILE: "etcd:\n  hosts:\n" + _lines(size, "    n#: {etcd_seq: #}")
    },
    "members with one number": lambda size: {
        FILE: "etcd:\n  hosts:\n" + _lines(size, "    n#: {etcd_seq: 1}")
    },
    "nested groups": lambda size: {
        FILE: _ONE
        + _lines(size, "a#: {children: {a+: , b+: , etcd: }, vars: {etcd_port: #}}")
        + _lines(size, "b#: {children: {a+: , b+: }}")
    },
    "cycles of groups": lambda size: {FILE: _ONE + _lines(size, "a#: {children: {a+: , a1: }}")},
    "groups of one host": lambda size: {
        FILE: _ONE + _lines(size, "g#: {hosts: {node.test: {ansible_port: 22}}}")
    },
    "variables of other programs": lambda size: {
        FILE: _clusters(size) + "all:\n  vars:\n" + _lines(size, "    pg_#: 1")
    },
    "aliases": lambda size: {
        FILE: _ONE + "a: &a {vars: {x: [1, 2, 3]}}\n" + _lines(size, "g#: {<<: *a}")
    },
    "hosts in a range": lambda size: {
        FILE: _ONE + f"all: {{hosts: {{'n[1:{size * 10}]': {{ansible_port: 22}}}}}}"
    },
    "files in host_vars": lambda size: {
        FILE: "etcd:\n  hosts:\n" + _lines(size, "    n#:"),
        **{f"host_vars/n{n}.yml": f"etcd_seq: {n}" for n in range(1, size + 1)},
    },
}
"""Inventories that grow in one dimension."""

TOO_LARGE: Mapping[str, Callable[[], Files]] = {
    "bytes": lambda: {FILE: "#" * (limits.MAX_BYTES + 1)},
    "values": lambda: {FILE: _lines(yaml_nodes.MAX_VALUES // 2, "g#:")},
    "aliases": lambda: {FILE: "a1: &a1 [x]\n" + _lines(30, "a+: &a+ [*a#, *a#]")},
    "nesting": lambda: {FILE: "a: " + "[" * 100_000},
    "nesting by aliases": lambda: {FILE: "a1: &a1 [x]\n" + _lines(50, "a+: &a+ [*a#]")},
    "groups": lambda: {FILE: _lines(limits.MAX_GROUPS + 1, "g#:")},
    "hosts": lambda: {FILE: "all: {hosts: {'10.[0:255].[0:255].[0:255]': }}"},
    "instances": lambda: SHAPES["members of one cluster"](limits.MAX_INSTANCES + 1),
    "instances on a machine": lambda: {
        FILE: _clusters(limits.MAX_NEIGHBOURS + 1, "").replace("{n", "{n: {etcd_seq: 1}, n")
    },
}
"""Inventories past one limit each."""


def write(directory: Path, files: Files) -> Path:
    """Write the files; returns the inventory's."""
    for name, text in files.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(text, encoding="utf-8")
    return directory / FILE


def load(file: Path) -> inventory.Configuration:
    """Load an inventory without looking up logins. Raises InvalidInventory."""
    return inventory.load({"inventoryFile": str(file)}.get, {}, offline=True)


def _cost(file: Path) -> tuple[float, int]:
    start = time.process_time()
    try:
        load(file)
    except InvalidInventory as invalid:
        str(invalid)
    return time.process_time() - start, resource.getrusage(resource.RUSAGE_SELF).ru_maxrss // 1024


def _measured(files: Files) -> tuple[float, int]:
    """The processor's seconds and the peak MiB of a load in a process of its own."""
    with (
        tempfile.TemporaryDirectory() as directory,
        multiprocessing.get_context("fork").Pool(1) as pool,
    ):
        return pool.apply(_cost, [write(Path(directory), files)])


def _growth() -> Iterable[tuple[str, list[str]]]:
    for name, shape in SHAPES.items():
        (small, _), (large, _) = _measured(shape(SIZE)), _measured(shape(SIZE * FACTOR))
        yield name, [spread([small], "s"), spread([large], "s"), f"{large / small:.1f}"]


def measure_inventories() -> str:
    """Both tables, as text."""
    growth = table(["inventory", str(SIZE), str(SIZE * FACTOR), "ratio"], [*_growth()])
    costs = ((name, _measured(files())) for name, files in TOO_LARGE.items())
    rows = [
        (name, [spread([seconds], "s"), spread([peak], "MiB")]) for name, (seconds, peak) in costs
    ]
    return f"{growth}\n\n{table(['past the limit of', 'refusal', 'memory'], rows)}"
