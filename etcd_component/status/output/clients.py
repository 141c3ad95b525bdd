"""The words of the report on clients."""

from collections.abc import Iterator

from etcd_component.advice.terms import Terms
from etcd_component.model.words import join_words
from etcd_component.status.output.fix_text import wrapped
from etcd_component.status.results import ClientsReport, Finding


def verdict(report: ClientsReport) -> str:
    """Return the first line about clients."""
    return "need attention" if report.needs_attention else "files may be outdated"


def lines(report: ClientsReport, terms: Terms, width: int) -> Iterator[str]:
    """Return the verdict and the findings. Clients with the same problem share its words."""
    yield f"Clients: {verdict(report)}"
    alike: dict[str, list[Finding]] = {}
    for finding in report.findings:
        alike.setdefault(finding.problem, []).append(finding)
    yield from [""] * bool(alike)
    for first, *others in alike.values():
        yield from wrapped("- " if first.note else "! ", first.line, terms, width)
        if others:
            names = join_words(each.member for each in others)
            yield from wrapped("  ", f"Likewise: {names}.", terms, width)
