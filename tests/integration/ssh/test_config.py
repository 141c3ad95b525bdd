"""Logins with `~/.ssh/config`, resolved by the real `ssh -G`."""

import contextlib
import dataclasses
import socket
import textwrap
import threading
from collections.abc import Callable
from pathlib import Path

import pytest

from etcd_component.inventory.stack_config import BuildContext
from etcd_component.ssh import Bastion, Login, LoginError, LoginSettings, dial
from etcd_component.ssh.settings import config
from etcd_component.ssh.workstation import tools
from tests.support.running.waiting import NEVER
from tests.unit.helpers.codes import Code
from tests.unit.helpers.model.loading import load_clusters

MakeKey = Callable[..., Path]
Configured = Callable[..., LoginSettings]


@pytest.fixture
def configured(tmp_path: Path, make_key: MakeKey) -> Configured:
    """LoginSettings with this `~/.ssh/config`, a default key and no agent."""
    folder = tmp_path / ".ssh"
    folder.mkdir()
    make_key(".ssh/id_ed25519")

    def write(text: str, **more: object) -> LoginSettings:
        (folder / "config").write_text(textwrap.dedent(text))
        return LoginSettings(home=tmp_path, **{"check_host_keys": False, **more})  # type: ignore[arg-type]

    return write


def login_url(login: Login) -> str:
    """The login as `user@host:port`."""
    return f"{login.user}@{login.host}:{login.port}"


def login_findings(access: LoginSettings, host: str, **more: object) -> list[tuple[str, str]]:
    with pytest.raises(LoginError) as refusal:
        access.login(host, **more)  # type: ignore[arg-type]
    return list(refusal.value.findings)


def public(file: Path) -> str:
    return " ".join(file.with_name(f"{file.name}.pub").read_text().split()[:2])


def test_a_login_has_the_values_of_the_configuration(
    configured: Configured, tmp_path: Path, make_key: MakeKey
) -> None:
    key = make_key("own key")
    access = configured(
        f"""
        Host n1
            HostName 10.10.10.10
            User admin
            Port 2222
            IdentityFile "{key}"
        """
    )
    login = access.login("n1")
    assert login_url(login) == "admin@10.10.10.10:2222"
    assert login.sudo
    assert login.private_key == key.read_text()
    assert login.bastion is None


@pytest.mark.parametrize(
    ("pattern", "name", "url"),
    [
        ("DB1", "DB1", "ops@192.0.2.77:2200"),
        ("other DB*", "DB1", "ops@192.0.2.77:2200"),
        ("Db_1", "Db_1", "ops@192.0.2.77:2200"),
        ("db1", "DB1", "ops@192.0.2.77:2200"),
        ("DB2", "DB1", "root@db1:22"),
    ],
)
def test_an_alias_of_the_inventory_may_have_capitals(
    configured: Configured, pattern: str, name: str, url: str
) -> None:
    access = configured(f"Host {pattern}\n HostName 192.0.2.77\n User ops\n Port 2200\n")
    tree = {"etcd": {"hosts": {"192.0.2.10": {"etcd_seq": 1, "ansible_host": name}}}}
    (cluster,), _ = load_clusters(tree, context=BuildContext(login_settings=access))
    assert login_url(cluster.instances[0].node.login) == url


def test_a_host_without_configuration_has_the_defaults(
    configured: Configured, tmp_path: Path
) -> None:
    login = configured("Host other\n  User admin\n").login("10.10.10.10")
    assert login_url(login) == "root@10.10.10.10:22"
    assert login.private_key == (tmp_path / ".ssh" / "id_ed25519").read_text()


def test_inventory_and_settings_override_the_configuration(
    configured: Configured, make_key: MakeKey
) -> None:
    text = f"Host *\n  User bob\n  Port 2222\n  IdentityFile {make_key('theirs')}\n"
    own = make_key("own")
    assert login_url(configured(text).login("h")) == "bob@h:2222"
    login = configured(text, user="dba", port=22, private_key_file=own).login("h")
    assert (login_url(login), login.private_key) == ("dba@h:22", own.read_text())
    assert login_url(configured(text, user="dba").login("h", user="eve", port=23)) == "eve@h:23"
    assert configured(text, private_key=own.read_text()).login("h").private_key == own.read_text()


