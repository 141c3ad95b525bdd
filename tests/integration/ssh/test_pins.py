"""The pin of a login with OpenSSH's transport, for a machine that only a proxy reaches."""

import re
import shlex
import subprocess
import sys
import tempfile
from dataclasses import replace
from pathlib import Path

import pytest

from etcd_component.cli import connection_flags
from etcd_component.cli.commands.init import trust
from etcd_component.model.errors import ReportedError
from etcd_component.model.login import AUTHORITY, Transport
from etcd_component.observe.connections.changed_host_keys import trusted_keys
from etcd_component.ssh import Bastion, LoginError, LoginSettings, client
from etcd_component.ssh.connections import probe
from etcd_component.ssh.credentials.key_format import fingerprint
from etcd_component.ssh.errors import InspectionError
from etcd_component.ssh.trust.history import History
from tests.support.running.waiting import NEVER
from tests.support.servers import sshd

pytestmark = pytest.mark.root

NAME = "inner.invalid"
"""The machine's HostName, which its certificate has too."""
NEW = History(is_complete=True, is_new=True)
RELAY = """\
import os, select, socket, sys
far = socket.create_connection(("127.0.0.1", int(sys.argv[1])))
while True:
    source = select.select([0, far.fileno()], [], [])[0][0]
    if not (data := os.read(source, 65536)):
        break
    far.sendall(data) if source == 0 else os.write(1, data)
"""


@pytest.fixture(scope="module")
def folder():
    with tempfile.TemporaryDirectory(prefix="sshd-", dir="/tmp") as name:
        yield Path(name)


@pytest.fixture(scope="module")
def server(folder, request):
    """It has the keys `signed` and `rsa`, and a certificate of `ca` for the former."""
    for name in "ca", "stale", "signed":
        sshd.make_key(folder / name)
    sshd.make_key(folder / "rsa", "-t", "rsa", "-b", "2048")
    sshd.make_key(folder / "ecdsa", "-t", "ecdsa")
    signing = ["ssh-keygen", "-qhs", "ca", "-I", "host", "-n", NAME, "signed.pub"]
    subprocess.run(signing, cwd=folder, check=True)
    (folder / "relay.py").write_text(RELAY)
    more = {"HostKey": f"{folder}/signed", "hostkey": f"{folder}/rsa"}
    more["HostCertificate"] = f"{folder}/signed-cert.pub"
    with sshd.running(folder, request, **more) as running:
        yield running


@pytest.fixture
def keys(folder, server):
    names = "signed", "rsa", "ca", "stale", "ecdsa"
    found = {name: " ".join((folder / f"{name}.pub").read_text().split()[:2]) for name in names}
    return found | {"by_ca": AUTHORITY + found["ca"], "by_stale": AUTHORITY + found["stale"]}


class Person:
    """A home whose configuration reaches every name through a ProxyCommand."""

    def __init__(self, home, folder, server, keys):
        self.home, self.keys, self.folder = home, keys, folder
        self.known, self.calls = home / ".ssh/known_hosts", home / "calls"
        self.relay = f"{sys.executable} -S {folder}/relay.py {server.port}"
        self.known.parent.mkdir(parents=True)
        self.configure()

    def configure(self, first="", proxy="true"):
        (self.home / ".ssh/config").write_text(
            f"{first.format(**self.keys)}\nHost *\nHostName {NAME}\n"
            f"IdentityFile {self.folder}/user\nUserKnownHostsFile {self.known}\n"
            f"ProxyCommand sh -c 'echo >>{self.calls}; {proxy} && exec {self.relay}'\n"
        )

    def knows(self, *names, host=NAME):
        lines = (self.keys[name].replace("ssh-", f"{host} ssh-", 1) for name in names)
        text = "".join(f"{line if host in line else f'{host} {line}'}\n" for line in lines)
        self.known.write_text(text)

    def settings(self, **more):
        return LoginSettings(home=self.home, transport=Transport.OPENSSH, **more)

    def login(self, history=NEW, **more):
        return self.settings(**more).login("node", history=history)

    @property
    def connections(self):
        return len(self.calls.read_text()) if self.calls.exists() else 0


@pytest.fixture
def me(tmp_path, folder, server, keys, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path / "me"))
    for name in "SSH_AUTH_SOCK", "ETCD_SITE":
        monkeypatch.delenv(name, raising=False)
    monkeypatch.chdir(tmp_path)
    return Person(tmp_path / "me", folder, server, keys)


def works(login):
    return client.run_once(login, "true", b"", NEVER) == (0, "", "")


def refusal(log_in):
    with pytest.raises(LoginError) as error:
        log_in()
    (finding,) = error.value.findings
    return finding


