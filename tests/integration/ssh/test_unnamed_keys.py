"""Which private keys may go into the state, with real key files and a real agent."""

import os
import subprocess
from dataclasses import replace

import pytest
import yaml

from etcd_component import inventory
from etcd_component.inventory.arguments.loading import load_arguments
from etcd_component.model import Login, unnamed_keys
from etcd_component.ssh import LoginError, LoginSettings
from etcd_component.ssh.settings import config
from etcd_component.state.records.stack import StackRecord
from tests.support.servers.ssh_server import Server

MEMBER, SERVER, MONITOR = "127.0.0.1", "127.0.0.2", "127.0.0.3"
KEY_FILE = "ansible_ssh_private_key_file"


class Desk:
    """A home with the key `mine`, a key `shared` for the stack, and the stack's settings."""

    def __init__(self, home, make_key):
        self.home, self.environ = home, {"HOME": str(home)}
        (home / ".ssh").mkdir()
        self.mine, self.shared = make_key("mine"), make_key("shared")
        self.server, self.vars = {}, {}
        self.settings = {"sshHostKeyChecking": False, "sshPort": 1}

    @property
    def inventory(self):
        client = {"kind": "generic", "prefix": "/app/", "hosts": {SERVER: self.server}}
        vars_ = {"etcd_clients": {"app": client}, **self.vars}
        return {"etcd": {"hosts": {MEMBER: {"etcd_seq": 1}}, "vars": vars_}}

    def write(self, name, text):
        (self.home / name).write_text(text)
        return str(self.home / name)

    def use_ansible_file(self):
        self.settings["inventoryFile"] = self.write("hosts.yml", yaml.safe_dump(self.inventory))

    def logins(self, previous=None):
        inline = {} if "inventoryFile" in self.settings else {"inventory": self.inventory}
        loaded = inventory.load((self.settings | inline).get, self.environ, previous=previous)
        assert len(loaded.servers) == 1
        return [node.login for node in (*loaded.nodes.values(), *loaded.servers)]

    def has_mine(self, logins):
        hops = (hop for login in logins for hop in (login, login.bastion) if hop)
        return self.mine.read_text() in {hop.private_key for hop in hops}


@pytest.fixture
def desk(tmp_path, make_key, monkeypatch):
    monkeypatch.setattr(config, "SYSTEM_FILE", tmp_path / "absent")
    return Desk(tmp_path, make_key)


@pytest.fixture
def ssh_add(desk, agent, monkeypatch):
    def add(*keys):
        desk.environ["SSH_AUTH_SOCK"] = str(agent)
        monkeypatch.setenv("SSH_AUTH_SOCK", str(agent))
        subprocess.run(["ssh-add", "-q", *keys], check=True, env=os.environ)

    return add


def default_file(desk):
    desk.mine.with_suffix(".pub").rename(desk.home / ".ssh/id_ed25519.pub")
    desk.mine = desk.mine.rename(desk.home / ".ssh/id_ed25519")


def identity_file(desk):
    desk.write(".ssh/config", f"IdentityFile {desk.mine}\nIdentitiesOnly yes\n")


def without_identity_agent(desk):
    desk.write(".ssh/config", f"IdentityFile {desk.mine}\nIdentityAgent none\n")


def ansible_file(desk):
    desk.vars[KEY_FILE] = str(desk.mine)
    desk.use_ansible_file()


def group_vars(desk):
    (desk.home / "group_vars").mkdir()
    desk.write("group_vars/all.yml", f"ansible_private_key_file: {desk.mine}")
    desk.use_ansible_file()


def server(desk):
    desk.settings["sshPrivateKeyFile"] = str(desk.shared)
    desk.server[KEY_FILE] = str(desk.mine)
    desk.use_ansible_file()


def monitor(desk):
    default_file(desk)
    desk.vars[KEY_FILE] = str(desk.shared)
    desk.settings["etcd_monitor"] = {"host": MONITOR}


def proxy_jump(desk):
    desk.settings["sshPrivateKeyFile"] = str(desk.shared)
    gate = f"Host gate\nHostName {MEMBER}\nPort 1\nIdentityFile {desk.mine}\n"
    desk.write(".ssh/config", f"{gate}Host 127.*\nProxyJump gate\n")


SOURCES = [
    default_file,
    identity_file,
    without_identity_agent,
    ansible_file,
    group_vars,
    server,
    monitor,
    proxy_jump,
]


