"""What each release from 0.4 on is set up with, and what must hold for it during an upgrade.

`test_releases_from_0_4.py` calls the methods of a site in the order in which `Site` has them.
"""

import json
from contextlib import contextmanager, nullcontext

from dev.clients.patroni import SHORT_TIMES
from dev.clients.patroni_layouts import AUTOBASE
from dev.driver.quick import REAL_EXPORT
from dev.driver.release import with_release
from dev.nodes.inspection import FIRST, process, processes, shell, traces
from dev.nodes.sudo_passwords import require_password, take_attempts
from tests.live.cert_logins import TOOL, assert_cannot_connect
from tests.live.conftest import inventory
from tests.live.data import keys
from tests.live.delivery_story import Story
from tests.live.hosts import NAMES, NODES, names, write_hosts
from tests.live.patroni_pair import client_with_hosts, same_primary
from tests.live.release import CLIENTS, SETTINGS
from tests.live.runs import assert_destroy_is_refused
from tests.live.status import read_status
from tests.live.sudo_site import PASSWORD, stack_of
from tests.live.sudo_user import program

VARIABLES = SETTINGS | {"etcd_defrag": True, "etcd_safeguard": True}


class Site:
    size = 3

    def __init__(self, release, fixture):
        """`fixture` returns the value of a fixture by its name."""
        self.release, self.fixture = release, fixture
        self.nodes, self.connect = fixture("nodes"), fixture("connect")
        self.stack = self.declare(fixture("project"))
        self.stack.environment |= REAL_EXPORT
        self.old = with_release(self.stack, release)

    @property
    def root(self):
        return self.connect(self.stack)

    def start(self):
        """Create the cluster with the release, and start its clients."""

    def after_backup(self):
        """Do the last things with the release."""

    def upgrading(self):
        """Return the context of the first update and of `go_on`.

        At its start, the current commands meet the agent of the release.
        """
        return nullcontext()

    def first_update(self):
        self.stack.up()

    def go_on(self):
        """Use the upgraded cluster."""

    def check_restored(self):
        """Check the cluster after a restore of the release's backup."""

    def check_destroyed(self):
        assert [traces(self.nodes, FIRST + each) for each in range(self.size)] == [[]] * self.size


class CopiedFiles(Site):
    """The built-in transport, zones, and clients with copied files, of which one is revoked."""

    def __init__(self, release, fixture):
        self.hosts = {seq: {"etcd_zone": zone} for seq, zone in enumerate("abc", start=1)}
        self.clients = {"pg-main": CLIENTS["pg-main"], "tool": TOOL, "leaked": TOOL}
        self.variables = VARIABLES | {"etcd_leader_zone": "b", "etcd_cert_logins": True}
        super().__init__(release, fixture)

    def declare(self, project):
        stack = project.stack(inventory(self.nodes, 3))
        write_hosts(
            stack, self.nodes, self.hosts, **self.variables | {"etcd_clients": self.clients}
        )
        return stack

    def client(self, name):
        return self.fixture("client_of")(self.old, name)

    def start(self):
        self.old.up()
        self.patroni, self.tool, self.leaked = map(self.client, self.clients)
        self.patroni("put", "/pg/main/before", "1")
        self.leaked("put", "/tool/before", "1")
        self.cluster_id = self.root.assert_one_healthy_cluster(*NAMES)
        self.running = processes(self.nodes, 2)

    @contextmanager
    def upgrading(self):
        (report,) = json.loads(self.stack.status("--json").text)["clusters"]
        assert [zone["may_fail"] for zone in report["zones"]] == [True] * 3
        self.stack.action("status")
        if self.release == "0.4":
            assert self.stack.action("defrag").count(": defragmented in") == 3
        else:
            self.stack.action("backup")
        yield

    def go_on(self):
        nodes, stack = self.nodes, self.stack
        shell(nodes, FIRST, "systemctl start etcd_defrag.service etcd_backup.service")
        stack.action("status")
        leave = nodes.exec(FIRST, "etcd-node", "leave", "--name", "etcd-1", "--yes", check=False)
        assert "safeguard" in leave.stderr
        assert self.root.leader() == "etcd-2"
        self.tool("put", "/tool/after", "1")

        revoked = {"leaked": TOOL | {"cert_generation": 2, "revoked": [1]}}
        edit = {"etcd_safeguard": False, "etcd_clients": self.clients | revoked}
        stack.edit(**edit)
        stack.up()
        del self.hosts[3]
        write_hosts(stack, nodes, self.hosts, **self.variables | edit)
        stack.up()
        assert self.root.assert_one_healthy_cluster(*names(1, 2)) == self.cluster_id
        assert processes(nodes, 2) == self.running
        assert traces(nodes, FIRST + 2) == []

    def check_restored(self):
        assert keys(self.root) == ["/before", "/pg/main/before", "/tool/before"]
        assert self.root.leader() == "etcd-2"
        assert self.patroni("get", "/pg/main/before", "--print-value-only") == "1"
        assert self.tool("get", "/tool/before", "--print-value-only") == "1"
        assert_cannot_connect(self.leaked)


