"""Installing a new certificate: complete, and only if the other members accept it."""

from __future__ import annotations

import base64
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from dev.authority import Authority
from etcd_component.agent.decide.node_state import JOINED
from etcd_component.agent.member.installation import drift
from etcd_component.agent.pki import certificate_trial, tls
from etcd_component.agent.pki.certificate_trial import dropped_authorities, rejection_reason
from etcd_component.agent.runtime import frame
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.runtime.options import TlsOptions
from etcd_component.etcd_api.errors import ApiError, ConnectionRefused
from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.pki import certificates
from etcd_component.shared.pki.certificates import LOGIN_UNIT
from tests.support.certificates.expiry import redated
from tests.unit.agent.fake_machine import Machine
from tests.unit.agent.installed import as_input, install_tls
from tests.unit.helpers.codes import Code

__all__ = ["install_tls"]

if TYPE_CHECKING:
    from collections.abc import Callable


def der(length: int, head: bytes) -> bytes:
    return b"\x30" + head + b"x" * length


@pytest.mark.parametrize(
    "crl",
    [
        der(0, b"\x00"),
        der(127, b"\x7f"),
        der(200, b"\x81\xc8"),
        der(300, b"\x82\x01\x2c"),
        der(70000, b"\x83\x01\x11\x70"),
    ],
)
def test_complete_der_file_has_its_declared_length(crl: bytes) -> None:
    assert certificates.is_whole_der(crl)
    assert not certificates.is_whole_der(crl[:-1])
    assert not certificates.is_whole_der(crl + b"\n")
    assert not certificates.is_whole_der(b"\x31" + crl[1:])


def test_truncated_or_ber_crl_is_not_complete() -> None:
    assert not certificates.is_whole_der(b"")
    assert not certificates.is_whole_der(b"\x30")
    assert not certificates.is_whole_der(b"\x30\x82\x01")
    # An indefinite length is BER, not DER.
    assert not certificates.is_whole_der(b"\x30\x80")
    assert certificates.is_whole_der(Authority().crl(1, 2, 3))


def pem(name: str) -> str:
    return f"-----BEGIN CERTIFICATE-----\n{name}\n-----END CERTIFICATE-----\n"


@pytest.mark.parametrize(
    ("present", "new", "count"),
    [
        ("", "", 0),
        (pem("a"), pem("a"), 0),
        (pem("a"), pem("b") + pem("a"), 0),
        (pem("a") + pem("b"), pem("b"), 1),
        (pem("a"), "", 1),
        (pem("a\nb"), pem("ab").replace("\n", "\r\n"), 0),
        (f"text\n{pem('a')}text", pem("a"), 0),
    ],
)
def test_dropped_authorities_are_those_missing_in_new_bundle(
    present: str, new: str, count: int
) -> None:
    assert len(dropped_authorities(present, new)) == count


GOOD, BAD, AWAY = (
    None,
    ApiError("bad certificate"),
    ConnectionRefused("connection refused"),
)
NEW, PRESENT = Path("new"), Path("present")


