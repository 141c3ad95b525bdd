"""Logins: keys, host keys and bastions, with the real OpenSSH programs."""

import dataclasses
import os
import shutil
import socket
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest

from etcd_component.ssh import Bastion, LoginError, LoginSettings, agent_answers, dial

MakeKey = Callable[..., Path]


def public(file: Path) -> str:
    """Type and key, as a host key is pinned."""
    return " ".join(file.with_name(f"{file.name}.pub").read_text().split()[:2])


def login_findings(
    access: LoginSettings, host: str = "10.10.10.10", **more: object
) -> list[tuple[str, str]]:
    with pytest.raises(LoginError) as refusal:
        access.login(host, **more)  # type: ignore[arg-type]
    return list(refusal.value.findings)


@pytest.fixture
def key(make_key: MakeKey) -> Path:
    return make_key()


@pytest.fixture
def access(tmp_path: Path, key: Path) -> LoginSettings:
    """LoginSettings with one key and an empty file of host keys."""
    known_hosts = tmp_path / "known_hosts"
    known_hosts.touch()
    return LoginSettings(home=tmp_path, private_key_file=key, known_hosts=known_hosts)


@pytest.fixture
def unchecked(access: LoginSettings) -> LoginSettings:
    return dataclasses.replace(access, check_host_keys=False)


# --- private keys


def test_a_login_contains_the_key(unchecked: LoginSettings, key: Path) -> None:
    login = unchecked.login("10.10.10.10")
    assert login.private_key == key.read_text()
    assert (login.host, login.port, login.user, login.agent) == ("10.10.10.10", 22, "root", False)


def test_arguments_override_the_settings(unchecked: LoginSettings, make_key: MakeKey) -> None:
    other = make_key("other")
    login = unchecked.login("h", port=2222, user="dba", sudo=True, private_key_file=other)
    assert (login.port, login.user, login.sudo) == (2222, "dba", True)
    assert login.private_key == other.read_text()


@pytest.mark.parametrize(
    ("user", "configured", "argument", "sudo"),
    [
        ("root", None, None, False),
        ("root", True, True, False),
        ("dba", None, None, True),
        ("dba", False, None, False),
        ("dba", False, True, True),
        ("dba", True, False, False),
    ],
)
def test_sudo_is_used_unless_the_login_is_root(
    unchecked: LoginSettings, user: str, configured: bool | None, argument: bool | None, sudo: bool
) -> None:
    access = dataclasses.replace(unchecked, sudo=configured)
    assert access.login("h", user=user, sudo=argument).sudo is sudo


def test_a_private_key_can_be_text(tmp_path: Path, key: Path) -> None:
    access = LoginSettings(home=tmp_path, private_key=key.read_text(), check_host_keys=False)
    assert access.login("h").private_key == key.read_text()


def test_a_private_key_with_other_characters_than_ascii_is_refused(
    unchecked: LoginSettings, key: Path
) -> None:
    text = key.read_text().replace("KEY-----\n", "KEY-----\né", 1)
    ((problem, fix),) = login_findings(
        dataclasses.replace(unchecked, private_key_file=None, private_key=text)
    )
    assert problem.endswith("is not a private key")
    assert fix == "use one in OpenSSH or PEM format"


@pytest.mark.parametrize("kind", ["ed25519", "ecdsa", "rsa"])
def test_an_encrypted_key_needs_its_passphrase(
    unchecked: LoginSettings, make_key: MakeKey, kind: str
) -> None:
    locked = make_key("locked", kind, "open sesame")
    access = dataclasses.replace(unchecked, private_key_file=locked)
    ((problem, fix),) = login_findings(access)
    assert problem == f"{locked} is encrypted, and no passphrase is set"
    assert "etcd:sshPrivateKeyPassphrase" in fix
    login = dataclasses.replace(access, passphrase="open sesame").login("h")
    assert login.private_key_passphrase == "open sesame"


def test_an_encrypted_pem_key_is_recognised(unchecked: LoginSettings, make_key: MakeKey) -> None:
    file = make_key("pem", "rsa")
    command = ["ssh-keygen", "-q", "-p", "-m", "PEM", "-N", "open sesame", "-f", str(file)]
    subprocess.run(command, check=True, capture_output=True)
    ((problem, _),) = login_findings(dataclasses.replace(unchecked, private_key_file=file))
    assert "is encrypted" in problem


def test_an_unencrypted_key_has_no_passphrase(unchecked: LoginSettings) -> None:
    # The provider would refuse the key.
    login = dataclasses.replace(unchecked, passphrase="of another key").login("h")
    assert login.private_key_passphrase is None


