"""Releases of etcd that allow a user too much or too little: the warning and the refusal."""

import re

import pytest

from etcd_component.inventory.running import running_release
from etcd_component.model import releases
from etcd_component.shared.adoption.found import Access
from tests.unit.helpers.program.adoption_site import running, site

__all__ = ["site"]
READS, LISTS, STATUS = "lets a user read all keys", "lists its members only", "answers `Status`"
CREATED = {"etcd_adopt": None}


def client(kind="patroni", **fields):
    return CREATED | {"etcd_clients": {"app": {"kind": kind, "prefix": "/pg/main/", **fields}}}


def user(*permissions):
    roles = {"own": list(permissions)}
    return CREATED | {"etcd_roles": roles, "etcd_users": {"app": {"roles": ["own"]}}}


def warning(site, version="3.6.16", **variables):
    site.review(**{"etcd_version": version, **variables})
    return "".join(text for text in site.printed if "To upgrade" in text)


def advised_version(text):
    return re.search(r'etcd_version: "(.*?)"', text)[1]


@pytest.mark.parametrize(("last", "fixed"), [("3.5.36", "3.5.37"), ("3.6.17", "3.6.18")])
def test_the_advised_lines_end_the_warning(site, last, fixed):
    site.up(etcd_version=last, etcd_archive_sha256="a" * 64, **client())
    text = warning(site, last, etcd_archive_sha256="a" * 64, **client())
    assert f"etcd {last} {READS} that sort after its own, which concerns app." in text
    assert f"`etcd-cluster checksums {fixed}`" in text
    assert advised_version(text) == fixed
    assert warning(site, fixed, etcd_archive_sha256="b" * 64, **client()) == ""
    alternatives = re.findall(r'or else etcd_version: "(.*?)" without', text)
    assert alternatives == ([] if last.startswith("3.5") else [releases.recommended()])
    for version in alternatives:
        assert warning(site, version, **client()) == ""


@pytest.mark.parametrize(
    ("variables", "warns"),
    [
        (CREATED, False),
        (CREATED | {"etcd_backup": True}, False),
        (client(roles=["root"]), False),
        (client() | {"etcd_version": "3.7.3"}, False),
        (client("vip-manager"), True),
        (user({"permission": "read", "key": "/a"}), True),
        (user({"permission": "write", "prefix": "/a/"}), False),
        (user({"permission": "read", "prefix": ""}, {"permission": "read", "key": "/a"}), False),
    ],
)
def test_only_a_user_who_may_read_some_keys_causes_the_warning(site, variables, warns):
    assert (READS in warning(site, **variables)) == warns


@pytest.mark.parametrize(
    ("install", "step"), [("package", "repositories"), ("preinstalled", "nodes")]
)
def test_no_checksum_is_advised_without_an_archive(site, install, step):
    text = warning(site, etcd_install=install, **client())
    assert step in text
    assert "sha256" not in text
    assert warning(site, advised_version(text), etcd_install=install, **client()) == ""


def test_an_adoption_is_judged_by_what_runs(site):
    site.run_on_all(version="3.5.27")
    text = warning(site, None)
    assert re.search(r"3\.5\.27 .* undeclared .* after the adoption.*3\.5\.37.* any Patroni", text)
    site.run_on_all(version="3.5.27", access=Access(enabled=False))
    assert warning(site, None) == ""


def test_programs_that_may_ask_for_the_status_get_a_warning(site):
    tried = ("3.5.27", "3.5.28", "3.5.31", "3.5.32", "3.6.0", "3.6.11", "3.6.12", "3.7.3")
    warned = [each for each in tried if STATUS in warning(site, each, **client("generic"))]
    assert warned == ["3.5.28", "3.5.31", "3.6.0", "3.6.11"]
    assert STATUS not in warning(site, "3.6.11", **client())


@pytest.mark.parametrize(
    ("before", "after"), [("3.5.27", "3.5.28"), ("3.6.10", "3.6.9"), (None, "3.6.9")]
)
def test_a_change_to_a_release_that_locks_patroni_out_is_refused(site, before, after):
    if before:
        site.up(etcd_version=before, **client())
    refusal = site.refusal(etcd_version=after, **client())
    assert "no release of Patroni can start as app" in refusal
    assert LISTS not in warning(site, advised_version(refusal), **client())
    assert LISTS in warning(site, after, **client("generic"))


@pytest.mark.parametrize("without", [(), ("rollout",), ("2-rollout", "3-rollout")])
def test_a_cluster_that_runs_such_a_release_can_still_be_updated(site, without):
    site.up(etcd_version="3.6.9", without=without, **client("generic"))
    assert LISTS in warning(site, "3.6.9", **client())


def test_patroni_keeps_the_role_root_while_it_needs_it(site):
    site.up(etcd_version="3.6.9", **client(roles=["root"]))
    assert LISTS in site.refusal(etcd_version="3.6.9", **client())


def test_authentication_is_not_turned_on_with_such_a_release(site):
    site.run_on_all(version="3.6.9", access=Access(enabled=False))
    assert LISTS in site.refusal(etcd_auth=True)
    site.up()
    assert LISTS in site.refusal(etcd_auth=True)


def test_an_adoption_keeps_such_a_release_but_does_not_upgrade_to_it(site):
    site.run_on_all(version="3.6.9")
    assert LISTS in warning(site, "3.6.9")
    site.run_on_all(version="3.6.8")
    refusal = site.refusal(etcd_version="3.6.9")
    assert "the users that Pigsty creates" in refusal
    assert LISTS not in warning(site, advised_version(refusal))
    mixed = [running(1, version=each) for each in ("3.6.8", "3.6.9")]
    assert running_release.proposed(mixed) == advised_version(refusal)
