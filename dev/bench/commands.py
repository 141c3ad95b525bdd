"""The everyday commands of `etcd-cluster`, each against the command of Pulumi that it needs."""

import itertools
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from statistics import median

from dev.bench.site import SIZE, Site
from dev.bench.table import Columns, Figures, figures_table, spread, table
from dev.bench.turns import in_turns
from dev.clients.gateway import Access, Member
from dev.clients.scopes import put_all

_KEYS, _USERS = 200_000, 50
_KEYS_PER_WRITE = 125
_PASSPHRASE = "the passphrase of the backups"  # noqa: S105 - of a cluster on lab nodes
_EXPORT, _PLAIN_EXPORT = "stack export --show-secrets", "stack export"
"""Pulumi's commands. Only the first derives the stack's key, as any reader of a secret must."""

_COMMANDS: Mapping[str, Sequence[str]] = {
    "outputs": (),
    "etcdctl": (),
    "client": ("pg-main", "../client"),
    "monitoring": ("../monitoring",),
    "backup-key": (),
    "removal": (),
    "backups": (),
    "backup": (),
    "status": (),
    "preview": (),
}
"""Each command's arguments after the stack. Those before `backups` connect to no machine."""

_BARE_UPDATE = "pulumi up --skip-preview"
_UPDATES = ("pulumi preview", "pulumi up", "etcd-cluster up")


def measure_commands(programs: Mapping[str, Site], runs: int) -> str:
    """Return two tables. Each program has a cluster, measured before and after it grows."""
    sites = [*programs.values()]
    sites[0].fresh(SIZE * len(sites))
    turns = {name: partial(_time_all, site) for name, site in programs.items()}
    for number, site in enumerate(sites):
        site.first_node = SIZE * number
        declare(site, users=0)
    small = in_turns(turns, runs)
    for site in sites:
        declare(site, users=_USERS)
        write_keys(site.access())
    large = in_turns(turns, runs)
    sizes = {"small": small, f"{_KEYS} keys, {_USERS} users": large}
    return as_text(
        {
            f"{size}, {name}" if len(sites) > 1 else size: columns[name]
            for size, columns in sizes.items()
            for name in programs
        }
    )


def as_text(columns: Columns) -> str:
    """Return a table of the commands, and one of the previews and updates without a change."""
    rows = [(_BARE_UPDATE, _BARE_UPDATE, "s")]
    for name in _UPDATES:
        rows += [(name, name, "s"), (f"  / {_BARE_UPDATE}", f"{name} / {_BARE_UPDATE}", "x")]
    return f"{_compare_with_export(columns)}\n\n{figures_table('without a change', rows, columns)}"


def _compare_with_export(columns: Columns) -> str:
    """Return each command's seconds, and their ratio to the export of the same run."""

    def cell(name: str, runs: Sequence[Figures]) -> str:
        seconds = spread([run[name] for run in runs], "s")
        if name == _EXPORT:
            return seconds
        return f"{seconds}, {spread([run[name] / run[_EXPORT] for run in runs], 'x')}"

    titles = {name: f"pulumi {name}" for name in (_EXPORT, _PLAIN_EXPORT)}
    rows = [
        (titles.get(name, name), [cell(name, runs) for runs in columns.values()])
        for name in (*titles, *_COMMANDS)
    ]
    return table(["three members", *columns], rows)


def declare(site: Site, users: int) -> None:
    """Apply a stack with encrypted backups, a client, and so many users with a role each."""
    names = [f"app-{number}" for number in range(users)]
    site.configure(
        SIZE,
        etcd_backup={},
        etcd_clients={"pg-main": {"kind": "patroni", "prefix": "/pg/main/"}},
        etcd_roles={name: [{"permission": "readwrite", "prefix": f"/{name}/"}] for name in names},
        etcd_users={name: {"roles": [name]} for name in names},
    )
    site.stack.set_secret("inventory.etcd.vars.etcd_backup.passphrase", _PASSPHRASE, nested=True)
    site.prepare()


def write_keys(access: Access) -> None:
    """Spread the keys over the prefixes of the users."""
    keys = [(f"/app-{number % _USERS}/{number}", "x" * 100, "0") for number in range(_KEYS)]
    batches = [keys[at : at + _KEYS_PER_WRITE] for at in range(0, _KEYS, _KEYS_PER_WRITE)]

    def write(member: Member, first: int) -> None:
        member.log_in()
        for batch in batches[first::SIZE]:
            put_all(member, batch)
        member.close()

    with ThreadPoolExecutor() as pool:
        list(pool.map(write, access.sessions(), itertools.count()))


def _time_all(site: Site) -> Figures:
    figures = {
        name: site.command(name, *arguments).seconds for name, arguments in _COMMANDS.items()
    }
    # All ratios of a run rest on this figure, so take it more than once.
    exports = [site.pulumi(*_EXPORT.split()).seconds for _ in range(3)]
    plain = site.pulumi(*_PLAIN_EXPORT.split()).seconds
    return {_EXPORT: median(exports), _PLAIN_EXPORT: plain, **figures, **_time_updates(site)}


def _time_updates(site: Site) -> Figures:
    """Time the previews and updates without a change.

    Only plain Pulumi records hooks with the steps. So the first update after a switch between it
    and `etcd-cluster` saves the state once for each step, and is not counted.
    """
    with site.restarting(0):
        site.prepare()
        figures = {
            _BARE_UPDATE: site.up().seconds,
            "pulumi preview": site.pulumi("preview").seconds,
            "pulumi up": site.up_with_preview().seconds,
        }
        site.command("up", "--yes", "--skip-preview")
        return {**figures, "etcd-cluster up": site.command("up", "--yes").seconds}
