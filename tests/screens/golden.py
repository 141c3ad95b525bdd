"""The golden files have the screens of everyday tasks. Capitals stand for what varies."""

import difflib
import re
from itertools import groupby
from pathlib import Path

from etcd_component.cli.engine import phases
from etcd_component.cli.terminal import wrap_line

FOLDER = Path(__file__).parent
QUESTION = "Update the stack prod? [y/N] y\n"

_WIDTH = 118
_HEADINGS = {each.heading for each in (*phases._PHASES.values(), *phases._DELETION_PHASES.values())}
_ON_A_BUSY_MACHINE = (
    r"\[\d+ s\] ",
    r"\d+ unplanned election",
    r"waiting for another etcd-node",  # `backup` has met a run of the timer.
    r"warning: .*(for a synchronous write|a round trip takes)",
    r"warning: etcd-\d: (the probe \w+ has no result|etcd's quota is \d+ MiB, but only)",
)
_LEFT_OUT = re.compile("|".join(_ON_A_BUSY_MACHINE))
_VARYING = {
    r"SHA256:[\w+/]{43}": "SHA256:FINGERPRINT",
    r"\d{8}T\d{6}Z-r\d+-\w{8}": "TIME-REVISION-ID",
    r"(?<=\?T\*-)\w{8}": "ID",
    r"\d{8}-\d{6}": "DATE-TIME",
    r"\d{4}-\d\d-\d\d": "YYYY-MM-DD",
    r"\d\d:\d\d(:\d\d)? UTC": "HH:MM:SS UTC",
    r"\b[\d.]+ (s|min|seconds?|minutes?) (ago|old)": r"N s \2",
    r"\b[\d.]+ (ms|s|[KM]iB|keys)\b": r"N \1",
    r"revision \d+": "revision N",
    r"etcd-\d (took over|had them)": r"etcd-N \1",
    r"(?<=healthy) +\d+ +\d+(?= +N)": "  N  N",
}


def screens():
    """Return the text of each golden file, by the name of its task."""
    return dict(sorted((file.stem, file.read_text()) for file in FOLDER.glob("*.txt")))


def masked(printed, subnet, home):
    """Return a screen that is the same for each run, on the lab with this subnet and directory."""
    text = printed.replace(f"{subnet}.", "10.10.10.").replace(str(home), "~/.ssh")
    text = "\n".join(line for line in text.split("\n") if not _LEFT_OUT.match(line))
    for pattern, mask in _VARYING.items():
        text = re.sub(pattern, mask, text)
    text = re.sub(r"(?m)(^  \S+  .*\n){2,}", _aligned, text)
    lines = re.sub(r"\n{3,}", "\n\n", text).strip().split("\n")
    return "".join(f"{wrap_line(line, _WIDTH)}\n" for line in lines)


def differences(name, expected, screen):
    """Return the lines of a diff. Steps and checks run in parallel, so their order is ignored."""
    sides = ([*_in_fixed_order(each)] for each in (expected, screen))
    return [*difflib.unified_diff(*sides, f"{name}.txt", "now", lineterm="")]


def _aligned(table):
    rows = [re.split("  +", line.strip()) for line in table[0].splitlines()]
    widths = [max(map(len, column)) for column in zip(*rows, strict=False)]
    padded = ([*map(str.ljust, row, widths), *row[len(widths) :]] for row in rows)
    return "".join(f"  {'  '.join(row).rstrip()}\n" for row in padded)


def _in_fixed_order(screen):
    def kind(message):
        return message in _HEADINGS or bool(re.match(r"etcd(: |-\d)|warning: ", message))

    for is_parallel, group in groupby(re.split(r"\n(?! )", screen), kind):
        yield from "\n".join((sorted if is_parallel else list)(group)).split("\n")
