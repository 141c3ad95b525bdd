"""Edits of a stack whose Patroni has `hosts`. What they did is read on the servers and in etcd."""

import re
import time
from contextlib import ExitStack

from dev.bench.leftovers import close_shared_connections
from dev.clients.bystander import without_resets
from dev.nodes.inspection import logins
from etcd_component.advice.database_servers import (
    FIND_CONFIGURATION,
    certificate_command,
    trusted_cas_command,
    value_command,
)
from tests.live.certificates import with_copied_files
from tests.live.patroni_operator import WITHOUT_WAIT, Operator
from tests.live.patroni_pair import KEY
from tests.live.status import read_status

HAND_WORK = re.compile(
    r"etcd-cluster client|patronictl|systemctl|\bcopy\b|must show|demotes|resets the|without proof",
    re.IGNORECASE,
)
_FILES = "find -L /etc/patroni /pg/cert -type f -printf '%p %i %T@\\n' | sort"
_OUTDATE = (
    "sed -i --follow-symlinks 's/^  password: .*/  password: outdated/' /etc/patroni/*.yml"
    " && systemctl reload patroni"
)


class Story(Operator):
    def read(self, command):
        """Return the output of a command that changes nothing. Both servers must agree."""
        (output,) = {*self.pair.run_on_both(f"{FIND_CONFIGURATION}; {command}")}
        return output

    @property
    def login(self):
        return self.read(value_command("username")), self.read(value_command("password"))

    @property
    def users(self):
        return {*self._connect(self.stack)("user", "list").split()}

    def is_accepted(self, login):
        variables = dict(zip(("ETCDCTL_USER", "ETCDCTL_PASSWORD"), login, strict=True))
        return self._connect(self.stack).run("get", KEY, **variables).returncode == 0

    def update(self, *, reloads=False, ends_login=False, **edit):
        """Apply an edit that must leave nothing to do by hand.

        It must reset no connection either, unless it `ends_login`, which closes them all.
        """
        before, began = self.pair.reloads(), time.monotonic()
        with ExitStack() as watching:
            for number in () if ends_login else self.pair.numbers:
                members = self._applied["inventory"]["etcd"]["hosts"]
                watching.enter_context(without_resets(self.pair.lab, number, members))
            output = self.up(**edit)
        print(f"{edit}, {time.monotonic() - began:.0f} s:{output.rpartition('Diagnostics:')[2]}")
        assert not HAND_WORK.findall(output.partition("\nOutputs:")[0]), output
        assert "may still be open" not in output, output

        def have_reloaded():
            return [new > old for new, old in zip(self.pair.reloads(), before, strict=True)]

        if reloads:
            # No update waits for PostgreSQL to log the signal, or for the journal to store that.
            self.pair.eventually("reload of each PostgreSQL", lambda: all(have_reloaded()))
        assert have_reloaded() == [reloads] * 2

    def change_password(self):
        former, users = self.login, self.users
        self._raise("password_generation")
        self.update(reloads=True, ends_login=True)
        self.assert_replaced(former)
        assert self.users == users

    def rename(self):
        former, paths = self.login, self.read(value_command("cert"))
        edit = self.renamed()
        (self.client,) = edit["etcd_clients"].keys() - self.clients.keys()
        self.update(reloads=True, ends_login=True, **edit)
        self.assert_replaced(former)
        assert self.read(value_command("cert")) == paths

    def assert_replaced(self, former):
        login = self.login
        assert login[0] == self.client
        assert (self.is_accepted(former), self.is_accepted(login)) == (False, True)

    def renew(self):
        serial = self.read(certificate_command("serial"))
        self._raise("cert_generation")
        self.update()
        assert self.read(certificate_command("serial")) != serial
        assert "has the same primary" in self.output

    def load_outdated_password(self, *members):
        """Do what a playbook with an old variable does. Patroni goes on with its token."""
        before = sum(self.pair.reloads())
        for name in members:
            self.pair.run_on(name, _OUTDATE)
        self.pair.eventually("reload", lambda: sum(self.pair.reloads()) >= before + len(members))

    def rotate_ca(self):
        # The first step restarts the members, and so must mend the logins first.
        self.load_outdated_password(*self._servers)
        self.update(reloads=True, etcd_ca_trusted=[1, 2], etcd_ca_signing=1)
        assert "first delivered the files of the last update" in self.output
        assert self.read(trusted_cas_command()).count("Subject:") == 2
        former = with_copied_files(self._connect(self.stack), self._directory / "first-ca")
        self.update(etcd_ca_signing=2)
        assert former.run("get", KEY).returncode == 0
        assert "etcd-ca-2" in self.read(certificate_command("issuer"))
        self.update(etcd_ca_trusted=[2])
        assert self.read(trusted_cas_command()).count("Subject:") == 1
        assert former.run("get", KEY).returncode != 0

    def replace_member(self, seq):
        """Replace one of the first three members by one on a machine that Patroni never knew."""
        config, lab = self.stack.config, self.pair.lab
        hosts = config["inventory"]["etcd"]["hosts"]
        del hosts[lab.address(seq - 1)]
        hosts[lab.address(seq + 2)] = {"etcd_seq": seq + 3}
        self.stack.write(config)
        self.update()

    def change_nothing(self):
        files = self.pair.run_on_both(_FILES)
        self.update()
        assert self.pair.run_on_both(_FILES) == files

    def assert_idle(self, update):
        """Run an update that must wait for nothing, log in once, and compile no guest."""

        def counts():
            return [len(logins(self.pair.lab, number)) for number in self.pair.numbers]

        # With `openssh`, the update would use the connection of the last one.
        close_shared_connections(self.pair.lab)
        before = counts()
        output = update()
        assert WITHOUT_WAIT in output, output
        assert counts() == [each + 1 for each in before]

    def findings(self):
        """Return what the status says of the clients' servers."""
        return read_status(self.stack).cluster["clients"]["findings"]
