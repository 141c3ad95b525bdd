"""Rendering of the "Fix:" section that ends a report and lists the steps to take."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import groupby
from urllib.parse import urlsplit

from etcd_component.advice.remedy import Command, Edit, EditKind, Manual, Step
from etcd_component.advice.terms import Terms
from etcd_component.advice.text import Text, capitalise, either
from etcd_component.status.collect.desired import DesiredCluster
from etcd_component.status.output.layout import TextLayout
from etcd_component.status.results import Row
from etcd_component.text.words import join_words

_Instruction = tuple[str, list[str]]
"""A sentence without its final punctuation, and the lines to copy, which are never wrapped."""
_VERBS = {
    EditKind.SET: "set",
    EditKind.RAISE: "raise",
    EditKind.DELETE: "delete",
    EditKind.REVERT: "undo the change of",
}
_MAX_INLINE = 40
"""The length of the longest command that is printed within a sentence, not on its own line."""


def lines(
    steps: Sequence[Step], cluster: DesiredCluster, layout: TextLayout, title: str = "Fix"
) -> Iterator[str]:
    """Yield the steps as one sentence or a numbered list; nothing if there are no steps."""
    instructions = [
        _instruction(list(group), cluster, layout) for _, group in groupby(steps, _group_key)
    ]
    match instructions:
        case []:
            return
        case [(edit, block), (then, [])] if isinstance(steps[0], Edit):
            instructions = [(edit + ", then " + then, block)]
    yield ""
    if len(instructions) == 1:
        ((words, block),) = instructions
        lead, sentence = f"{title}: ", words + (":" if block else ".")
        if len(lead) > layout.width // 2:  # A hanging indent would leave too little room.
            lead, sentence = "", lead + sentence
        yield from layout.wrap(lead, sentence)
        yield from ["", *(f"    {layout.words(line)}" for line in block)] if block else ()
        return
    yield f"{title}:"
    for number, (words, block) in enumerate(instructions, 1):
        sentence = capitalise(words) + (":" if block else ".")
        yield from layout.wrap(f"  {number}. ", sentence)
        yield from (f"       {layout.words(line)}" for line in block)


def host_line(edit: Edit, cluster: DesiredCluster, rows: Sequence[Row] = ()) -> str:
    """Return the inventory line that sets a value on a host, which may be only in `rows`."""
    listed = next((row.host for row in rows if row.name == edit.instance), "")
    seq, address = edit.instance.rpartition("-")[2], _address(edit.instance, cluster) or listed
    host = f'"{address}"' if ":" in address else address
    number = "" if edit.parameter == "etcd_seq" else Terms.INVENTORY.setting("etcd_seq", seq) + ", "
    return either(
        f"{host}: {{ {number}{edit.render(Terms.INVENTORY)} }}",
        Text(
            "{edit} on the node with {etcd_seq:{seq}} ({address})",
            edit=edit,
            seq=seq,
            address=address,
        ),
    )


def _group_key(step: Step) -> object:
    """Return the key by which adjacent steps merge into one instruction.

    Edits that set values merge, and so does the same step on several nodes or servers.
    """
    if isinstance(step, Edit) and not isinstance(step.value, EditKind):
        return Edit
    if isinstance(step, Command) and step.server:
        return step.line
    return replace(step, instance=""), bool(step.instance)


def _instruction(
    steps: Sequence[Step], cluster: DesiredCluster, layout: TextLayout
) -> _Instruction:
    step = steps[0]
    nodes = join_words([_node(each.instance, cluster) for each in steps if each.instance])
    if isinstance(step, Manual):
        is_placed = all(each.instance in step.words for each in steps)
        return step.words if is_placed else f"on {nodes}, " + step.words, []
    if isinstance(step, Command):
        if servers := [each.server for each in steps if isinstance(each, Command) and each.server]:
            noun = "database servers" if servers[1:] else "database server"
            return f"run this as root on the {noun} {join_words(servers)}", [step.line]
        if nodes:
            return f"run this as root on {nodes}", [step.line]
        line = layout.spell(step.line)
        return ("run this", [line]) if len(line) > _MAX_INLINE else (f"run `{line}`", [])
    if isinstance(step.value, EditKind):
        verb, where = _VERBS[step.value], nodes and f" for {nodes}"
        return Text(
            "{verb} {edit}{where} in the {inventory}", verb=verb, edit=step, where=where
        ), []
    edits = [each for each in steps if isinstance(each, Edit)]
    block = [
        host_line(each, cluster) if each.instance else each.render(cluster.terms) for each in edits
    ]
    is_part = isinstance(step.value, dict) and step.parameter != "etcd_restore"
    kept = ", beside its other fields" if is_part else ""
    return Text("set this in the {inventory}{kept}", kept=kept), block


def _node(name: str, cluster: DesiredCluster) -> str:
    address = _address(name, cluster)
    return f"{name} ({address})" if address else name


def _address(name: str, cluster: DesiredCluster) -> str:
    url = next((each.client_url for each in cluster.members if each.name == name), "")
    return urlsplit(url).hostname or ""
