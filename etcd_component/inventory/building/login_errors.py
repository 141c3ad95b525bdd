"""Reports SSH login errors once for each cause, however many nodes have that cause."""

from collections.abc import Iterable

from etcd_component.advice.text import join
from etcd_component.inventory.building.builder import InstanceBuilder
from etcd_component.model.errors import Diagnostics
from etcd_component.ssh.diagnosis.equal_failures import MachineFailure, merge_failures
from etcd_component.text.words import join_words


def report(
    findings: Iterable[tuple[InstanceBuilder, Iterable[tuple[str, str]]]], diagnostics: Diagnostics
) -> None:
    """Report each distinct problem once, at the first node that has it, naming the others."""
    failures, errors = [], {}
    for builder, pairs in findings:
        address = builder.instance.node.address
        host = (builder.login_options or {}).get("host", address)
        for problem, fix in pairs:
            words: str = join("; ", [problem, fix])
            failures.append(MachineFailure(address, host, words))
            errors[address, words] = builder.location, problem, fix
    for shared in merge_failures(failures):
        first, *others = shared.names
        location, problem, fix = errors[first, shared.words]
        if others:
            fix += f" (likewise for {join_words(others)})"
        diagnostics.error(location, problem, fix)
