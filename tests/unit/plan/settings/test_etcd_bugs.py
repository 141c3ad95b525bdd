"""Releases of etcd that allow a user too much or too little: the warning and the refusal."""

import re
from unittest import mock

import pytest

from etcd_component.advice.message import Rank
from etcd_component.advice.remedy import steps
from etcd_component.inventory.running import running_release
from etcd_component.model import releases
from etcd_component.resources.review.reporter import Reporter
from etcd_component.shared.adoption.found import Access
from tests.unit.helpers.codes import Code
from tests.unit.helpers.plan.problems import advice_of
from tests.unit.helpers.program.adoption_site import running, site

__all__ = ["site"]
READS, LISTS = Code("bug-reads-beyond-permission"), Code("bug-member-list-for-root-only")
STATUS, LOCKED_OUT = Code("bug-status-for-root-only"), Code("release-locks-out-patroni")
NESTED, WATCHES = Code("bug-nested-transactions"), Code("bug-leaks-watch-events")
CREATED = {"etcd_adopt": None}


def client(kind="patroni", **fields):
    return CREATED | {"etcd_clients": {"app": {"kind": kind, "prefix": "/pg/main/", **fields}}}


def user(*permissions):
    roles = {"own": list(permissions)}
    return CREATED | {"etcd_roles": roles, "etcd_users": {"app": {"roles": ["own"]}}}


def warnings(site, version="3.6.16", **variables):
    """Return the warnings of bugs that a review shows."""
    show = Reporter.warn
    with mock.patch.object(Reporter, "warn", autospec=True, side_effect=show) as shown:
        site.review(**{"etcd_version": version, **variables})
    messages = (each for call in shown.call_args_list for each in call.args[1:])
    return [each for each in messages if each == Code("release-has-bugs")]


def advised(warning, code="upgrade-to-fixed-release"):
    return [each.values["version"] for each in advice_of(warning) if each == Code(code)]


def advised_version(refusal):
    (edit,) = steps(refusal)
    assert edit.parameter == "etcd_version"
    return edit.value


@pytest.mark.parametrize(("last", "fixed"), [("3.5.36", "3.5.37"), ("3.6.17", "3.6.18")])
def test_the_advised_lines_end_the_warning(site, last, fixed):
    site.up(etcd_version=last, etcd_archive_sha256="a" * 64, **client())
    (found,) = warnings(site, last, etcd_archive_sha256="a" * 64, **client())
    assert found.text == (
        f"etcd {last} lets a user read all keys that sort after its own, which concerns app"
    )
    assert any(str(found) in text for text in site.printed)
    assert (f"`etcd-cluster checksums {fixed}`" in found.remedy) == (fixed == "3.5.37")
    assert advised(found) == [fixed]
    assert warnings(site, fixed, etcd_archive_sha256="b" * 64, **client()) == []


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
    assert (READS in warnings(site, **variables)) == warns


@pytest.mark.parametrize(
    ("install", "step"), [("package", "repositories"), ("preinstalled", "nodes")]
)
def test_no_checksum_is_advised_without_an_archive(site, install, step):
    (found,) = warnings(site, etcd_install=install, **client())
    assert step in found.remedy
    assert "sha256" not in str(found)
    (version,) = advised(found)
    assert warnings(site, version, etcd_install=install, **client()) == []


def test_an_adoption_is_judged_by_what_runs(site):
    site.run_on_all(version="3.5.27")
    (found,) = warnings(site, None)
    assert found == Code("release-has-bugs", version="3.5.27")
    assert found == NESTED
    assert advised(found) == ["3.5.37"]
    assert re.search("after the adoption.* any Patroni", found.remedy)
    site.run_on_all(version="3.5.27", access=Access(enabled=False))
    assert warnings(site, None) == []
    site.run_on_all(version="3.5.33")
    (found,) = warnings(site, None)
    assert "which concerns any undeclared user with limited rights" in found.text


def test_programs_that_may_ask_for_the_status_get_a_warning(site):
    tried = ("3.5.27", "3.5.28", "3.5.31", "3.5.32", "3.6.0", "3.6.11", "3.6.12", "3.7.3")
    warned = [each for each in tried if STATUS in warnings(site, each, **client("generic"))]
    assert warned == ["3.5.28", "3.5.31", "3.6.0", "3.6.11"]
    assert STATUS not in warnings(site, "3.6.11", **client())


