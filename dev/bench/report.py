"""The report of all measurements."""

from collections.abc import Mapping, Sequence

from dev.bench import adoption, defrag, distance, ratios, servers, upgrade
from dev.bench.table import spread, table
from etcd_component.etcd_api import minors
from etcd_component.etcd_api.versions import minor_of

_NUMBERS = {1: "one node", 3: "three nodes", 5: "five nodes"}

_ROWS = (
    ("preview of an empty stack", "preview", "s"),
    ("create, until RBAC is on", "create", "s"),
    ("  the same with plain ssh", "bare", "s"),
    *distance.ROWS,
    ("no change, first after the create", "no change", "s"),
    ("no change, once more", "no change again", "s"),
    *servers.ROWS,
    ("one setting changed", "change", "s"),
    ("  longest gap between writes", "gap_ms", "ms"),
    ("  the same before the change", "quiet_gap_ms", "ms"),
    ("  writes acknowledged", "writes", ""),
    ("  attempts that failed", "failed", ""),
    ("  acknowledged writes lost", "lost", ""),
    (f"minor upgrade, {minors.DEFAULT.name} to {minor_of(upgrade.TO)}", "upgrade", "s"),
    ("  longest gap between writes", "upgrade_gap_ms", "ms"),
    ("  attempts that failed", "upgrade_failed", ""),
    ("three grow to five", "grow", "s"),
    ("  longest gap between writes", "grow_gap_ms", "ms"),
    ("  attempts that failed", "grow_failed", ""),
    ("five shrink to three", "shrink", "s"),
    ("  longest gap between writes", "shrink_gap_ms", "ms"),
    ("  attempts that failed", "shrink_failed", ""),
    ("a dead machine is replaced", "replace", "s"),
    ("  longest gap between writes", "replace_gap_ms", "ms"),
    ("  attempts that failed", "replace_failed", ""),
    *defrag.ROWS,
    ("destroy", "destroy", "s"),
    *adoption.ROWS,
    ("peak memory", "memory", "MiB"),
    *ratios.ROWS,
)

_LEGEND = """\
Medians (minimum-maximum). Each run starts on machines with an empty disk.
A ratio is taken within each run.
preview           pulumi preview
create, no change, one setting changed, minor upgrade, members, adoption
                  pulumi up --yes --skip-preview
defragmentation   etcd-cluster defrag --compact, of what the clients have written
destroy           pulumi destroy --yes --skip-preview
plain ssh         the baseline: one ssh to each machine in parallel, with a script that downloads
                  etcd, writes the same files, starts etcd and enables RBAC, without any checks
away              the round trip of SSH alone; the nodes are close to each other and to the archive
gap               across six clients that write continuously while members are restarted
attempts          writes with an error or a timeout; each was repeated on the next member
peak memory       of pulumi and its child processes, the maximum of the commands"""


def as_text(facts: Mapping[str, str], figures: Mapping[int, Mapping[str, Sequence[float]]]) -> str:
    """Facts, table and legend."""
    heads = ["", *(_NUMBERS[size] for size in figures)]
    rows = [
        (title, [spread(of_size.get(name, []), unit) for of_size in figures.values()])
        for title, name, unit in _ROWS
    ]
    return f"{facts_as_text(facts)}\n\n{table(heads, rows)}\n\n{_LEGEND}"


def facts_as_text(facts: Mapping[str, str]) -> str:
    """A line for each fact about the machine."""
    return "\n".join(f"{name:9} {value}" for name, value in facts.items())