@pytest.mark.parametrize(
    ("content", "problem"),
    [
        (None, "private key file {} not found"),
        ("ssh-ed25519 AAAA me", "{} is a public key"),
        ("ecdsa-sha2-nistp256 AAAA me", "{} is a public key"),
        ("-----BEGIN PUBLIC KEY-----\nAA\n-----END PUBLIC KEY-----", "{} is a public key"),
        ("PuTTY-User-Key-File-3: ssh-ed25519", "{} is a key in PuTTY's format"),
        ("hello", "{} is not a private key"),
        ("", "{} is not a private key"),
        ("\0\xff", "{} is not a private key"),
        (
            "-----BEGIN OPENSSH PRIVATE KEY----- AA -----END OPENSSH PRIVATE KEY-----",
            "{} has lost its line breaks",
        ),
    ],
)
def test_an_unsupported_key_file_is_refused_with_the_reason(
    unchecked: LoginSettings, tmp_path: Path, content: str | None, problem: str
) -> None:
    file = tmp_path / "key file"
    if content is not None:
        file.write_text(content)
    ((reason, fix),) = login_findings(dataclasses.replace(unchecked, private_key_file=file))
    assert reason == problem.format(file)
    assert fix


def test_a_directory_is_refused_as_a_key(unchecked: LoginSettings, tmp_path: Path) -> None:
    ((problem, _),) = login_findings(dataclasses.replace(unchecked, private_key_file=tmp_path))
    assert "cannot be read (Is a directory)" in problem


@pytest.mark.parametrize("name", ["id_ed25519", "id_ecdsa", "id_rsa"])
def test_the_default_key_files_of_ssh_are_used(tmp_path: Path, key: Path, name: str) -> None:
    (tmp_path / ".ssh").mkdir()
    shutil.copy(key, tmp_path / ".ssh" / name)
    assert (
        LoginSettings(home=tmp_path, check_host_keys=False).login("h").private_key
        == key.read_text()
    )


def test_a_missing_key_is_reported_with_all_settings_for_one(tmp_path: Path) -> None:
    ((problem, fix),) = login_findings(LoginSettings(home=tmp_path, check_host_keys=False))
    assert f"{tmp_path}/.ssh has none of id_ed25519, id_ecdsa, id_rsa" in problem
    for setting in (
        "etcd:sshPrivateKeyFile",
        "etcd:sshPrivateKey,",
        "ssh-add",
        "ansible_ssh_private",
    ):
        assert setting in fix


# --- the agent


def test_an_agent_that_has_keys_is_used(agent: Path, tmp_path: Path, key: Path) -> None:
    environ = {**os.environ, "SSH_AUTH_SOCK": str(agent)}
    subprocess.run(["ssh-add", "-q", str(key)], check=True, env=environ)
    login = LoginSettings(home=tmp_path, agent_socket=str(agent), check_host_keys=False).login("h")
    assert login.agent
    assert login.private_key is None


def test_an_agent_without_keys_is_ignored(agent: Path, tmp_path: Path, key: Path) -> None:
    (tmp_path / ".ssh").mkdir()
    shutil.copy(key, tmp_path / ".ssh" / "id_rsa")
    login = LoginSettings(home=tmp_path, agent_socket=str(agent), check_host_keys=False).login("h")
    assert not login.agent
    assert login.private_key == key.read_text()


def test_a_dead_agent_does_not_answer(tmp_path: Path) -> None:
    path = tmp_path / "dead"
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(str(path))
    assert not agent_answers(str(path))
    assert not agent_answers(str(tmp_path / "missing"))


# --- host keys


def known_hosts_file(access: LoginSettings) -> Path:
    assert access.known_hosts is not None
    return access.known_hosts


def learn(access: LoginSettings, *lines: str) -> None:
    with known_hosts_file(access).open("a") as file:
        file.writelines(f"{line}\n" for line in lines)


def test_the_host_key_is_that_of_known_hosts(access: LoginSettings, key: Path) -> None:
    learn(access, f"10.10.10.10 {public(key)} a comment")
    assert access.login("10.10.10.10").host_key == public(key)


def test_host_keys_are_looked_up_by_host_and_port(access: LoginSettings, make_key: MakeKey) -> None:
    usual, other = public(make_key("usual")), public(make_key("other"))
    learn(access, f"h {usual}", f"[h]:2222 {other}")
    assert access.login("h").host_key == usual
    assert access.login("h", port=2222).host_key == other


def test_hashed_names_patterns_and_ipv6_are_found(access: LoginSettings, key: Path) -> None:
    learn(access, f"hashed.example.com {public(key)}")
    command = ["ssh-keygen", "-q", "-H", "-f", str(known_hosts_file(access))]
    subprocess.run(command, check=True, capture_output=True)
    assert "hashed" not in known_hosts_file(access).read_text()
    learn(access, f"*.lab {public(key)}", f"fd00::1,[fd00::1]:2222 {public(key)}")
    for host in ("hashed.example.com", "n1.lab", "fd00::1"):
        assert access.login(host).host_key == public(key)
    assert access.login("fd00::1", port=2222).host_key == public(key)


def test_the_preferred_type_of_host_key_is_used(access: LoginSettings, make_key: MakeKey) -> None:
    keys = {kind: public(make_key(kind, kind)) for kind in ("rsa", "ecdsa", "ed25519")}
    learn(access, f"h {keys['rsa']}", f"h {keys['ecdsa']}")
    assert access.login("h").host_key == keys["ecdsa"]
    learn(access, f"h {keys['ed25519']}")
    assert access.login("h").host_key == keys["ed25519"]


