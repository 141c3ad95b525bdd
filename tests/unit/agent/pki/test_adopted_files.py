"""The certificate that an adopted member keeps, and the copies at Pigsty's paths."""

from __future__ import annotations

import base64
from pathlib import Path
from unittest import mock

import pytest

from dev.authority import Authority
from dev.nodes.foreign import FormerAuthority
from etcd_component.agent import commands
from etcd_component.agent.member.units import services
from etcd_component.agent.pki import pigsty_paths, tls
from etcd_component.agent.runtime import frame, markers
from etcd_component.agent.runtime.options import PigstyOptions, TlsOptions
from etcd_component.agent.system.waits import Waits
from etcd_component.shared.adoption.adoption_record import CLAIMED, FINISHED, NodeAdoption
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.machine import paths
from etcd_component.shared.pki import certificates
from etcd_component.shared.protocol.sections import join_sections
from tests.support.certificates.expiry import redated
from tests.unit.agent.fake_machine import Machine
from tests.unit.agent.fake_system import THEIR_UNIT

CA = Authority()
ORIGINALS = {name: f"former {name}" for name in pigsty_paths.NAMES}


@pytest.fixture(autouse=True)
def _paths(machine: Machine, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tls, "make_user", lambda: None)
    monkeypatch.setattr(pigsty_paths, "CONFIGURATIONS", paths.CONFIGURATIONS)
    monkeypatch.setattr(pigsty_paths, "SYSTEM_ETCDCTL", machine.root / "etcdctl")
    machine.paths.etc.mkdir(parents=True)
    paths.UNITS.mkdir()


def install(pair: tuple[str, str] | None = None) -> str:
    """Run `tls`; without a pair the member keeps its own. Returns the kept certificate."""
    parts = {"ca.crt": CA.pem, "revoked.crl": base64.b64encode(CA.crl()).decode() + "\n"}
    parts |= dict(zip(("server.crt", "server.key"), pair or (), strict=False))
    options, text = TlsOptions(keep_certificate=pair is None), join_sections(parts)
    run = frame.Run(commands.NODE, "tls", commands.COMMANDS["tls"], options, Waits(), (), [text])
    tls.run(run)
    return run.result.kept_certificate


def provide(*, remove: bool = False, cluster: str = "etcd") -> None:
    command = commands.COMMANDS["pigsty-paths"]
    options = PigstyOptions(remove=remove, cluster=cluster)
    services.run(frame.Run(commands.NODE, "pigsty-paths", command, options, Waits(), (), [""]))


def shared() -> dict[str, str]:
    return {
        each.name: each.read_text() for each in paths.CONFIGURATIONS.iterdir() if each.is_file()
    }


def adopt(machine: Machine, stage: str, file: Path | str = "") -> None:
    markers.note_adoption(
        machine.paths, NodeAdoption("1", stage, cert_file=str(file), key_file=str(file))
    )


def have_originals(machine: Machine) -> None:
    for name, text in ORIGINALS.items():
        machine.write(paths.CONFIGURATIONS / name, text)
        (paths.CONFIGURATIONS / name).chmod(0o640)


def test_former_pair_is_kept_and_its_key_is_not_printed(machine: Machine) -> None:
    (certificate, key), both = CA.issue_client(), machine.root / "both.pem"
    machine.write(both, key + certificate)
    adopt(machine, CLAIMED, both)
    assert install() == certificate
    assert (machine.paths.pki / "server.crt").read_text() == certificate
    assert (machine.paths.pki / "server.key").read_text() == key


@pytest.mark.parametrize(("stage", "winner"), [(CLAIMED, "former"), (FINISHED, "installed")])
def test_the_pair_of_the_unit_that_has_the_member_is_kept(
    machine: Machine, stage: str, winner: str
) -> None:
    pairs = {"former": CA.issue_client(), "installed": CA.issue_client()}
    install(pairs["installed"])
    machine.write(machine.root / "both.pem", "".join(pairs["former"]))
    adopt(machine, stage, machine.root / "both.pem")
    assert install() == pairs[winner][0]


def test_a_wiped_machine_has_no_certificate_to_keep(machine: Machine) -> None:
    with pytest.raises(Refusal, match=r"no certificate and key to keep.*etcd_ca_signing"):
        install()
    assert not machine.paths.pki.exists()


def test_a_ca_with_the_same_name_does_not_extend_a_certificate() -> None:
    lost, new = (FormerAuthority(name="etcd-ca-1") for _ in range(2))
    short = redated(lost.pem, lost.key, days=1)
    certificate, _ = lost.issue_plain("etcd-1")
    assert certificates.issuer_end(certificate, short + new.pem) == certificates.parse(short)[0].end
    assert certificates.issuer_end(certificate, new.pem) is None


