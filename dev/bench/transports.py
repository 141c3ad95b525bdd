"""A create of three members with each SSH transport, from nearby and from a distance."""

from collections.abc import Callable, Mapping, Sequence
from contextlib import nullcontext

from dev.bench.distance import MILLISECONDS
from dev.bench.members import SIZE
from dev.bench.site import Site
from dev.bench.table import spread, table
from etcd_component.model.login import Transport

Figures = Mapping[tuple[int, Transport], float]
"""The seconds of one run, by round trip and transport."""

_ROWS = {0: "create", MILLISECONDS: f"create, {MILLISECONDS} ms away"}


def compare(site: Site, runs: int, say: Callable[[str], None]) -> str:
    """Return a table. The transports alternate, and so does the one that begins."""
    for transport in Transport:
        _configure(site, transport, 1)
        site.pulumi("preview")  # warms up the caches
    order, figures = [*Transport], list[Figures]()
    for run in range(1, runs + 1):
        seconds = {}
        for delay, title in _ROWS.items():
            for transport in order:
                say(f"run {run} of {runs}, {title}, {transport}")
                seconds[delay, transport] = _create(site, transport, delay)
        figures.append(seconds)
        order.reverse()
    return as_text(figures)


def _configure(site: Site, transport: Transport, size: int) -> None:
    site.forget()
    site.settings = {"sshTransport": transport.value}
    site.configure(size)


def _create(site: Site, transport: Transport, delay: int) -> float:
    _configure(site, transport, SIZE)
    with site.lab.delayed_ssh(delay) if delay else nullcontext():
        site.fresh(SIZE)
        return site.up().seconds


def as_text(figures: Sequence[Figures]) -> str:
    """Return a column for each transport, and one for their ratio within each run."""
    rows = []
    for delay, title in _ROWS.items():
        times = [spread([run[delay, each] for run in figures], "s") for each in Transport]
        ratios = [run[delay, Transport.OPENSSH] / run[delay, Transport.BUILTIN] for run in figures]
        rows.append((title, [*times, spread(ratios, "x")]))
    return table(["three members", *Transport, "openssh / builtin"], rows)