class RemovedClient(CopiedFiles):
    """The release has also removed a client that its backup still has."""

    def start(self):
        self.stack.edit(etcd_clients=self.clients | {"removed": TOOL})
        super().start()
        self.removed = self.client("removed")
        self.removed("put", "/tool/before", "1")

    def after_backup(self):
        self.stack.edit(etcd_clients=self.clients)
        self.old.up()
        self.running = processes(self.nodes, 2)

    def check_restored(self):
        super().check_restored()
        assert_cannot_connect(self.removed)


class Patroni(Site):
    """OpenSSH, and a Patroni whose servers are in `hosts`."""

    def __init__(self, release, fixture):
        self.pair, self.person = fixture("pair"), fixture("person")
        super().__init__(release, fixture)

    def config(self):
        clients = {"pg-main": client_with_hosts(self.pair, AUTOBASE)}
        return inventory(self.nodes, self.size, **VARIABLES | {"etcd_clients": clients})

    def declare(self, project):
        stack = project.stack({"sshTransport": "openssh", "sshUser": "admin"} | self.config())
        stack.environment |= self.person
        return stack

    def start(self):
        self.pair.configure((AUTOBASE, AUTOBASE), **SHORT_TIMES)
        self.pair.run_on_both(f"printf 'scope: main\\nnamespace: /pg/\\n' >>{AUTOBASE.file}")
        self.old.up()
        self.start_patroni()

    def start_patroni(self):
        self.pair.start_patroni()

    @contextmanager
    def upgrading(self):
        self.story = Story(self.stack, self.pair, self.connect, self.fixture("tmp_path"))
        with same_primary(self.pair):
            self.check_status()
            yield
        self.pair.run_on_both("systemctl stop patroni")
        self.stack.edit(etcd_accept_demotion=["main"])  # Its keys outlive it for a while.

    def check_status(self):
        assert self.story.findings() == []

    def first_update(self):
        self.story.change_nothing()

    def go_on(self):
        self.stack.edit(etcd_safeguard=False)
        self.story.change_password()

    def check_restored(self):
        self.root.assert_one_healthy_cluster(*NAMES)


class SudoPassword(Patroni):
    """Without a `relogin`, the destroy runs steps that still have the release's launcher."""

    def declare(self, project):
        for number in *NODES, *self.pair.numbers:
            require_password(self.nodes, number, PASSWORD)
        stack = stack_of(project, self.person, self.config())
        stack.environment |= program(self.nodes, self.fixture("tmp_path"))
        return stack

    def check_destroyed(self):
        super().check_destroyed()
        assert take_attempts(self.nodes, *NODES, *self.pair.numbers) == 0


class Learner(Patroni):
    """A fourth member is a learner. Release 0.9 showed it to clients, so only that one restarts."""

    size = 4
    number = FIRST + 3

    @property
    def was_visible(self):
        return self.release == "0.9"

    def config(self):
        config = super().config()
        etcd = config["inventory"]["etcd"]
        etcd["hosts"][self.nodes.address(3)]["etcd_learner"] = True
        if not self.was_visible:
            del etcd["vars"]["etcd_safeguard"]  # The default must guard it.
        return config

    def start_patroni(self):
        # A Patroni that picks the learner of release 0.9 at its start would hang.
        self.nodes.exec(self.number, "systemctl", "stop", "etcd")
        super().start_patroni()
        self.nodes.exec(self.number, "systemctl", "start", "etcd")

    def advertised_urls(self):
        return {name: member["clientURLs"] for name, member in self.root.members().items()}

    def notes_learner(self):
        report = read_status(self.stack.patient)
        assert report.exit == 0, report.document
        return "can pick the learner etcd-4" in str(report.cluster["postgres"])

    def after_backup(self):
        self.learner, urls = process(self.nodes, self.number), self.advertised_urls()
        address = f"{self.nodes.address(3)}:2379"
        # Up to release 0.10, a new cluster got etcd 3.6, whose learners hide in another form.
        hidden = f"unixs://{address}" if self.release in {"0.9", "0.10"} else f"unixs:///{address}"
        assert urls["etcd-4"] == [f"https://{address}" if self.was_visible else hidden]
        self.hidden = urls | {"etcd-4": [hidden]}
        self.client_urls = self.stack.state().outputs["client_urls"]

    def check_status(self):
        assert self.notes_learner() == self.was_visible

    def first_update(self):
        super().first_update()
        assert self.advertised_urls() == self.hidden
        assert (process(self.nodes, self.number) != self.learner) == self.was_visible
        assert self.stack.state().outputs["client_urls"] == self.client_urls
        assert "unixs" not in str(self.stack.state().outputs)
        assert not self.notes_learner()
        self.running = processes(self.nodes, 4)

    def go_on(self):
        assert_destroy_is_refused(self.stack)
        assert processes(self.nodes, 4) == self.running

    def check_restored(self):
        assert self.advertised_urls() == self.hidden
