"""move-patroni.md works, from Debian's etcd with real Patroni and PostgreSQL."""

from __future__ import annotations

import re
import shutil
import subprocess
import threading
from contextlib import contextmanager

import pytest

from dev.clients.patroni import NUMBERS, TTL
from dev.nodes.inspection import shell
from tests.live.patroni_pair import pair, postgres_processes
from tests.live.readme import Step, copy_checkout, follow, user_environment
from tests.support.clusters import debian_etcd
from tests.support.instructions import documented
from tests.support.instructions.dependents import follow_fixes

__all__ = ["pair"]

PRIMARY, REPLICA = NUMBERS
OLD = debian_etcd.NUMBERS
SHELL = 'eval "$(make -s env STACK=prod)"'


class Reader:
    """A user with a checkout, a place for the state, and the host keys."""

    def __init__(self, lab, directory, etcdctl, old=OLD):
        self.lab, self.checkout = lab, copy_checkout(directory / "checkout")
        home, programs = directory / "home", directory / "bin"
        self.environment = user_environment(lab, home, etcdctl.parent)
        # OpenSSH ignores $HOME.
        programs.mkdir()
        options = f"-F {home}/.ssh/config"
        for name in ("ssh", "scp"):
            (programs / name).write_text(f'#!/bin/sh\nexec {shutil.which(name)} {options} "$@"\n')
            (programs / name).chmod(0o755)
        self.environment["PATH"] = f"{programs}:{self.environment['PATH']}"
        self.environment["PULUMI_BACKEND_URL"] = f"file://{home}"
        servers = " ".join(map(lab.naming.address, (*old[:3], *NUMBERS)))
        scan = Step(f"ssh-keyscan {servers} >> ~/.ssh/known_hosts")
        follow([Step("make setup"), scan], self.checkout, self.environment)
        self.sections = documented.migration_of_patroni(lab.naming.subnet, old)

    def next(self, title):
        """The steps of the next section, which must have this title."""
        found, todo = self.sections.pop(0)
        assert (found, bool(todo)) == (title, True)
        return todo

    def take(self, todo):
        follow([Step(SHELL), *todo], self.checkout, self.environment)

    def run(self, command, status=0):
        """The output of a command that is not on the page."""
        done = subprocess.run(
            ["bash", "-c", f"{SHELL}; exec 2>&1; {command}"],
            cwd=self.checkout,
            env=self.environment,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            check=False,
            timeout=300,
        )
        print(f"$ {command}\n{done.stdout}")
        assert done.returncode == status
        return done.stdout

    def not_arrived(self):
        return self.run("etcd-cluster arrived prod", 1)


def sql(lab, number, statement):
    return shell(lab, number, "psql -U postgres -qAt", stdin=statement, check=False)


def start_patroni(pair, section, old=OLD):
    lab = pair.lab
    hosts = ",".join(f"{lab.naming.address(number)}:2379" for number in old)
    for number in NUMBERS:
        own = pair.own_settings(number)
        config = f"scope: main\n{section}:\n  hosts: {hosts}\n{own.replace('/pair', '/15/main')}"
        script = "mkdir -p /etc/patroni; cat >/etc/patroni/config.yml; systemctl start patroni"
        shell(lab, number, script, stdin=config)
        pair.eventually("leader", lambda: pair.leader)
    pair.assert_replicating(f"node{PRIMARY}")


@contextmanager
def only_the_primary_writes(pair):
    """Try to write on both servers each second. PostgreSQL is asked, because Patroni restarts."""
    lab, stopped, seen = pair.lab, threading.Event(), []
    write = "insert into beats default values returning 'written'"

    def watch():
        while not stopped.wait(1):
            answers = sql(lab, PRIMARY, write), sql(lab, REPLICA, f"{write}; select 'up'")
            seen.append(answers)

    sql(lab, PRIMARY, "create table beats (id serial)")
    thread = threading.Thread(target=watch)
    thread.start()
    try:
        yield
    except BaseException:
        print(pair.journals())
        raise
    finally:
        stopped.set()
        thread.join()
    assert set(seen) == {("written", "up")}
    count = "select count(*) from beats"
    pair.eventually("rows on the replica", lambda: sql(lab, REPLICA, count) == str(len(seen)))


@pytest.mark.parametrize(
    ("suite", "section", "has_other_keys"),
    [
        pytest.param("bookworm", "etcd", True, marks=pytest.mark.slow),
        pytest.param("trixie", "etcd3", True, marks=pytest.mark.slow),
        pytest.param("trixie", "etcd3", False),
    ],
)
def test_postgresql_runs_on_with_one_primary(
    pair, etcdctl, tmp_path, suite, section, has_other_keys
):
    lab = pair.lab
    with debian_etcd.cluster(lab, suite, v2=section == "etcd"):
        if has_other_keys:
            shell(lab, OLD[0], f"{debian_etcd.ETCDCTL} put /tool/color green")
        start_patroni(pair, section)
        reader, before = Reader(lab, tmp_path, etcdctl), postgres_processes(pair)
        with only_the_primary_writes(pair):
            if has_other_keys:
                for title, _ in [*reader.sections]:
                    reader.take(reader.next(title))
                get = 'eval "$(etcd-cluster etcdctl prod)"; etcdctl get /tool/color'
                assert "green" in reader.run(get)
                assert ":2379" in shell(lab, REPLICA, "cat /etc/patroni/config.yml")
            else:
                move_and_check_too_early(reader, pair)
            pair.assert_replicating(f"node{PRIMARY}")
        assert postgres_processes(pair) == before
        assert "pause" not in pair.patronictl("show-config")
        state = "systemctl is-active etcd; systemctl is-enabled etcd"
        assert {shell(lab, each, state, check=False) for each in OLD} == {"inactive\nmasked"}


