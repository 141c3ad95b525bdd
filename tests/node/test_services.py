"""Every service of the table on a node, with the commands that Pulumi would run."""

from dev.waiting import eventually
from etcd_component.model import BackupTarget
from etcd_component.shared.machine.node_services import SERVICES
from etcd_component.shared.machine.paths import UNITS, Paths
from etcd_component.status.collect import desired
from tests.node.installation import find_traces
from tests.unit.helpers.agent_calls import facts_in
from tests.unit.helpers.model.services import call_of, with_all_services
from tests.unit.helpers.program.recording import cluster as plain
from tests.unit.helpers.program.recording import recorded
from tests.unit.status.observations import exported, healthy, plain_certificates, with_facts
from tests.unit.status.reports import findings

__all__ = ["plain_certificates"]


BACKUPS = "/srv/other"
FIELDS = (
    *("services", "exporter", "defrag"),
    *("outdated_pigsty_paths", "has_unreadable_backup_settings"),
)
"""The facts about services. The others would differ from the state of the mocks."""
WATCHED = {
    "backup-settings": "/etc/etcd/etcd/backup.json",
    "defrag-timer": "/etc/etcd/etcd/defrag.json",
    "exporter": f"{UNITS}/etcd_exporter.service",
    "pigsty-paths": "/etc/etcd/server.crt",
}
"""A file that each of these findings watches."""
FOREIGN = [
    *(f"{UNITS}/{name}" for each in SERVICES for name in each.unit_names(Paths("etcd"))),
    "/etc/etcd/server.crt",
]


def seen(members):
    return facts_in(members.run(1, "facts", "--brief").stdout)


def drift(model, found):
    """Return the keys of the findings that a repair cures. The timers' users do not exist here."""
    (declared,) = desired.read(exported(model), "test")
    fields = {name: getattr(found, name) for name in FIELDS}
    reported = findings(with_facts(healthy(declared), 1, **fields))
    return sorted(key for key, _, kind in reported if kind == "repair")


def test_every_service_is_installed_compared_and_removed(cluster):
    single = cluster(1)
    single.shell(1, f"mkdir -p {BACKUPS}")
    before = find_traces(single)
    single.prepare(1)  # By the real commands, and not from saved files.
    single.bootstrap(access=True)
    target = BackupTarget("local", "directory", {"directory": BACKUPS})
    model = with_all_services(targets=(target,), address=single.address(1))

    def run_all(script, *, check=True):
        calls = {each: call_of(recorded(model), each, script) for each in SERVICES}
        return {
            each: single.run(1, *arguments, stdin=stdin, check=check)
            for each, (arguments, stdin) in calls.items()
        }

    theirs = "[Unit]\nDescription=Theirs"
    single.shell(1, f"tee {' '.join(FOREIGN)}", stdin=theirs)
    for service, done in run_all("create", check=False).items():
        assert not service.units or "was not created by etcd-node" in done.stderr
    run_all("delete")
    assert seen(single).services == ()
    assert single.shell(1, f"cat {' '.join(FOREIGN)}") == theirs * len(FOREIGN)
    single.shell(1, f"rm {' '.join(FOREIGN)}; systemctl daemon-reload")

    run_all("create")
    found = seen(single)
    assert found.services == tuple(each.name for each in SERVICES)
    assert drift(model, found) == []
    assert drift(plain(1), found) == ["unmanaged-service"] * len(SERVICES)

    single.shell(1, f"echo '#' | tee -a {' '.join(WATCHED.values())}")
    assert drift(model, seen(single)) == [*WATCHED]
    single.shell(1, f"rm {' '.join(WATCHED.values())}")
    # The status has no finding for a node that lacks the settings of its backups.
    assert drift(model, seen(single)) == [key for key in WATCHED if key != "backup-settings"]

    run_all("delete")
    assert seen(single).services == ()
    run_all("create")
    single.uninstall(1, "--remove-data", "--remove-software", "--no-final-snapshot")
    # systemd takes a moment to forget a deleted unit.
    eventually(
        "only backups are left",
        lambda: all(BACKUPS in each for each in find_traces(single) - before),
    )
