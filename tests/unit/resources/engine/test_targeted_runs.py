"""With `--target`, the engine fails if a resource is registered before a recorded dependency."""

from etcd_component.model import Backup, Monitor
from etcd_component.state.last_update import LastUpdate, parse
from tests.unit.helpers.program.recording import awaited, cluster, node, record
from tests.unit.helpers.state.exported import export


def test_every_resource_waits_for_its_dependencies_of_the_first_update():
    model, monitor = cluster(3, backup=Backup()), Monitor(node("10.10.10.20"))
    first = record(model, monitor=monitor, before=LastUpdate(), waits=False)
    second = record(model, monitor=monitor, before=parse(export(first, revealed=True)))
    early = {
        key[1]: sorted(name for _, name in missing)
        for key in first.resources.keys() & second.resources.keys()
        if (
            missing := (first.resources[key].needs & second.resources.keys()) - awaited(second, key)
        )
    }
    assert early == {}