@pytest.mark.parametrize(
    ("new", "present", "drops", "expected"),
    [
        ([GOOD], [], False, ""),
        ([GOOD], [], True, ""),
        # The other member may be replacing its own certificate, so the trial is repeated.
        ([BAD, BAD, GOOD], [], False, ""),
        # If the present certificate fails too, the new one is not the cause.
        ([BAD, BAD, BAD], [BAD], False, ""),
        ([AWAY], [AWAY], False, ""),
        # The other member may recover between the two trials.
        ([BAD, BAD, BAD, GOOD], [GOOD], False, ""),
        ([BAD, BAD, BAD, BAD], [GOOD], False, "bad certificate"),
        ([AWAY, AWAY], [GOOD], False, "connection refused"),
        # If a CA is dropped, an unreachable member may still need it.
        ([BAD, BAD, BAD], [], True, "bad certificate"),
        ([AWAY], [], True, "connection refused"),
        ([BAD, AWAY], [], True, "connection refused"),
    ],
)
def test_new_certificate_is_rejected_only_if_it_is_the_cause(
    new: list[ApiError | None],
    present: list[ApiError | None],
    drops: bool,
    expected: str,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(certificate_trial, "_PAUSE", 0)
    answers = {NEW: iter(new), PRESENT: iter(present)}

    def attempt(pki: Path, url: str) -> ApiError | None:
        return next(answers[pki])

    monkeypatch.setattr(certificate_trial, "_connect", attempt)
    assert str(rejection_reason(PRESENT, NEW, "https://a", drops=drops) or "") == expected
    assert [list(remaining) for remaining in answers.values()] == [[], []]


# ---- the complete command


def new_files(authority: Authority | None = None) -> dict[str, str]:
    authority = authority or Authority()
    certificate, key = authority.issue_client()
    crl = base64.b64encode(authority.crl(1)).decode() + "\n"
    return {
        "ca_crt": authority.bundle,
        "server_crt": certificate,
        "server_key": key,
        "revoked_crl": crl,
    }


def installed_files(machine: Machine) -> dict[str, str]:
    pki = machine.paths.pki
    return {path.name: path.read_text(errors="replace") for path in pki.iterdir()}


def test_new_certificate_replaces_the_former_one(
    machine: Machine, install_tls: Callable[..., None], capsys: pytest.CaptureFixture[str]
) -> None:
    first, second = new_files(), new_files()
    install_tls(**first, token_pub="-----BEGIN P-----END\n", token_key="-----BEGIN K-----END\n")
    assert sorted(installed_files(machine)) == [
        *("ca.crt", "revoked.crl", "server.crt", "server.key", "token.key", "token.pub")
    ]
    (machine.paths.etc / "pki-0123456789abcdef").mkdir()
    (theirs := machine.paths.etc / "pki-20261228").mkdir()
    install_tls("etcd-2 (ended)", "tool", **second)
    result = installed_files(machine)
    assert sorted(result) == ["ca.crt", "revoked.crl", "server.crt", "server.key"]
    assert result["server.key"] == second["server_key"]
    assert set(machine.paths.etc.glob("pki-*")) == {machine.paths.pki.resolve(), theirs}
    assert machine.paths.pki.stat().st_mode & 0o777 == 0o755
    modes = {path.name: path.stat().st_mode & 0o777 for path in machine.paths.pki.iterdir()}
    assert modes == {**dict.fromkeys(result, 0o644), "server.key": 0o600}
    assert drift.changed_files(machine.paths) == []
    output = capsys.readouterr().out
    assert f"are in {machine.paths.pki}; revoked: etcd-2 (ended), tool" in output


@pytest.mark.parametrize("file_name", ["ca_crt", "server_crt", "server_key", "revoked_crl"])
@pytest.mark.parametrize("damage", ["missing", "empty", "cut"])
def test_incomplete_certificate_files_change_nothing(
    machine: Machine, install_tls: Callable[..., None], file_name: str, damage: str
) -> None:
    install_tls(**new_files())
    before = installed_files(machine)
    files = new_files()
    content = files.pop(file_name)
    if damage != "missing":
        files[file_name] = "" if damage == "empty" else content[: len(content) // 2]
    with pytest.raises(Refusal, match=r"standard input has no .*; the certificate in use stays"):
        install_tls(**files)
    assert installed_files(machine) == before
    assert len(list(machine.paths.etc.glob("pki-*"))) == 1


def test_symlinked_foreign_directory_is_kept(
    machine: Machine, install_tls: Callable[..., None]
) -> None:
    """The new certificate is installed all the same."""
    foreign = machine.root / "theirs"
    machine.write(foreign / "server.key", "their key")
    machine.paths.etc.mkdir(parents=True)
    for target in (str(foreign), "../../../theirs"):
        machine.paths.pki.unlink(missing_ok=True)
        machine.paths.pki.symlink_to(target)
        install_tls(**new_files())
        assert (foreign / "server.key").read_text() == "their key"
        assert (machine.paths.pki / "server.key").exists()


def test_certificate_stays_installed_if_run_stops_after_switch(
    machine: Machine, install_tls: Callable[..., None], monkeypatch: pytest.MonkeyPatch
) -> None:
    install_tls(**new_files())
    switch = files.replace_link

    def stopped(path: Path, target: str) -> None:
        switch(path, target)
        raise frame.Stopped

    monkeypatch.setattr(files, "replace_link", stopped)
    with pytest.raises(frame.Stopped):
        install_tls(**new_files())
    assert (machine.paths.pki / "server.key").exists()


@pytest.mark.parametrize("joined", [True, False])
def test_joined_member_tries_new_certificate_before_installing_it(
    machine: Machine,
    install_tls: Callable[..., None],
    monkeypatch: pytest.MonkeyPatch,
    joined: bool,
) -> None:
    machine.configure(f"{JOINED}\n" if joined else "")
    install_tls(**new_files())
    before = installed_files(machine)

    def refuse(instance: Instance, state: object, new: Path, options: TlsOptions) -> None:
        assert (new / "server.key").exists()
        raise Refusal("no")

    monkeypatch.setattr(certificate_trial, "check_new_certificate", refuse)
    if joined:
        with pytest.raises(Refusal, match=r"^no$"):
            install_tls(**new_files())
        assert installed_files(machine) == before
        assert len(list(machine.paths.etc.glob("pki-*"))) == 1
    else:
        install_tls(**new_files())
        assert installed_files(machine) != before


def test_ca_can_be_replaced_before_the_cluster_is_formed(
    machine: Machine, install_tls: Callable[..., None]
) -> None:
    machine.configure("initial-cluster-state: new\ninitial-cluster: etcd-1=https://a:2380\n")
    install_tls(**new_files())
    before = installed_files(machine)
    install_tls(**new_files())
    assert installed_files(machine)["ca.crt"] != before["ca.crt"]


def test_key_of_another_certificate_is_refused(system):
    system.machine.configure()
    system.run("tls", as_input(new_files()))
    mixed = new_files() | {"server_key": new_files()["server_key"]}
    system.refuses(
        "tls", "cannot be used together .*; the certificate in use stays", as_input(mixed)
    )


def test_certificate_that_is_not_valid_yet_is_not_installed(joined):
    authority = Authority()
    early = new_files(authority)
    early["server_crt"] = redated(early["server_crt"], authority.key, age=-1, days=30)
    joined.refuses("tls", Code("certificate-not-yet-valid"), as_input(early))


def allow_logins(node, trusted):
    node.run("tls", as_input(new_files(trusted)))
    with node.paths.configuration.open("a") as file:
        file.write("client-transport-security:\n  client-cert-auth: true\n")


def test_member_with_certificate_logins_does_not_trust_an_ordinary_ca(joined):
    authority = Authority(name=LOGIN_UNIT)
    allow_logins(joined, authority)
    authority.also_trusted = Authority().pem
    joined.refuses("tls", "would log in without a password", as_input(new_files(authority)))


@pytest.mark.parametrize("name", [LOGIN_UNIT, "an ordinary CA that it trusts already"])
def test_member_with_certificate_logins_gets_a_new_certificate_of_its_ca(joined, name):
    authority = Authority(name=name)
    allow_logins(joined, authority)
    renewed = new_files(authority)
    joined.run("tls", as_input(renewed))
    assert installed_files(joined)["server.crt"] == renewed["server_crt"]


def test_ca_is_not_dropped_while_a_member_is_down(joined, etcd):
    joined.run("tls", as_input(new_files()))
    etcd.down.add(3)
    joined.refuses("tls", Code("trusted-ca-dropped", peer="etcd-3"), as_input(new_files()))


def test_new_certificate_restarts_no_member(joined):
    authority = Authority()
    for _ in range(2):
        joined.run("tls", as_input(new_files(authority)))
    assert joined.machine.systemctl_calls == []


def test_directory_behind_a_link_with_a_name_like_ours_is_not_deleted(machine, install_tls):
    machine.write(theirs := machine.root / "vault/etcd/notes", "theirs")
    machine.paths.etc.mkdir(parents=True, exist_ok=True)
    (machine.paths.etc / "pki-vault").symlink_to(machine.root / "vault")
    machine.paths.pki.symlink_to("pki-vault/etcd")
    install_tls(**new_files())
    assert theirs.exists()


def test_only_files_that_were_installed_are_recorded(install_tls, monkeypatch):
    noted = []
    monkeypatch.setattr(tls, "record_checksums", lambda _paths, _step, put: noted.extend(put))
    install_tls(**new_files())
    assert {file.exists() for file in noted} == {True}
