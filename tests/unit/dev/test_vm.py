"""The choice between KVM and emulation, with a script in place of QEMU."""

import os

import pytest

from dev.lab.errors import LabError
from dev.vm import amd64, image, machine

# It notes its accelerator and the disk that it finds, and then changes that disk.
QEMU = """#!/bin/sh
cd {home}
accelerator=$(echo "$*" | sed 's/.*-accel \\([a-z]*\\).*/\\1/')
echo "$accelerator $(cat disk)" >>starts
echo used >disk
case $accelerator in kvm) {kvm} ;; tcg) {tcg} ;; esac
exec sleep 600
"""
BOOTS, FAILS, HANGS = "touch booted", "echo KVM: entry failed; exit 1", ":"


@pytest.fixture
def make(tmp_path, monkeypatch):
    made = []

    def make_machine(kvm, tcg=BOOTS):
        (tmp_path / "setpriv").write_text(QEMU.format(home=tmp_path, kvm=kvm or FAILS, tcg=tcg))
        (tmp_path / "setpriv").chmod(0o755)
        (tmp_path / "image").mkdir()
        (tmp_path / "image/disk").write_text("new")
        monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
        monkeypatch.setattr(machine, "_KVM", tmp_path / ("image" if kvm else "absent"))
        if kvm == HANGS:
            monkeypatch.setattr(machine, "_KVM_TRIAL_SECONDS", 0)
        files = image.Image.at(tmp_path / "image")
        files.host_key.touch()
        made.append(machine.Machine(tmp_path, amd64.SYSTEM, files, "127.0.0.1", ""))
        login = f"cd {tmp_path}; until grep -qs used disk; do sleep 0.02; done; rm booted"
        monkeypatch.setattr(made[-1], "ssh", lambda: ["sh", "-c", login])
        return made[-1]

    yield make_machine
    made[-1].cut_power()


@pytest.mark.parametrize(
    ("kvm", "starts"),
    [
        (BOOTS, ["kvm new", "kvm used"]),
        (None, ["tcg new", "tcg used"]),
        (FAILS, ["kvm new", "tcg new", "tcg used"]),
        (HANGS, ["kvm new", "tcg new", "tcg used"]),
    ],
    ids=["works", "absent", "fails", "hangs"],
)
def test_kvm_is_kept_only_if_the_guest_boots_with_it(make, kvm, starts):
    vm, said = make(kvm), []
    vm.first_boot(said.append)
    vm.cut_power()
    vm.boot()
    assert (vm.home / "starts").read_text().splitlines() == starts
    assert len(said) == len(starts) - 2


def test_a_guest_that_boots_in_neither_way_shows_its_console(make):
    with pytest.raises(LabError, match="entry failed"):
        make(FAILS, tcg=FAILS).first_boot(print)
