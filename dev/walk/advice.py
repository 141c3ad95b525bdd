"""Reads advice from the messages of the product, as the person on call does."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass

import yaml

from dev.walk.model import Cluster

UPDATE = r"`(?:pulumi up|etcd-cluster up(?: [^ `]+)?)`"
"""The advice to update, as Pulumi and `etcd-cluster` print it."""
_ADDRESS = r"\d+\.\d+\.\d+\.\d+"


def edited(cluster: Cluster, text: str, addresses: Mapping[int, str]) -> Cluster:
    """The inventory with every edit that the text proposes for its hosts or its restore.

    The edits for a machine that is gone for good are skipped, because only a person knows that.
    """
    text = re.split(r"(?m)^Only if (?:a machine is gone|too few machines)", text)[0]
    seqs = {addresses[host.node]: seq for seq, host in cluster.members.items()}
    for address, line in re.findall(rf"({_ADDRESS}): (\{{ etcd_seq: .*?\}})", text):
        values = {name.removeprefix("etcd_"): value for name, value in yaml.safe_load(line).items()}
        if values.pop("seq") == seqs.get(address):
            cluster = cluster.changing(seqs[address], **values)
    if backup := re.search(r"set `from` to one of these:.*? (\S+) \(this stack", text):
        cluster = cluster.restoring_from(backup[1])
    if number := re.search(r"set number: (\d+)", text):
        cluster = cluster.restoring(cluster.variables["etcd_restore"]["from"], int(number[1]))
    return cluster


def commands(text: str, addresses: Mapping[int, str]) -> dict[int, str]:
    """The command that the findings of `status` propose for each machine of the lab."""
    proposed: dict[int, str] = {}
    for finding in re.split(r"^! ", text, flags=re.MULTILINE)[1:]:
        if match := re.match(r"(.*)run `([^`]+)` there", " ".join(finding.split())):
            named = re.findall(_ADDRESS, match[1])
            proposed |= {node: match[2] for node, address in addresses.items() if address in named}
    return proposed


@dataclass(frozen=True)
class Cure:
    """What to do about a full database."""

    command: tuple[str, ...]
    """The arguments of `etcd-cluster`, which runs last."""
    prefix: str = ""
    """The keys to delete."""
    raises_quota: bool = False


def for_space(text: str, *, raises_quota: bool) -> Cure | None:
    """The first cure in a text; with `raises_quota` a higher quota, if that is offered."""
    # The driver adds the stack's name to a command, so that is left out.
    words = re.sub(r"(`etcd-cluster defrag) \w[^ `]*", r"\1", " ".join(text.split()))
    command = r"`etcd-cluster (defrag[^`]*)`"
    raised = re.search(rf"raise etcd_quota, run {UPDATE} and then {command}", words)
    if raised and raises_quota:
        return Cure(tuple(raised[1].split()), raises_quota=True)
    if match := re.search(rf"largest prefixes[^:]*: (\S+) .*delete keys and run {command}", words):
        return Cure(tuple(match[2].split()), prefix=match[1])
    match = re.search(command, words)
    return Cure(tuple(match[1].split())) if match else None


def paths_to_move(text: str) -> dict[str, str]:
    """What the failed preflight of each instance says to move away, as a pattern of the shell."""
    paths = {}
    # Before the diagnostics, the lines of several machines are mixed.
    for failure in text.rpartition("Diagnostics:")[2].split("preflight failed for ")[1:]:
        if match := re.search(r"- (/\S+) .*Fix: .*move (it|its contents) away", failure):
            paths[failure.partition(";")[0]] = match[1] if match[2] == "it" else f"{match[1]}/*"
    return paths