@pytest.mark.parametrize("name", ["signed", "rsa", "by_ca"])
def test_one_hashed_line_is_pinned_without_connecting(me, keys, name):
    me.knows(name)
    subprocess.run(["ssh-keygen", "-Hf", me.known], check=True, capture_output=True)
    login = me.login()
    assert (login.host, login.host_key, me.connections) == ("node", keys[name], 0)
    assert login.principal == (NAME if name == "by_ca" else "")
    assert works(login)


@pytest.mark.parametrize(
    ("lines", "pin"),
    [
        (["stale", "signed"], "signed"),
        (["ecdsa", "rsa"], "rsa"),
        (["by_stale", "signed"], "signed"),
        (["by_stale", "by_ca"], "by_ca"),
    ],
)
def test_of_several_lines_the_machine_shows_which_one_counts(me, keys, lines, pin):
    me.knows(*lines)
    assert (me.login().host_key, me.connections) == (keys[pin], 1)


def test_a_silent_machine_gets_the_preferred_line(me, keys):
    me.knows("by_ca", "rsa", "signed")
    me.configure(proxy="false")
    assert me.login().host_key == keys["signed"]


@pytest.mark.parametrize(
    ("option", "pin"),
    [
        ("KnownHostsCommand /bin/echo %H {signed}", "signed"),
        # The log has only the fingerprint of this CA, so the key in its certificate is pinned.
        ("KnownHostsCommand /bin/echo @cert-authority * {ca}", "signed"),
    ],
)
def test_a_command_may_vouch_for_the_key(me, keys, option, pin):
    me.configure(option)
    login = me.login()
    assert login.host_key == keys[pin]
    assert works(login)


def test_a_proxy_may_fill_known_hosts(me, keys):
    me.configure(proxy=f"echo {NAME} {keys['signed']} >{me.known}")
    assert (me.login().host_key, me.connections) == (keys["signed"], 1)


def test_a_ca_without_the_port_counts_as_for_ssh(me, keys):
    me.knows("by_ca")
    assert me.login(port=2222).host_key == keys["by_ca"]


def test_the_stacks_known_hosts_rules_out_other_sources(me, tmp_path):
    me.knows("signed")
    problem, _ = refusal(lambda: me.login(known_hosts=tmp_path / "team"))
    assert problem.endswith(f"is not in {tmp_path}/team")
    assert me.connections == 0


@pytest.mark.parametrize("file", [None, "a team"])
def test_the_advice_for_an_unknown_key_works_through_the_proxy(me, keys, tmp_path, file):
    me.configure("StrictHostKeyChecking no")
    more = {"known_hosts": file and tmp_path / file, "user": "root"}
    _, fix = refusal(lambda: me.login(**more))
    assert not me.known.exists()
    program, *words = shlex.split(re.search("`(ssh .*?)`", fix)[1])
    # It stands for the person, who answers yes.
    agreeing = ["-F", me.home / ".ssh/config", "-oStrictHostKeyChecking=accept-new"]
    subprocess.run([program, *agreeing, *words], check=True, timeout=NEVER)
    assert me.login(**more).host_key == keys["signed"]


@pytest.mark.parametrize(
    ("pin", "lines", "expected"),
    [
        ("signed", [], "signed"),
        ("signed", ["rsa", "by_ca"], "signed"),
        ("signed", ["stale", "signed"], "signed"),
        ("by_ca", ["signed"], "by_ca"),
        ("stale", ["signed"], "signed"),
    ],
)
def test_the_state_wins_unless_known_hosts_contradicts_it(me, keys, pin, lines, expected):
    me.knows(*lines)
    login = me.login(History(host_key=keys[pin], principal=NAME))
    assert (login.host_key, me.connections) == (keys[expected], 0)


@pytest.mark.parametrize(("pin", "line"), [("by_stale", "by_ca"), ("by_ca", "by_stale")])
def test_another_ca_replaces_the_pin_only_if_it_has_certified_the_machine(me, keys, pin, line):
    me.knows(line)
    assert me.login(History(host_key=keys[pin], principal=NAME)).host_key == keys["by_ca"]


@pytest.mark.parametrize("pin", ["stale", "by_stale"])
def test_a_revoked_pin_is_refused_until_another_key_is_trusted(me, keys, pin):
    revocation, history = f"@revoked * {keys['stale']}\n", History(host_key=keys[pin])
    me.known.write_text(revocation)
    problem, _ = refusal(lambda: me.login(history, trust_on_first_use=True))
    assert f"revoked the pinned key {fingerprint(keys['stale'])}" in problem
    me.known.write_text(f"{revocation}{NAME} {keys['rsa']}\n")
    assert me.login(history).host_key == keys["rsa"]
    assert refusal(lambda: me.settings().login("node", host_key=keys[pin]))[0] == problem