def test_match_user_applies_to_the_user_of_the_inventory(configured: Configured) -> None:
    access = configured("Match user admin\n  Port 2222\n")
    assert access.login("h").port == 22
    assert access.login("h", user="admin").port == 2222


def test_included_files_are_read(configured: Configured, tmp_path: Path) -> None:
    (tmp_path / "more").write_text("Host n1\n  HostName 10.10.10.10\n")
    access = configured(f"Include {tmp_path}/more\nHost *\n  User admin\n")
    assert login_url(access.login("n1")) == "admin@10.10.10.10:22"


def test_tilde_and_tokens_in_paths_are_expanded(configured: Configured, make_key: MakeKey) -> None:
    key = make_key(".ssh/n1-bob-2222")
    access = configured("IdentityFile ~/.ssh/%n-%r-%p\nHost n1\n  User bob\n  Port 2222\n")
    assert access.login("n1").private_key == key.read_text()


def test_tokens_for_this_machine_are_expanded(
    configured: Configured, make_key: MakeKey, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(socket, "gethostname", lambda: "desk.example")
    key = make_key(".ssh/desk-desk.example")
    access = configured("IdentityFile ~/.ssh/%L-%l\n")
    assert access.login("n1").private_key == key.read_text()


def test_the_first_usable_identity_file_is_used(configured: Configured, make_key: MakeKey) -> None:
    locked, second = make_key("locked", passphrase="open sesame"), make_key("second")
    text = f"Host *\n  IdentityFile /missing\n  IdentityFile {locked}\n  IdentityFile {second}\n"
    assert configured(text).login("h").private_key == second.read_text()
    login = configured(text, passphrase="open sesame").login("h")
    assert login.private_key == locked.read_text()


def test_missing_identity_files_are_reported(configured: Configured) -> None:
    ((problem, _),) = login_findings(configured("IdentityFile /nowhere/key\n"), "h")
    assert "/nowhere has none of key" in problem


def test_a_path_that_is_too_long_is_ignored(configured: Configured, tmp_path: Path) -> None:
    long = "x" * 300
    access = configured(
        f"Include {long}\nCertificateFile ~/{long}\nIdentityFile ~/{long}\n"
        f"IdentityFile ~/.ssh/id_ed25519\nUserKnownHostsFile {tmp_path}/{long}\n"
    )
    assert access.login("h").private_key == (tmp_path / ".ssh" / "id_ed25519").read_text()
    ((problem, _),) = login_findings(dataclasses.replace(access, check_host_keys=True), "h")
    assert problem == f"the host key of h port 22 is not in {tmp_path / long}"


def test_an_invalid_configuration_is_reported_with_the_message_of_ssh(
    configured: Configured,
) -> None:
    ((problem, fix),) = login_findings(configured("Host h\n  User me\n  Prot 22\n"), "h")
    assert problem.startswith("`ssh -G h` failed: ")
    assert "ssh -G h" in fix


def test_without_ssh_the_configuration_is_ignored(
    configured: Configured, monkeypatch: pytest.MonkeyPatch
) -> None:
    access = configured("Host *\n  User bob\n")
    monkeypatch.setenv("PATH", "")
    assert login_url(access.login("h")) == "root@h:22"


@pytest.fixture
def programs(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The programs that were run."""
    names: list[str] = []
    real = tools.run

    def run(*command: str, **more: str) -> object:
        names.append(command[0])
        return real(*command, **more)  # type: ignore[arg-type]

    monkeypatch.setattr(tools, "run", run)
    return names


@pytest.mark.parametrize(
    ("system", "included", "runs_ssh"),
    [
        (None, None, False),
        ("Host *\n  SendEnv LANG\n  HashKnownHosts yes\n", None, False),
        ("Include {}/more.d/*.conf\nHost *\n", None, False),
        ("Include more.d/*.conf\nHost *\n", "Host *\n  ForwardAgent no\n", False),
        ("Include more.d/*.conf\nHost *\n", "Host *\n  user = me\n", True),
        ("Include ~/more.conf\n", None, True),
        ("Include system\n", None, True),  # an endless recursion
        ("Match all\n  ProxyJump gate\n", None, True),
        ("CanonicalizeHostname yes\n", None, True),
    ],
)
def test_ssh_is_only_run_for_a_configuration_with_relevant_keywords(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    programs: list[str],
    system: str | None,
    included: str | None,
    runs_ssh: bool,
) -> None:
    file = tmp_path / "system"
    monkeypatch.setattr(config, "SYSTEM_FILE", file)
    if system is not None:
        file.write_text(system.format(tmp_path))
    (tmp_path / "more.d").mkdir()
    if included is not None:
        (tmp_path / "more.d" / "1.conf").write_text(included)
    with contextlib.suppress(LoginError):  # ssh refuses a file that includes itself
        config.read_host_config("h", port=None, user=None, home=tmp_path)
    assert {*programs} == ({"ssh"} if runs_ssh else set())


def test_ssh_is_run_once_for_each_host(configured: Configured, programs: list[str]) -> None:
    access = configured("Host *\n  User bob\n")
    for host in ("h", "h", "i", "h"):
        access.login(host)
    assert programs == ["ssh", "ssh"]


# --- bastions


def test_a_proxyjump_is_a_bastion(configured: Configured, make_key: MakeKey) -> None:
    key = make_key("gate key")
    access = configured(
        f"""
        Host gate
            HostName 192.0.2.1
            User ops
            IdentityFile "{key}"
        Host 10.10.10.*
            ProxyJump gate
        """
    )
    login = access.login("10.10.10.10")
    assert login.bastion is not None
    assert login_url(login) == "root@10.10.10.10:22"
    assert login_url(login.bastion) == "ops@192.0.2.1:22"
    assert login.bastion.private_key == key.read_text()
    assert login.private_key != key.read_text()


def test_tokens_in_a_proxyjump_are_expanded(configured: Configured) -> None:
    text = "Host n1\n  HostName n1.example\n  User dba\n  ProxyJump %n.%h.%r.%p.jump:2222\n"
    bastion = configured(text).login("n1").bastion
    assert bastion
    assert login_url(bastion) == "root@n1.n1.example.dba.22.jump:2222"


@pytest.mark.parametrize("text", ["ops@192.0.2.1:2222", "ssh://ops@192.0.2.1:2222"])
def test_a_proxyjump_can_have_user_and_port(configured: Configured, text: str) -> None:
    bastion = configured(f"Host h\n  ProxyJump {text}\n").login("h").bastion
    assert bastion is not None
    assert login_url(bastion) == "ops@192.0.2.1:2222"


def test_a_bastion_without_identity_files_uses_the_key_of_the_node(
    configured: Configured, make_key: MakeKey
) -> None:
    own = make_key("own")
    bastion = configured("Host h\n  ProxyJump gate\n", private_key_file=own).login("h").bastion
    assert bastion is not None
    assert bastion.private_key == own.read_text()


def test_the_bastion_of_the_stack_overrides_a_proxyjump(configured: Configured) -> None:
    text = "Host h\n  ProxyJump a,b\nHost gate\n  HostName 192.0.2.1\n  User ops\n  Port 2222\n"
    stack_bastion = Bastion(user=None, host="gate", port=None, private_key_file=None)
    bastion = configured(text, bastion=stack_bastion).login("h").bastion
    assert bastion is not None
    assert login_url(bastion) == "ops@192.0.2.1:2222"
    override = dataclasses.replace(stack_bastion, user="me", port=22)
    bastion = configured(text, bastion=override).login("h").bastion
    assert bastion is not None
    assert login_url(bastion) == "me@192.0.2.1:22"


@pytest.mark.parametrize(
    "text",
    [
        "Host h\n  ProxyJump outer,ops@inner\n",
        "Host h\n  ProxyJump ops@inner\nHost inner\n  ProxyJump outer\n",
    ],
)
def test_two_bastions_are_refused_with_the_other_transport(
    configured: Configured, text: str
) -> None:
    ((problem, fix),) = login_findings(configured(text), "h")
    assert "h is behind several bastions (outer and inner)" in problem
    assert fix == "set etcd:sshTransport: openssh, so that your own `ssh` connects"


@pytest.mark.parametrize("option", ["KnownHostsCommand /bin/true", "VerifyHostKeyDNS yes"])
def test_other_sources_of_host_keys_need_openssh(configured: Configured, option: str) -> None:
    ((problem, fix),) = login_findings(configured(f"{option}\n", check_host_keys=True), "h")
    assert (problem.split()[-1], fix) == (option.split(maxsplit=1)[0], Code("use-openssh"))


def test_a_proxycommand_is_refused(configured: Configured) -> None:
    ((problem, fix),) = login_findings(
        configured("Host h\n  ProxyCommand ssh -W %h:%p gate\n"), "h"
    )
    assert "the SSH configuration of h has a ProxyCommand" in problem
    assert fix == Code("use-openssh")
    text = "Host h\n  ProxyJump gate\nHost gate\n  ProxyCommand connect %h\n"
    ((problem, _),) = login_findings(configured(text), "h")
    assert "the SSH configuration of gate has a ProxyCommand" in problem


def test_proxyjump_none_is_a_direct_connection(configured: Configured) -> None:
    text = "Host h\n  ProxyJump none\nHost *\n  ProxyJump gate\n"
    assert configured(text).login("h").bastion is None


# --- host keys


def test_host_keys_are_read_from_the_configured_files(
    configured: Configured, tmp_path: Path, make_key: MakeKey
) -> None:
    first, second, system = make_key("first"), make_key("second"), make_key("system")
    for name, key in (("one", first), ("two", second), ("all", system)):
        (tmp_path / f"known-{name}").write_text(f"{name} {public(key)}\n")
    known = tmp_path / "known-"
    access = configured(
        f"UserKnownHostsFile {known}one {known}two\nGlobalKnownHostsFile {known}all\n",
        check_host_keys=True,
    )
    for name, key in (("one", first), ("two", second), ("all", system)):
        assert access.login(name).host_key == public(key)
    ((problem, fix),) = login_findings(access, "h")
    assert problem.endswith(f"is not in {known}one")
    assert f">> {known}one`" in fix
    named = dataclasses.replace(access, known_hosts=tmp_path / "known-two")
    assert login_findings(named, "all")
    assert named.login("two").host_key == public(second)


def test_a_host_key_alias_applies_to_any_port(
    configured: Configured, tmp_path: Path, make_key: MakeKey
) -> None:
    key = make_key("host")
    text = "Host n1\n  HostName 10.10.10.10\n  Port 2222\n  HostKeyAlias n1.lab\n"
    access = configured(text, check_host_keys=True)
    ((problem, fix),) = login_findings(access, "n1")
    assert "the host key of n1.lab" in problem
    assert "ssh-keyscan -t ed25519,ecdsa -p 2222 10.10.10.10 | sed 's/^[^ ]*/n1.lab/' >>" in fix
    (tmp_path / ".ssh" / "known_hosts").write_text(f"n1.lab {public(key)}\n")
    assert access.login("n1").host_key == public(key)


def test_the_host_key_that_the_host_offers_is_used(
    configured: Configured, tmp_path: Path, make_key: MakeKey, monkeypatch: pytest.MonkeyPatch
) -> None:
    old, new = public(make_key("old")), public(make_key("new"))
    rsa = public(make_key("rsa", "rsa"))
    known = tmp_path / ".ssh" / "known_hosts"
    shown, arguments = tmp_path / "shown", tmp_path / "arguments"
    script = tmp_path / "bin" / "ssh-keyscan"
    script.parent.mkdir()
    script.write_text(f'#!/bin/sh\necho "$*" >{arguments}\ncat {shown}\n')
    script.chmod(0o755)
    monkeypatch.setenv("PATH", str(script.parent), prepend=":")
    access = configured("", check_host_keys=True)
    known.write_text("".join(f"h {key}\n" for key in (rsa, old, new)))
    for offered, pinned in (
        ([new], new),
        ([old], old),
        (["ssh-ed25519 AAAA"], old),  # changed: the login will be refused
        ([], old),  # the host is unreachable
    ):
        shown.write_text("# h:22 SSH-2.0\n" + "".join(f"h {key}\n" for key in offered))
        assert access.login("h").host_key == pinned
    assert arguments.read_text().split() == ["-T", "2", "-t", "ed25519", "-p", "22", "h"]


class Offering:
    """A port that sends the first packets of an SSH server, then closes the connection."""

    def __init__(self, *packets: bytes) -> None:
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.port = self._listener.getsockname()[1]
        self._packets = packets
        threading.Thread(target=self._serve, daemon=True).start()

    def _serve(self) -> None:
        while True:
            connection, _ = self._listener.accept()
            with connection:
                connection.recv(len(dial._GREETING))
                connection.sendall(b"".join(self._packets))


def key_exchange(*types: str) -> bytes:
    """The first packet of a server that has host keys of these types."""
    lists = b"".join(
        len(names).to_bytes(4, "big") + names
        for names in (b"curve25519-sha256", ",".join(types).encode())
    )
    body = bytes([4, 20]) + bytes(16) + lists + bytes(40)
    return len(body).to_bytes(4, "big") + body


BANNER = b"a greeting\r\nSSH-2.0-OpenSSH_9.2\r\n"
ED, EC = "ssh-ed25519", "ecdsa-sha2-nistp256"


@pytest.mark.parametrize(
    ("packets", "pinned"),
    [
        ([BANNER, key_exchange("rsa-sha2-512", EC, ED)], ED),
        ([BANNER, key_exchange("rsa-sha2-512", EC)], EC),
        ([BANNER, key_exchange("rsa-sha2-512")], ED),  # no type in common with known_hosts
        ([BANNER, key_exchange(EC)[:30]], ED),
        ([BANNER, b"\0\0\0\x02\4\5"], ED),
        ([BANNER], ED),
        ([b"HTTP/1.1 400 Bad Request\r\n"], ED),
    ],
)
def test_the_host_key_has_the_preferred_type_that_the_host_offers(
    configured, tmp_path, make_key, monkeypatch, packets, pinned
):
    monkeypatch.setattr(dial, "_OFFER_SECONDS", NEVER)
    keys = {ED: public(make_key("ed")), EC: public(make_key("ec", "ecdsa"))}
    port = Offering(*packets).port
    known = tmp_path / ".ssh" / "known_hosts"
    known.write_text("".join(f"[127.0.0.1]:{port} {keys[kind]}\n" for kind in (EC, ED)))
    access = configured("", check_host_keys=True)
    assert access.login("127.0.0.1", port=port).host_key == keys[pinned]


@pytest.mark.parametrize(
    ("end", "login"),
    [
        ("", "root@192.0.2.10:22"),
        ("Match final all\n  ServerAliveInterval 30", "dba@192.0.2.10:2200"),
        ("Host *\n  CanonicalizeHostname yes", "dba@192.0.2.10:2200"),
    ],
)
def test_a_second_pass_of_ssh_finds_the_block_of_the_host_name(configured, tmp_path, end, login):
    text = "Host dcs1\n HostName 192.0.2.10\nHost 192.0.2.*\n User dba\n Port 2200\n"
    access = configured(f"{text} UserKnownHostsFile /known\n{end}")
    assert login_url(access.login("dcs1")) == login
    found = config.read_host_config("dcs1", port=None, user=None, home=tmp_path)
    assert found.known_hosts == ((Path("/known"),) if end else ())


def test_the_user_is_root_if_neither_pass_sets_one(configured):
    access = configured("Match final all\n  Port 2200")
    assert login_url(access.login("192.0.2.10")) == "root@192.0.2.10:2200"
