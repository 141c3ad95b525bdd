"""The commands of etcd-monitor, on a machine that also has a member."""

import pytest

from etcd_component.agent.monitor import client, data_disk, package
from etcd_component.agent.monitor.commands import MONITOR
from etcd_component.agent.system.process import Done
from etcd_component.shared.machine.monitor_paths import ALERTS, STORE
from etcd_component.shared.protocol.sections import join_sections
from tests.unit.agent.fake_system import OUR_UNIT, THEIR_UNIT
from tests.unit.sweep.effects import Fault
from tests.unit.sweep.harness import Permitted

ETC, PACKAGES_UNIT = "etc/etcd-monitor", "victoria-metrics.service"
EMPTY = Permitted(
    f"{ETC}/pki/old|disk/metrics",
    "an empty directory that cannot be removed stays, as a mount point does",
    (Fault.FAILURE,),
    at="^rmdir",
)
USER = Permitted(
    "user etcd-monitor", "the removal warns of it, and goes on", (Fault.FAILURE,), at="^userdel"
)


class Monitor:
    """Its data directory is behind a link."""

    def __init__(self, node):
        self._node, self.data = node, node.root / "link/metrics"
        self.place = f"--listen 10.0.0.1 --data {self.data}"

    def command(self, line, files=()):
        stdin = join_sections({**dict(files), "end": ""})
        return self._node.command(f"{line} --owner ours", stdin, MONITOR)

    def claim(self):
        return self.command(f"claim {self.place}")

    def configure(self, rules="first", flags=""):
        files = {STORE: OUR_UNIT + flags, ALERTS: OUR_UNIT, f"rules/{rules}.yml": "groups: []\n"}
        files["url"] = "http://127.0.0.1:8428\n"
        return self.command(f"files --kind config --data {self.data}", files)


@pytest.fixture
def monitor(node, monkeypatch):
    def get(url):
        if (STORE if ":8428" in url else ALERTS) not in node.systemd.running:
            raise client.NoAnswer(url)
        return ""

    def read_rules():
        return {"rules": sorted(path.stem for path in (node.root / ETC).glob("rules/*.yml"))}

    monkeypatch.setattr(client, "get", get)
    node.systemd.on_start[ALERTS] = node.systemd.on_reload[ALERTS] = read_rules
    node.system.answer("apt-cache", "  Candidate: 1.112.0-1\n")
    node.queries |= {"-dryRun", "-promscrape.config.dryRun"}
    node.foreign |= {key for key in node.state() if key.startswith(("data/", "etcd.service "))}
    node.add_foreign("disk/notes")
    (node.root / "link").symlink_to("disk")
    return Monitor(node)


@pytest.fixture
def claimed(node, monitor):
    monitor.claim().run()
    node.add_foreign(f"{ETC}/rules/theirs.yml")
    return monitor


@pytest.fixture
def serving(claimed):
    claimed.configure().run()
    claimed.command("serve").run()
    return claimed


@pytest.mark.sweeps("etcd-monitor preflight")
def test_a_machine_is_checked(node, monitor, changes_nothing):
    changes_nothing(node, monitor.command(f"preflight {monitor.place}"))


@pytest.mark.slow
@pytest.mark.sweeps("etcd-monitor claim")
def test_a_machine_is_claimed(node, monitor, sweep):
    assert sweep(node, monitor.claim())[f"{ETC}/owner"].content == b"ours\n"


@pytest.mark.slow
@pytest.mark.sweeps("etcd-monitor claim")
def test_a_running_monitor_learns_which_disk_it_needs(node, serving, sweep):
    data_disk.drop_in().unlink()
    node.reboot()
    assert str(data_disk.drop_in().relative_to(node.root)) in sweep(node, serving.claim())


@pytest.mark.sweeps("etcd-monitor software")
def test_the_package_is_installed_without_its_service(node, claimed, sweep):
    def apt_get(*argv, **_):
        if "install" in argv and not package.PROGRAMS[0].exists():
            for program in package.PROGRAMS:
                node.system.install(program)
            node.system.answer("dpkg-query", "installed 1.112.0-1\n")
            # A script may call systemctl by its path, past the wrappers.
            node.system.write(node.root / "lib/systemd/system" / PACKAGES_UNIT, THEIR_UNIT)
            node.systemd.enabled.add(PACKAGES_UNIT)
        return Done(0, "", "")

    node.programs["apt-get"] = apt_get
    node.system.missing |= {"deb-systemd-invoke", "invoke-rc.d", "deb-systemd-helper", "service"}
    end = sweep(node, claimed.command("software"))
    assert ("usr/bin/vmalert" in end, f"{PACKAGES_UNIT} enabled" in end) == (True, False)


@pytest.mark.slow
@pytest.mark.sweeps("etcd-monitor files")
def test_the_configuration_is_installed(node, claimed, sweep):
    assert {"disk/metrics", "user etcd-monitor"} <= {*sweep(node, claimed.configure())}


@pytest.mark.slow
@pytest.mark.sweeps("etcd-monitor files")
def test_the_key_of_one_cluster_replaces_that_of_another(node, claimed, sweep):
    claimed.command("files --kind secrets", {"pki/old/client.key": "key\n"}).run()
    command = claimed.command("files --kind secrets", {"pki/new/client.key": "key\n"})
    end = sweep(node, command, EMPTY)
    assert (f"{ETC}/pki/new/client.key" in end, f"{ETC}/pki/old" in end) == (True, False)


@pytest.mark.slow
@pytest.mark.sweeps("etcd-monitor serve")
def test_the_servers_start(node, claimed, sweep):
    claimed.configure().run()
    assert sweep(node, claimed.command("serve"))[f"{ALERTS} runs with rules"] == ["first", "theirs"]


@pytest.mark.sweeps("etcd-monitor serve")
def test_one_server_restarts_and_the_other_reloads(node, serving, sweep):
    serving.configure("second", "-retentionPeriod=2\n").run()
    end = sweep(node, serving.command("serve"))
    assert end[f"{ALERTS} runs with rules"] == ["second", "theirs"]
    assert "-retentionPeriod=2" in end[f"{STORE} runs with unit"]


@pytest.mark.sweeps("etcd-monitor targets")
def test_the_targets_are_listed(node, serving, changes_nothing):
    changes_nothing(node, serving.command("targets"))


@pytest.mark.sweeps("etcd-monitor uninstall")
@pytest.mark.parametrize("flag", ["--remove-data", pytest.param("", marks=pytest.mark.slow)])
def test_the_monitor_is_removed(node, serving, sweep, flag):
    node.system.write(serving.data / "data/samples", "samples")
    end = sweep(node, serving.command(f"uninstall {flag}"), *((EMPTY, USER) if flag else ()))
    assert not {"usr/local/sbin/etcd-monitor", f"{STORE} runs with unit"} & {*end}
    assert ("disk/metrics" in end) == ("user etcd-monitor" in end) == (not flag)