@pytest.mark.parametrize("pin", ["signed", "by_ca"])
def test_two_persons_get_equal_logins_for_a_machine_in_the_state(
    me, keys, tmp_path, folder, server, pin
):
    stack = {"bastion": Bastion(None, "gate", None), "private_key_file": Path("~/.ssh/team")}
    me.configure(f"Host node\nHostName 127.0.0.1\nPort {server.port}\nHostKeyAlias {NAME}")
    me.knows(pin)
    first = me.login(**stack)
    colleague = Person(tmp_path / "colleague", folder, server, keys)
    colleague.configure("User ada\nHostName other.invalid\nPort 2200\nIdentityFile ~/.ssh/ada")
    colleague.knows("rsa", host="[other.invalid]:2200")
    state = History(bastions=(first.bastion,)).with_host_key_of(first)
    assert colleague.login(state, **stack) == me.login(state, **stack) == first
    assert colleague.connections == 0
    assert works(first), "nobody has the stack's key file"


def test_a_machine_that_has_moved_needs_a_certificate_for_its_new_name(me, keys):
    moved = History(host_key=keys["by_ca"], principal="former.invalid", has_moved=True)
    assert me.login(moved).principal == "former.invalid"
    me.knows("by_ca")
    assert me.login(moved).principal == NAME


def test_a_first_use_is_learned_through_the_proxy(me, keys, tmp_path):
    login = me.login(trust_on_first_use=True)
    assert login.lacks_host_key
    learned = probe.attempt(login, "true", "", tmp_path).login
    assert learned.host_key == keys["signed"]
    refusal(lambda: me.login(History(is_complete=False), trust_on_first_use=True))


def test_the_offered_key_has_the_wanted_type_and_a_failed_proxy_is_quoted(me, keys):
    login = me.settings().declared_login({"host": "node"})
    assert probe.offered_key(login) == keys["signed"]
    assert probe.offered_key(login, "ssh-rsa") == keys["rsa"]
    me.configure(proxy="echo the token has expired >&2 && false")
    with pytest.raises(InspectionError, match="the token has expired"):
        probe.offered_key(login)


@pytest.mark.parametrize("pin", ["stale", "by_stale"])
def test_relogin_finds_a_changed_key_through_the_proxy(me, keys, pin):
    login = replace(me.login(History(host_key=keys[pin], principal=NAME)), sudo=False)
    assert trusted_keys([login], [fingerprint(keys["signed"])]) == {("node", 0): keys["signed"]}


def test_init_records_the_keys_of_a_jump_and_of_the_machine_behind_it(me, keys, server):
    me.configure(
        f"Host node\nHostName 127.0.0.1\nPort {server.port}\nProxyJump gate\nHost gate\nUser root"
    )
    logins = [me.settings().declared_login({"host": "node"})]
    with pytest.raises(ReportedError, match="add --host-key"):
        trust.establish(me.settings(), logins, ["SHA256:another"])
    trust.establish(me.settings(), logins, [fingerprint(keys["signed"])])
    names = NAME, f"[127.0.0.1]:{server.port}"
    assert me.known.read_text() == "".join(f"{name} {keys['signed']}\n" for name in names)


@pytest.mark.parametrize(
    ("lines", "option"), [(["by_ca"], ""), ([], "KnownHostsCommand /bin/echo %H {signed}")]
)
def test_init_does_not_ask_for_what_is_trusted_otherwise(me, lines, option):
    me.knows(*lines)
    me.configure(option)
    before = me.known.read_text()
    trust.establish(
        me.settings(), [me.settings().declared_login({"host": "node"})], ["SHA256:another"]
    )
    assert me.known.read_text() == before


@pytest.mark.parametrize("written", ["keys/team", "~/team"])
def test_the_stacks_key_file_is_found_from_below_the_project(
    me, folder, tmp_path, monkeypatch, written
):
    (tmp_path / "Pulumi.yaml").touch()
    (tmp_path / "keys").mkdir()
    (tmp_path / written.replace("~", "me")).symlink_to(folder / "user")
    monkeypatch.chdir(tmp_path / "keys")
    config = me.home / ".ssh/config"
    config.write_text(config.read_text().replace("/user\n", "/stale\n"))
    me.knows("signed")
    assert not works(me.login())
    assert works(me.login(private_key_file=Path(written)))


def test_a_command_without_a_stack_follows_its_advice_with_any_key(me, folder, tmp_path):
    me.knows("signed")
    flags = "HOST", ["node"], None, None, str(folder / "user")
    with pytest.raises(ReportedError, match="Fix: add --ssh-transport openssh"):
        connection_flags.machines(*flags)
    (node,), proposed = connection_flags.machines(*flags, "openssh")
    assert works(node.login)
    assert Path(proposed["ansible_ssh_private_key_file"]).samefile(folder / "user")
