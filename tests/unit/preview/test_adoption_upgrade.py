"""An adoption whose restart is a patch upgrade: its inventory, its refusals and its preview."""

import pytest

from etcd_component.advice.clients import STRICTER_LOGINS
from etcd_component.inventory.running import running_release
from etcd_component.inventory.running.from_running import describe
from etcd_component.shared.adoption.found import Access
from tests.unit.helpers.program.adoption_site import AFTER_FIRST_MEMBER, address, running, site

__all__ = ["site"]


@pytest.mark.parametrize(
    ("versions", "proposed"),
    [
        (("3.5.11",) * 3, "3.5.37"),
        (("3.5.25", "3.5.16", "3.5.25"), "3.5.37"),
        (("3.5.16", "3.5.26", "3.5.16"), "3.5.37"),
        (("3.6.14", "3.6.12", "3.6.13"), "3.6.18"),
        (("3.6.19", "3.6.12", "3.6.13"), "3.6.19"),
    ],
)
def test_an_upgrade_must_be_named_and_the_proposed_one_is_accepted(site, versions, proposed):
    members = {address(n): running(n, version=each) for n, each in enumerate(versions, 1)}
    site.nodes = {host: (found,) for host, found in members.items()}
    upgrade = f"upgrades etcd from {min(versions)} to {proposed}"
    assert describe(members).vars["etcd_version"] == proposed
    assert upgrade in running_release.upgrade_note(members.values())
    fetch, is_built_in = f"`etcd-cluster checksums {proposed}`", proposed == "3.6.18"
    for wrong in (None, "3.6.13", "3.7.3"):
        refusal = site.refusal(etcd_version=wrong)
        assert refusal.count("set etcd_version") == 1
        assert f'set etcd_version: "{proposed}"' in refusal
        assert (fetch in refusal) != is_built_in
    assert (fetch in running_release.upgrade_note(members.values())) != is_built_in
    site.review(etcd_version=proposed, etcd_archive_sha256="a" * 64)
    assert upgrade in "".join(site.printed)


@pytest.mark.parametrize("named", [None, "3.5.26"])
def test_a_supported_release_stays(site, named):
    site.run_on_all(version="3.5.26")
    assert site.review(etcd_version=named).settings.version == "3.5.26"
    assert "upgrades etcd" not in "".join(site.printed)


@pytest.mark.parametrize(
    ("before", "after", "fields", "warns"),
    [
        ("3.5.16", "3.5.27", {}, False),
        ("3.5.27", "3.5.29", {}, True),
        ("3.5.28", "3.5.33", {}, False),
        ("3.6.8", "3.6.10", {}, True),
        ("3.5.16", "3.5.33", {"access": Access(enabled=False)}, False),
    ],
)
def test_the_preview_warns_if_an_old_patroni_would_be_cut_off(site, before, after, fields, warns):
    site.run_on_all(version=before, **fields)
    site.review(etcd_version=after)
    assert (STRICTER_LOGINS.edit in "".join(site.printed)) == warns


@pytest.mark.parametrize("install", ["package", "preinstalled"])
def test_the_program_of_the_machine_is_not_upgraded(site, install):
    site.review(etcd_version="3.6.14", etcd_install=install)
    assert "archive or upload" in site.refusal(etcd_version="3.6.16", etcd_install=install)


def test_an_upgrade_needs_its_checksum(site):
    assert "whose checksum is unknown" in site.refusal(etcd_version="3.6.99")
    site.review(etcd_version="3.6.99", etcd_archive_sha256={"amd64": "a" * 64, "arm64": "b" * 64})


def test_an_interrupted_upgrade_keeps_its_release_and_its_warning(site):
    site.run_on_all(version="3.5.16")
    site.up(etcd_version="3.5.32", without=AFTER_FIRST_MEMBER)
    assert site.review().settings.version == "3.5.32"
    assert "upgrades etcd from 3.5.16 to 3.5.32" in "".join(site.printed)
    assert STRICTER_LOGINS.edit in "".join(site.printed)
    assert "the adoption has not finished" in site.refusal(etcd_version="3.5.33")
    assert "archive or upload" in site.refusal(etcd_version="3.5.32", etcd_install="package")
