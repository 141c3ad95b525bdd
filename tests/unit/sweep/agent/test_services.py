"""The optional services of a node, except backups: their installation, change and removal."""

import os
from dataclasses import replace

import pytest

from etcd_component.agent.adopt import api
from etcd_component.agent.pki import pigsty_paths
from etcd_component.agent.report import metrics
from etcd_component.agent.runtime import markers
from etcd_component.model import Defrag
from etcd_component.render import defrag, exporter
from etcd_component.shared.adoption.adoption_record import FINISHED, NodeAdoption
from etcd_component.shared.protocol.sections import join_sections
from tests.unit.helpers.program.recording import cluster
from tests.unit.sweep.harness import Permitted

OURS = "--owner ours --name etcd-1"
DEFRAG, EXPORTER, ZONE, PIGSTY = (
    f"{word} {OURS}" for word in ("defrag-config", "exporter", "leader-zone", "pigsty-paths")
)
RULE = defrag.settings(Defrag(), "secret")
TEXTFILE, SOCKET = "textfiles/etcd-etcd.prom", "etcd_exporter.socket runs with unit"
EMPTY = Permitted(
    r"etc/etcd/server\.key(\.before-etcd-node)?\.\d+\.\d{8}",
    "the empty directory in which a file was written stays until the next write of that file",
    at="^rmdir",
)


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node defrag-config")
def test_the_timer_of_defragmentations_is_installed(node, sweep):
    assert "etcd_defrag.timer runs with unit" in sweep(node, node.command(DEFRAG, RULE))


@pytest.mark.sweeps("etcd-node defrag-config")
def test_the_timer_of_defragmentations_is_removed(node, sweep):
    before = node.state()
    node.run(DEFRAG, RULE)
    node.system.write(node.paths.defrag_record, "{}")
    assert sweep(node, node.command(f"{DEFRAG} --remove")) == before


@pytest.mark.sweeps("etcd-node leader-zone")
@pytest.mark.parametrize("option", ["--voter etcd-3", "--remove"])
def test_the_preferred_leaders_change(node, sweep, option):
    node.run(f"{ZONE} --voter etcd-2")
    end = sweep(node, node.command(f"{ZONE} {option}"))
    file = end.get(str(node.paths.preferred_leaders.relative_to(node.root)))
    assert file is None if option == "--remove" else file.content == b"ours\netcd-3\n"


@pytest.fixture
def units(node, monkeypatch):
    """Returns the exporter's units for a port. Its service saves metrics that never change."""

    def collect():
        node.run(f"metrics --save --textfile {node.root}/textfiles")
        return {}

    def render(port):
        model = cluster(1)
        own = replace(model.instances[0], exporter_port=port, textfile_dir=f"{node.root}/textfiles")
        return join_sections(exporter.units(model, own))

    monkeypatch.setattr(metrics, "collect", lambda _: "etcd_node_info 1\n")
    node.systemd.on_start["etcd_exporter.service"] = collect
    node.add_foreign("textfiles/postgres.prom", f"{TEXTFILE}.original/notes")
    node.queries |= {"firewall-cmd", "ufw"}
    return render


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node exporter")
@pytest.mark.parametrize(("former", "port"), [(None, 2381), (2381, 2382), (2381, 0)])
def test_the_exporter_gets_its_port(node, units, sweep, former, port):
    if former:
        node.run(EXPORTER, units(former))
    end = sweep(node, node.command(EXPORTER, units(port)))
    assert TEXTFILE in end
    assert f":{port}\n" in end[SOCKET] if port else SOCKET not in end


@pytest.mark.sweeps("etcd-node exporter")
def test_the_exporter_is_removed(node, units, sweep):
    before = node.state()
    node.run(EXPORTER, units(2381))
    assert sweep(node, node.command(f"{EXPORTER} --remove")) == before


@pytest.mark.sweeps("etcd-node metrics")
def test_the_metrics_are_saved(node, units, sweep):
    assert TEXTFILE in sweep(node, node.command(f"metrics --save --textfile {node.root}/textfiles"))


@pytest.mark.sweeps("etcd-node metrics")
def test_the_metrics_are_printed(node, changes_nothing):
    changes_nothing(node, node.command("metrics"))


@pytest.fixture
def certificates(node):
    for name in pigsty_paths.NAMES:
        node.system.write(node.paths.pki / name, f"our {name}")


@pytest.fixture
def originals(node, certificates):
    """The member was adopted from Pigsty, whose key and password are still there."""
    markers.note_adoption(node.paths, NodeAdoption("ab", stage=FINISHED))
    node.system.write(node.root / "etc/etcd/server.key", "Pigsty's")
    node.system.write(api.PIGSTY_PASSWORD, "Pigsty's")
    if not os.getuid():
        os.chown(node.root / "etc/etcd/server.key", 999, 999)


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node pigsty-paths")
def test_pigstys_files_are_provided(node, certificates, sweep):
    assert sweep(node, node.command(PIGSTY))["etc/etcd/ca.crt"].content == b"our ca.crt"


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node pigsty-paths")
def test_pigstys_files_are_replaced(node, originals, sweep):
    end = sweep(node, node.command(f"{PIGSTY} --with-password"), EMPTY)
    assert end["etc/etcd/server.key"].content == b"our server.key"
    assert end["etc/etcd/server.key.before-etcd-node"] == node.state()["etc/etcd/server.key"]


@pytest.mark.sweeps("etcd-node pigsty-paths")
def test_pigstys_files_are_put_back(node, originals, sweep):
    before = node.state()["etc/etcd/server.key"]
    node.run(PIGSTY)
    end = sweep(node, node.command(f"{PIGSTY} --remove"), EMPTY)
    assert (end["etc/etcd/server.key"], end.get("etc/etcd/ca.crt")) == (before, None)