_OLD_VIP = """\
ip: {ip}
netmask: 24
interface: eth0
trigger-key: /service/main/leader
trigger-value: node{number}
dcs-type: etcd
dcs-endpoints: [http://127.0.0.1:2379]
"""


@pytest.mark.slow
def test_patroni_that_requires_the_old_etcd_moves_back_and_forth(pair, etcdctl, tmp_path):
    lab, old, leader = pair.lab, (*NUMBERS, OLD[0]), f"node{PRIMARY}"
    with debian_etcd.cluster(lab, "bookworm", v2=False, numbers=old):
        unit = "/etc/systemd/system/patroni.service"
        pair.run_on_both(f"sed -i '1a Requires=etcd.service' {unit}; systemctl daemon-reload")
        start_patroni(pair, "etcd3", old)
        watch_the_old_etcd(pair)
        reader, before = Reader(lab, tmp_path, etcdctl, old), postgres_processes(pair)
        await_leader, check_address = documented.migration_of_vip_manager(lab.naming.subnet)
        with only_the_primary_writes(pair):
            inspect, *create = reader.next("Create the new cluster")
            warned = reader.run(inspect.command)
            vip = Step("echo '      vip: {kind: vip-manager, prefix: /service/main/}' >> new.yaml")
            files = Step("etcd-cluster client prod vip vip --at /etc/vip-manager")
            reader.take([vip, *create, files, *reader.next("Pause Patroni")])
            reader.next("Copy the keys of other programs")
            reader.take(switch := reader.next("Switch Patroni"))
            reader.run(await_leader)
            pair.install_vip_manager_files(reader.checkout / "vip")
            pair.wait_for_vip_on(leader)

            for number in NUMBERS:
                back = "cd /etc/patroni; cp -p config.yml.old config.yml; systemctl restart patroni"
                shell(lab, number, back)
            pair.eventually("expiry in the new cluster", lambda: not pair.nodes_with_vip())
            reader.run(check_address, 1)
            reader.run(await_leader)
            watch_the_old_etcd(pair)
            reader.run(check_address)

            reader.take([*switch, *reader.next("Check, and resume")])
            find_misplaced_addresses(reader, pair, check_address)
            script, disable, status = reader.next("Disable the old etcd")
            reader.take([script])
            assert "patroni.service would stop" in reader.run(disable.command, 1)
            pair.run_on_both(follow_fixes(warned))
            reader.take([disable, status])
            pair.assert_replicating(leader)
        assert postgres_processes(pair) == before
        pair.restart_patroni(f"node{REPLICA}")


def find_misplaced_addresses(reader, pair, check):
    """The check fails for a vip-manager that was not switched, and for two addresses."""
    reader.run(check, 1)
    pair.install_vip_manager_files(reader.checkout / "vip")
    pair.wait_for_vip_on(f"node{PRIMARY}")
    assert "OK" in reader.run(check)
    shell(pair.lab, REPLICA, f"ip address add {pair.vip}/32 dev lo")
    reader.run(check, 1)


def watch_the_old_etcd(pair):
    for number in NUMBERS:
        script = "cat >/etc/default/vip-manager.yml; systemctl restart vip-manager"
        shell(pair.lab, number, script, stdin=_OLD_VIP.format(ip=pair.vip, number=number))
    pair.wait_for_vip_on(f"node{PRIMARY}")


def move_and_check_too_early(reader, pair):
    """Without the two optional sections."""
    lab = pair.lab
    reader.take(reader.next("Create the new cluster"))
    assert "it is not paused in the old etcd" in reader.not_arrived()
    pause = reader.next("Pause Patroni")
    reader.next("Copy the keys of other programs")
    script, primary, replica = reader.next("Switch Patroni")
    reader.take([script])
    assert "Patroni is not paused here" in reader.run(primary.command, 1)

    reader.take(pause)
    # `pause --wait` does not wait for this file, which Patroni writes at the end of its cycle.
    saved = "cat /var/lib/postgresql/15/main/patroni.dynamic.json"
    pair.eventually(
        "saved pause", lambda: all('"pause": true' in each for each in pair.run_on_both(saved))
    )
    reader.take([primary])
    assert re.search(r"only in the old etcd: .*node21", reader.not_arrived())
    shell(lab, REPLICA, "systemctl stop patroni")
    members = f"{debian_etcd.ETCDCTL} --command-timeout=60s get --prefix /service/main/members/"
    # Each election in the old etcd renews all leases.
    pair.eventually("expiry of the old keys", lambda: not shell(lab, OLD[0], members), 4 * TTL)
    assert "in neither etcd: node21" in reader.not_arrived()

    reader.take([replica, *reader.next("Check, and resume")])
    lists = "for file in /etc/patroni/config.yml*; do patronictl -c $file list | grep -c node; done"
    assert shell(lab, PRIMARY, lists, check=False).split() == ["2", "0"]
    shell(lab, OLD[0], "systemctl stop etcd")
    named = f"--old {lab.naming.address(OLD[1])} --scope /service/main"
    assert "None is paused" in reader.run(f"etcd-cluster arrived {named} --wait 20")
    shell(lab, OLD[1], "systemctl stop etcd")
    assert "the old etcd was not read" in reader.not_arrived()
    reader.take(reader.next("Disable the old etcd"))
    assert "the old etcd was not found" in reader.not_arrived()
