"""One line for the equal findings of several members."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from etcd_component.shared.diagnosis.finding_type import Trait
from etcd_component.ssh import sudoers
from etcd_component.status.results import Finding


def without_repeats(findings: Sequence[Finding]) -> Iterator[Finding]:
    """Merge equal findings if their type asks for that, or if sudo's password is their cause."""
    for finding in findings:
        if not (Trait.PRINTED_ONCE in finding.type.traits or sudoers.is_of_password(finding.line)):
            yield finding
            continue
        members = [
            each.member for each in findings if replace(each, member=finding.member) == finding
        ]
        if finding.member == members[0]:
            yield replace(finding, member=", ".join(members))