@pytest.mark.parametrize(
    ("version", "worst", "fixed"),
    [
        ("3.5.27", NESTED, "3.5.37"),
        ("3.5.28", READS, "3.5.37"),
        ("3.6.8", NESTED, "3.6.18"),
        ("3.6.10", READS, "3.6.18"),
        ("3.6.13", READS, "3.6.18"),
        ("3.7.0", WATCHES, releases.default()),
    ],
)
@pytest.mark.parametrize("variables", [CREATED, client("generic")], ids=["root alone", "a user"])
def test_one_warning_names_the_worst_gap_and_a_release_without_any(
    site, version, worst, fixed, variables
):
    sha256 = {"etcd_archive_sha256": "a" * 64}
    (found,) = warnings(site, version, **variables, **sha256)
    assert [gap for gap in (NESTED, READS, WATCHES) if found == gap] == [worst]
    assert "".join(site.printed).count(f"etcd {version} l") == 1
    assert advised(found) == [fixed]
    assert ("etcd-cluster checksums" in found.remedy) == (fixed == "3.5.37")
    assert warnings(site, fixed, **variables, **sha256) == []


def test_the_words_for_a_release_whose_passwords_protect_nothing(site):
    (found,) = warnings(site, "3.6.4", **CREATED)
    assert found.text == (
        "etcd 3.6.4 lets anybody with a certificate of the cluster read and write all keys, even"
        " without a password (CVE-2026-33343). It also can corrupt its data in `etcdctl defrag`"
    )
    assert "first update any Patroni" in found.remedy
    assert found.rank is Rank.WARNING
    (found,) = warnings(site, "3.6.9", **CREATED)
    assert "Patroni" not in str(found)


def test_the_words_of_a_warning_of_several_bugs(site):
    (found,) = warnings(site, "3.6.9", **client("generic"))
    assert found.text.endswith(
        "concerns app. It also lists its members only for the role root, without which no Patroni"
        " can start. It also answers `Status` only for the role root, and clients such as Cilium"
        " call it"
    )


@pytest.mark.parametrize(
    ("before", "after"), [("3.5.27", "3.5.28"), ("3.6.10", "3.6.9"), (None, "3.6.9")]
)
def test_a_change_to_a_release_that_locks_patroni_out_is_refused(site, before, after):
    if before:
        site.up(etcd_version=before, **client())
    refusal = site.refusal(etcd_version=after, **client())
    assert refusal == Code("release-locks-out-patroni", version=after, users="app")
    needs_checksum = advised_version(refusal) == "3.5.37"
    assert (f"`etcd-cluster checksums {advised_version(refusal)}`" in refusal) == needs_checksum
    assert warnings(site, advised_version(refusal), etcd_archive_sha256="a" * 64, **client()) == []
    assert LISTS in warnings(site, after, **client("generic"))


@pytest.mark.parametrize("without", [(), ("rollout",), ("2-rollout", "3-rollout")])
def test_a_cluster_that_runs_such_a_release_can_still_be_updated(site, without):
    site.up(etcd_version="3.6.9", without=without, **client("generic"))
    assert LISTS in warnings(site, "3.6.9", **client())


def test_patroni_keeps_the_role_root_while_it_needs_it(site):
    site.up(etcd_version="3.6.9", **client(roles=["root"]))
    refusal = site.refusal(etcd_version="3.6.9", **client())
    assert refusal == LOCKED_OUT
    assert (
        "etcd 3.6.9 lists its members only for the role root, so no release of Patroni can start as"
        f' app; choose a later release, such as etcd_version: "{advised_version(refusal)}"'
    ) in refusal


def test_authentication_is_not_turned_on_with_such_a_release(site):
    site.run_on_all(version="3.6.9", access=Access(enabled=False))
    assert site.refusal(etcd_auth=True) == LOCKED_OUT
    site.up()
    assert site.refusal(etcd_auth=True) == LOCKED_OUT


def test_an_adoption_keeps_such_a_release_but_does_not_upgrade_to_it(site):
    site.run_on_all(version="3.6.9")
    assert LISTS in warnings(site, "3.6.9")
    site.run_on_all(version="3.6.8")
    refusal = site.refusal(etcd_version="3.6.9")
    assert refusal == Code("release-locks-out-patroni", users="the users that Pigsty creates")
    assert warnings(site, advised_version(refusal), etcd_archive_sha256="a" * 64) == []
    mixed = [running(1, version=each) for each in ("3.6.8", "3.6.9")]
    assert running_release.propose(mixed) == advised_version(refusal)
