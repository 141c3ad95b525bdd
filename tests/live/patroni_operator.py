"""An operator edits a stack under a real Patroni, and takes the steps that the messages give."""

import itertools
import re
import shlex
import time

import yaml

from dev.clients.patroni import CERTIFICATES, SHORT_TIMES, VIP_CERTIFICATES
from dev.nodes.inspection import processes
from etcd_component.advice.database_servers import PREPARE
from tests.live.hosts import NODES
from tests.live.patroni_pair import leader_and_replica
from tests.live.runs import assert_refused
from tests.support.instructions.database_servers import is_as_demanded

DEMOTES = "Patroni demotes its primary in scope main"
UNTOUCHED = "1 PostgreSQL cluster has the same primary and timeline as before"
WITHOUT_WAIT = "1 PostgreSQL cluster has a primary, according to Patroni's keys"


class Operator:
    def __init__(self, stack, pair, connect, directory):
        self.stack, self.pair, self._connect, self._directory = stack, pair, connect, directory
        self.client = "pg-main"
        """Patroni has this client's files, or gets them next."""
        self.output = ""
        """The last update has printed this."""
        self._servers = leader_and_replica(pair)
        self._applied, self._numbers = stack.config, itertools.count(2)

    # --- edits

    @property
    def clients(self):
        return self.stack.config["inventory"]["etcd"]["vars"]["etcd_clients"]

    def changed(self, **fields):
        """Return the edit that sets fields of Patroni's client."""
        return {"etcd_clients": self.clients | {self.client: self.clients[self.client] | fields}}

    def removed(self, name):
        return {"etcd_clients": {k: v for k, v in self.clients.items() if k != name}}

    def renamed(self):
        others = self.removed(self.client)["etcd_clients"]
        return {"etcd_clients": others | {self._new_name(): self.clients[self.client]}}

    def _new_name(self):
        return f"pg-{next(self._numbers)}"

    def up(self, **edit):
        self.stack.edit(**edit)
        self.output = self.stack.up(seconds=600).text
        self._applied = self.stack.config
        return self.output

    def undo(self):
        self.stack.write(self._applied)

    # --- messages

    def refused(self, cause, **edit):
        """Make an edit that must be refused, also without a preview. Return the ways to go on."""
        before = self._condition()
        self.stack.edit(**edit)
        for outcome in (self.stack.preview(check=False), self.stack.up(check=False)):
            assert_refused(outcome, f"{DEMOTES}, because {cause}")
        assert self._condition() == before
        message = outcome.text.rpartition(DEMOTES)[2]
        lines = re.match(r"(?s).*?To accept the demotion[^\n]*", message)[0].splitlines()
        assert PREPARE in message
        return [each for each in lines if PREPARE not in each]

    def warned(self, condition, **edit):
        """Make an edit that a preview must warn of. Return the advice."""
        self.stack.edit(**edit)
        return advice_in(self.stack.preview().text, f" if {condition}")

    def _condition(self):
        """etcd raises the revision of its users and roles with each change of them."""
        auth = self._connect(self.stack).json("auth", "status")["authRevision"]
        script = "find /etc/etcd -type f | sort | xargs sha256sum"
        files = [self.pair.lab.exec(each, "sh", "-c", script).stdout for each in NODES]
        return auth, files, processes(self.pair.lab, len(NODES))

    # --- advice

    def shown_by(self, advice):
        """Run the check of a warning on each server, and return its outputs."""
        command = re.search("`([^`]+)` must ", advice)[1]
        return [self.pair.run_on(name, command) for name in self._servers]

    def passes(self, advice):
        """Tell whether the check of a warning shows what it must on each server."""
        return all(is_as_demanded(advice, each) for each in self.shown_by(advice))

    def follow(self, advice, *, is_late=False):
        """Take the steps in their order. If `is_late`, Patroni's `ttl` passes after the update."""
        print("Following:", advice)
        steps = {
            "undo this edit|leave the revocation out": self.undo,
            r"declare a[ a-z]+client (\S+) of kind (\w+) with the prefix (\S+),": self._declare,
            "raise the client's (cert_generation)": self._raise,
            r"set (etcd_accept_demotion: .*\])": lambda it: self.stack.edit(**yaml.safe_load(it)),
            "`pulumi up`|then this update|before the update": self.up,
            "After the update": self._await_expiry if is_late else lambda: None,
            r"`etcd-cluster client (\S+) (\S+) \./\S+([^`]*)`": self._write_files,
            "copy them there": self._copy_files,
            "install its current files, as `[^`]+`": self.renew_files,
            "vip-manager needs its current files too[^;]+the Leader": self.renew_vip_manager,
            "update Patroni to": self.pair.install_locked_patroni,
            "When `patronictl list` shows every member and the Leader": self._await_members,
            r"`(patronictl [^`]+)` until it prints (\w+)": self._repeat,
            "`(patronictl [^`]+)`": self._on_one,
            "only when `([^`]+)` prints its table": self._try_login,
            "`(systemctl [^`]+)`": self._on_each,
            "`[^`]+` must |`(?:ttl|etcd3|hosts|--at)`": lambda: None,
        }
        found = [*re.finditer("|".join([*steps, "`[^`]+`"]), advice)]
        assert found, advice
        for words in found:
            pattern = next((each for each in steps if re.fullmatch(each, words[0])), None)
            assert pattern, f"{words[0]} is not a known step: {advice}"
            steps[pattern](*re.fullmatch(pattern, words[0]).groups())

    def renew_files(self):
        self._write_files(self.stack.name, self.client, f"--at {CERTIFICATES}")
        self._copy_files()

    def renew_vip_manager(self):
        self.stack.client("vip-main", self._directory / "vip-main", "--at", VIP_CERTIFICATES)
        self._await_members()
        self.pair.install_vip_manager_files(self._directory / "vip-main")
        self.pair.wait_for_vip_on(self._servers[0])

    def _declare(self, name, kind, prefix):
        self.client = name
        self.stack.edit(etcd_clients=self.clients | {self.client: {"kind": kind, "prefix": prefix}})

    def _raise(self, field):
        self.stack.edit(**self.changed(**{field: self.clients[self.client].get(field, 1) + 1}))

    def _try_login(self, command):
        for name in self._servers:
            assert "Cluster: main" in self.pair.run_on(name, command)

    def _write_files(self, stack, name, options):
        assert stack == self.stack.name
        self.client, argv = name, shlex.split(options)
        self.stack.client(self.client, self._directory / self.client, *argv)

    def _copy_files(self):
        self.pair.copy_patroni_files(self._directory / self.client)

    def _on_one(self, command):
        printed = self.pair.run_on(self._servers[0], f"echo y | {command}")
        assert "Failed" not in printed, printed

    def _repeat(self, command, word):
        def succeeds():
            printed = self.pair.run_on(self._servers[0], f"{command} 2>&1 || :")
            print(printed)
            return word in printed

        self.pair.eventually(f"{word} of {command}", succeeds)

    def _on_each(self, command):
        for name in self._servers:
            self.pair.run_on(name, command)

    def _await_members(self):
        def shows_all():
            listed = self.pair.run_on(self._servers[0], "timeout 30 patronictl list")
            return all(each in listed for each in (*self._servers, "Leader"))

        self.pair.eventually("list with all members", shows_all)

    def _await_expiry(self):
        """The keys may also stay, because Patroni sometimes learns a new port in the rollout."""
        time.sleep(SHORT_TIMES["ttl"] + 2 * SHORT_TIMES["loop_wait"])


def advice_in(output, words):
    """Return the line that follows a warning."""
    assert DEMOTES + words in output, output
    return output.rpartition(DEMOTES + words)[2].splitlines()[1].strip()
