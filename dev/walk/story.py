"""A walk as a person repeats it: edits of the inventory, and what happens to machines."""

from __future__ import annotations

import difflib
from collections.abc import Iterator, Mapping
from dataclasses import replace

import yaml

from dev.walk import incidents
from dev.walk.model import Cluster
from dev.walk.operations.base import Plan
from dev.walk.postgres import acts
from dev.walk.steps import Step, Walk

_ADOPTION = (
    "pulumi up with etcd_adopt, the CAs and the users' passwords; then with etcd_ca_signing: 1,"
    " if the CA has no key; then without all that"
)


def story(walk: Walk, addresses: Mapping[int, str]) -> str:
    """The first inventory, then each step as a diff; steps without a meaning are left out."""
    cluster = walk.cluster
    lines = ["The first inventory:", "", *_text(cluster, addresses)]
    if walk.release:
        lines += ["", f"pulumi up with release {walk.release}, then with the working tree"]
    if walk.adopted:
        lines += ["", "Pigsty creates the cluster.", _ADOPTION]
    if walk.patroni:
        lines += ["", "Start Patroni in synchronous mode. Follow each preview's advice for it."]
    for number, step in enumerate(walk.steps, start=1):
        plan = step.plan(cluster)
        if plan is None:
            continue
        lines += ["", f"{number}. {step.operation}", ""]
        lines += [f"on the database servers: {kind}" for kind in step.acts]
        lines += _losses(plan, addresses)
        lines += _difference(cluster, plan.after, addresses)
        if incident := plan.incident:
            lines.append(str(incidents.KINDS[incident.kind].__doc__))
            lines += [f"  {name}: {value}" for name, value in incident.arguments.items()]
        lines += _update(step, addresses)
        if plan.refused:
            lines.append(f"This must be refused ({plan.refused}). Undo the edit.")
        elif plan.loses_state:
            cluster = plan.after
        else:
            cluster = replace(plan.after, before=replace(cluster, before=None))
        if plan.destroys:
            lines.append("pulumi destroy")
            if not plan.refused:
                cluster = replace(cluster, before=None)
                if plan.revives:
                    cluster = cluster.restoring("<the final snapshot>")
                    lines += _difference(plan.after, cluster, addresses)
                lines.append("pulumi up")
    return "".join(f"{line}\n" for line in lines)


def _losses(plan: Plan, addresses: Mapping[int, str]) -> Iterator[str]:
    if plan.older_state:
        yield "the stack's state from before the last step is restored"
    if plan.loses_state:
        yield f"the state is lost; in a new stack: {_ADOPTION}"
    for damage in plan.damage:
        yield f"{addresses[damage.node]}: {damage.kind}"


def _text(cluster: Cluster, addresses: Mapping[int, str]) -> list[str]:
    shown = yaml.safe_dump(cluster.config(addresses), sort_keys=False, width=200)
    return shown.splitlines()


def _difference(before: Cluster, after: Cluster, addresses: Mapping[int, str]) -> Iterator[str]:
    lines = difflib.unified_diff(
        _text(before, addresses), _text(after, addresses), n=1, lineterm=""
    )
    return (line for line in lines if not line.startswith(("---", "+++", "@@")))


def _update(step: Step, addresses: Mapping[int, str]) -> Iterator[str]:
    yield "pulumi up"
    if fault := step.fault:
        where = "the leader" if fault.node is None else addresses[fault.node]
        if fault.kind in acts.DURING:
            where = "PostgreSQL"
        yield f"  after {fault.after} s: {fault.kind} ({where}), for {fault.lasting} s at most"
        yield (
            "pulumi up, if that one failed, with the edits that it and `etcd-cluster status` advise"
        )