@pytest.mark.parametrize("source", SOURCES)
def test_a_key_that_the_stack_does_not_name_is_found_until_the_agent_has_it(desk, ssh_add, source):
    source(desk)
    (key,) = unnamed_keys.find(desk.logins())
    assert (key.file, key.is_of_bastion) == (str(desk.mine), source is proxy_jump)
    assert f"`ssh-add {desk.mine}`" in key.remedy()

    ssh_add(desk.mine)
    assert unnamed_keys.find(logins := desk.logins()) == []
    assert not desk.has_mine(logins)


@pytest.mark.parametrize("source", SOURCES)
@pytest.mark.parametrize("way", ["name", "openssh", "state"])
def test_the_other_ways_out(desk, source, way):
    source(desk)
    previous = None
    if way == "openssh":
        desk.settings["sshTransport"] = "openssh"
    elif way == "state":
        stored = Login("elsewhere", 22, "root", private_key=desk.mine.read_text().strip())
        previous = StackRecord(logins=frozenset([stored]))
    elif source is proxy_jump:
        desk.settings |= {"sshBastion": "gate", "sshBastionPrivateKeyFile": str(desk.mine)}
    else:
        desk.settings["sshPrivateKeyFile"] = str(desk.mine)
    assert unnamed_keys.find(logins := desk.logins(previous)) == []
    assert desk.has_mine(logins) is (way != "openssh")


def test_another_key_in_the_state_admits_nothing(desk):
    default_file(desk)
    stored = Login(MEMBER, 1, "root", private_key=desk.shared.read_text())
    assert unnamed_keys.find(desk.logins(StackRecord(logins=frozenset([stored]))))


@pytest.mark.parametrize("place", ["inventory", "server", "monitor", "site"])
def test_the_stack_file_and_the_site_file_name_a_key(desk, place):
    named = {KEY_FILE: str(desk.mine)}
    if place == "site":
        desk.environ["ETCD_SITE"] = desk.write("site.yml", f"sshPrivateKeyFile: {desk.mine}")
    elif place == "monitor":
        desk.settings["etcd_monitor"] = {"host": MONITOR, **named}
        desk.use_ansible_file()
    else:
        (desk.vars if place == "inventory" else desk.server).update(named)
    if place != "site":
        desk.settings["sshPrivateKeyFile"] = str(desk.shared)
    assert unnamed_keys.find(logins := desk.logins()) == []
    assert desk.has_mine(logins)


@pytest.mark.parametrize("is_named", [False, True])
def test_an_argument_names_a_key_even_if_the_site_has_an_ansible_file(desk, is_named):
    default_file(desk)
    desk.environ["ETCD_SITE"] = desk.write("site.yml", "inventoryFile: hosts.yml")
    own = {"ssh_private_key_file": str(desk.mine)} if is_named else {}
    values = {"nodes": [{"seq": 1, "address": MEMBER, **own}], "ssh": {"host_key_checking": False}}
    loaded = load_arguments("etcd", values, desk.environ, previous=StackRecord())
    logins = [node.login for node in loaded.nodes.values()]
    assert desk.has_mine(logins)
    assert bool(unnamed_keys.find(logins)) is not is_named


@pytest.fixture
def sshd(tmp_path, make_key, patient_logins):
    running = Server(tmp_path / "authorized", make_key("host"))
    yield running
    running.close()


def settings_for(desk, sshd):
    agent = desk.environ["SSH_AUTH_SOCK"]
    return LoginSettings(home=desk.home, port=sshd.port, check_host_keys=False, agent_socket=agent)


def test_an_agent_with_only_other_keys_is_used_if_they_are_accepted(desk, ssh_add, sshd):
    desk.write(".ssh/config", f"IdentityFile {desk.mine}\n")
    ssh_add(desk.shared)
    sshd.accept(desk.mine)
    assert settings_for(desk, sshd).login(MEMBER).unnamed_key == str(desk.mine)
    sshd.accept(desk.shared)
    assert settings_for(desk, sshd).login(MEMBER).agent
    # A machine that is down shows nothing, so its login must not be the one that is refused.
    assert settings_for(desk, sshd).login(MEMBER, port=1).agent


def test_a_key_beyond_the_sixth_of_the_agent(desk, ssh_add, sshd, make_key):
    default_file(desk)
    ssh_add(*(make_key(f"other-{number}") for number in range(6)), desk.mine)
    sshd.accept(make_key("nobody"))
    with pytest.raises(LoginError, match="the agent's first 6 keys") as refusal:
        settings_for(desk, sshd).login(MEMBER)
    assert refusal.value.cured_by_openssh

    sshd.accept(desk.mine)
    known = replace(settings_for(desk, sshd), stored_keys=frozenset([desk.mine.read_text()]))
    login = known.login(MEMBER)
    assert (login.private_key, login.unnamed_key) == (desk.mine.read_text(), "")