def test_an_unknown_host_key_is_reported_with_the_command_to_add_it(access: LoginSettings) -> None:
    ((problem, fix),) = login_findings(access, port=2222)
    file = known_hosts_file(access)
    assert problem == f"the host key of 10.10.10.10 port 2222 is not in {file}"
    assert f"`ssh-keyscan -t ed25519,ecdsa -p 2222 10.10.10.10 >> {file}`" in fix
    assert "compare the fingerprint" in fix


def test_a_missing_known_hosts_file_is_empty(access: LoginSettings, tmp_path: Path) -> None:
    absent = dataclasses.replace(access, known_hosts=None)
    ((problem, _),) = login_findings(absent)
    assert problem.endswith(f"is not in {tmp_path}/.ssh/known_hosts")


@pytest.mark.parametrize(
    ("line", "problem"),
    [
        ("h {rsa}", "has only an RSA host key for h port 22"),
        ("@revoked h {ed}", "has only revoked host keys of h port 22"),
        ("h {ed}\n@revoked * {ed}", "has only revoked host keys of h port 22"),
        ("@cert-authority h {ed}", "has only a certificate authority for h port 22"),
    ],
)
def test_an_unsupported_host_key_is_reported_with_the_reason(
    access: LoginSettings, make_key: MakeKey, line: str, problem: str
) -> None:
    learn(access, line.format(rsa=public(make_key("r", "rsa")), ed=public(make_key("e"))))
    ((reason, fix),) = login_findings(access, "h")
    assert problem in reason
    assert ("ssh-keyscan -t ed25519,ecdsa -p 22 h" in fix) == ("revoked" in line)
    assert ("sshTransport: openssh" in fix) == ("revoked" not in line)


def test_another_key_than_the_revoked_one_is_used(access: LoginSettings, make_key: MakeKey) -> None:
    old, new = public(make_key("old")), public(make_key("new", "ecdsa"))
    learn(access, f"h {old}", f"@revoked h {old}", f"h {new}")
    assert access.login("h").host_key == new


def test_a_host_with_one_known_key_is_not_contacted(
    access: LoginSettings, make_key: MakeKey, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(dial, "host_keys", lambda *_: pytest.fail("the host was contacted"))
    learn(access, f"h {public(make_key('e'))}")
    assert access.login("h").host_key


def test_without_host_key_checking_a_login_has_no_host_key(unchecked: LoginSettings) -> None:
    assert unchecked.login("h").host_key is None


def test_a_missing_key_and_host_key_are_reported_together(access: LoginSettings) -> None:
    findings = login_findings(access, private_key_file=Path("/nowhere"))
    assert [problem.split()[1] for problem, _ in findings] == ["key", "host"]


# --- the bastion


def behind(access: LoginSettings, private_key_file: Path | None = None) -> LoginSettings:
    return dataclasses.replace(access, bastion=Bastion("ops", "gate", 2222, private_key_file))


def test_a_bastion_has_its_own_login(access: LoginSettings, make_key: MakeKey) -> None:
    own, inner, outer = make_key("own"), make_key("inner"), make_key("outer")
    learn(access, f"[gate]:2222 {public(outer)}", f"h {public(inner)}")
    login = behind(access, own).login("h", user="dba")
    assert login.bastion is not None
    assert (login.bastion.host, login.bastion.port, login.bastion.user) == ("gate", 2222, "ops")
    assert (login.bastion.sudo, login.bastion.bastion) == (False, None)
    assert login.bastion.private_key == own.read_text()
    assert (login.bastion.host_key, login.host_key) == (public(outer), public(inner))


def test_a_bastion_uses_the_key_of_the_node_by_default(access: LoginSettings, key: Path) -> None:
    hop = behind(dataclasses.replace(access, check_host_keys=False)).login("h").bastion
    assert hop is not None
    assert hop.private_key == key.read_text()


def test_the_command_for_a_host_key_goes_through_the_bastion(access: LoginSettings) -> None:
    (_, inner), (_, outer) = login_findings(behind(access), "h")
    file = known_hosts_file(access)
    assert f"`ssh -p 2222 ops@gate ssh-keyscan -t ed25519,ecdsa -p 22 h >> {file}`" in inner
    assert f"`ssh-keyscan -t ed25519,ecdsa -p 2222 gate >> {file}`" in outer


def test_the_repr_of_access_and_login_has_no_secret(unchecked: LoginSettings) -> None:
    access = dataclasses.replace(unchecked, private_key="a key", passphrase="a phrase")
    for printed in (repr(access), repr(access.login("h"))):
        assert "a key" not in printed
        assert "a phrase" not in printed
        assert "PRIVATE KEY" not in printed


def test_missing_openssh_is_reported(
    access: LoginSettings, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PATH", "")
    findings = login_findings(access)
    assert findings == [
        ("ssh-keygen is not installed on this machine", "install the OpenSSH client")
    ]