def test_pigstys_files_follow_a_renewal_and_go_with_the_setting(machine: Machine) -> None:
    install(CA.issue_client())
    assert shared() == {}
    provide()
    certificate, key = CA.issue_client()
    install((certificate, key))
    assert shared() == {"ca.crt": CA.pem, "server.crt": certificate, "server.key": key}
    assert (paths.CONFIGURATIONS / "server.key").stat().st_mode & 0o777 == 0o600
    assert (machine.root / "etcdctl").readlink() == paths.ETCDCTL
    assert pigsty_paths.find_outdated_files(machine.paths) == ()
    provide(remove=True)
    assert shared() == {}
    assert not (machine.root / "etcdctl").is_symlink()


def test_originals_come_back_whatever_was_written_since(machine: Machine) -> None:
    have_originals(machine)
    machine.write(machine.root / "etcdctl", "of a package")
    install(CA.issue_client())
    adopt(machine, FINISHED)
    provide()
    replaced = paths.CONFIGURATIONS / "server.crt"
    replaced.write_text("of another run of the playbook")
    assert pigsty_paths.find_outdated_files(machine.paths) == (str(replaced),)
    provide()
    assert pigsty_paths.find_outdated_files(machine.paths) == ()
    for _ in range(2):
        provide(remove=True)
        assert shared() == ORIGINALS
    assert replaced.stat().st_mode & 0o777 == 0o640
    assert (machine.root / "etcdctl").read_text() == "of a package"


@pytest.mark.parametrize(
    ("stage", "reason"), [(None, "another etcd may use"), (CLAIMED, "the former unit still has")]
)
def test_files_that_another_etcd_may_use_are_not_replaced(
    machine: Machine, stage: str | None, reason: str
) -> None:
    have_originals(machine)
    install(CA.issue_client())
    if stage:
        adopt(machine, stage)
    with pytest.raises(Refusal, match=reason):
        provide()
    assert shared() == ORIGINALS


def test_only_one_cluster_of_a_machine_provides_the_files(machine: Machine) -> None:
    machine.configure()
    install(CA.issue_client())
    provide()
    before = shared()
    with pytest.raises(Refusal, match="cluster etcd provides"):
        provide(cluster="events")
    provide(cluster="events", remove=True)
    assert shared() == before


def test_another_cluster_leaves_an_original_that_equals_the_provided_file(machine):
    machine.configure()
    machine.write(paths.CONFIGURATIONS / "ca.crt", CA.pem)
    install(CA.issue_client())
    adopt(machine, FINISHED)
    provide()
    provide(cluster="events", remove=True)
    provide(remove=True)
    assert shared() == {"ca.crt": CA.pem}


def test_the_only_copy_of_an_original_is_not_deleted(machine):
    have_originals(machine)
    machine.write(copy := paths.CONFIGURATIONS / "server.key.before-etcd-node", "an earlier key")
    provide(remove=True)
    assert copy.read_text() == "an earlier key"


def test_files_of_the_former_stack_stay_if_a_takeover_is_given_up(machine):
    install(CA.issue_client())
    provide()
    machine.paths.former_stack.write_text("{}")
    provide(remove=True)
    assert sorted(shared()) == sorted(pigsty_paths.NAMES)


def test_unit_of_another_etcd_is_not_blocked(machine):
    machine.write(machine.paths.unit_file, THEIR_UNIT)
    with pytest.raises(Refusal, match="belongs to another etcd, which could no longer start"):
        provide(cluster="events")
    assert [*paths.UNITS.iterdir()] == [machine.paths.unit_file]


def test_original_that_was_a_link_comes_back_as_a_link(machine):
    link, theirs = paths.CONFIGURATIONS / "ca.crt", machine.root / "theirs.crt"
    machine.write(theirs, "former CA")
    link.symlink_to(theirs)
    install(CA.issue_client())
    adopt(machine, FINISHED)
    provide()
    provide(remove=True)
    assert (link.readlink(), theirs.read_text()) == (theirs, "former CA")


def test_originals_that_an_interrupted_run_has_kept_are_not_overwritten(machine):
    have_originals(machine)
    install(CA.issue_client())
    adopt(machine, FINISHED)
    with (
        mock.patch.object(pigsty_paths, "record_checksums", side_effect=KeyboardInterrupt),
        pytest.raises(KeyboardInterrupt),
    ):
        provide()
    machine.write(paths.CONFIGURATIONS / "server.key", "written since")
    provide()
    provide(remove=True)
    assert shared() == ORIGINALS


def test_provided_files_are_not_taken_for_originals_by_the_next_run():
    install(CA.issue_client())
    provide()
    provide()
    provide(remove=True)
    assert shared() == {}


def test_no_unit_is_blocked_if_pigstys_unit_is_that_of_another_cluster(machine):
    machine.configure()
    machine.write(paths.Paths("events").pki / "ca.crt", CA.pem)
    provide(cluster="events")
    assert shared()["ca.crt"] == CA.pem
    assert [*paths.UNITS.iterdir()] == []
