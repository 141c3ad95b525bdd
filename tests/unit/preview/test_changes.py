"""The summary of a preview."""

import dataclasses
from typing import Any
from unittest import mock

import pytest

from etcd_component.model import (
    Backup,
    BackupTarget,
    Client,
    Instance,
    Monitor,
    Permission,
    Restore,
    Role,
    User,
)
from etcd_component.preview.changes.summary import summarize
from etcd_component.state import last_update
from etcd_component.state.last_update import LastUpdate
from tests.unit.helpers.model.models import with_all, with_instance
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import cluster, node, recorded
from tests.unit.helpers.state.exported import export, state_after
from tests.unit.helpers.state.states import after
from tests.unit.preview.summaries import NO_CHANGES, NOW, summary

# --- no changes


def test_an_unchanged_inventory_has_no_changes() -> None:
    assert summary(after(3), cluster(3)) == NO_CHANGES


def test_configured_passwords_are_not_compared_with_encrypted_ones() -> None:
    own: dict[str, Any] = {"users": (User("app", (), password="of a person's own"),)}
    assert summary(after(**own), cluster(1, **own)) == (
        f"{NO_CHANGES} Configured passwords are not compared."
    )


def test_configured_passwords_are_compared_if_the_state_reveals_them() -> None:
    old, new = (cluster(1, users=(User("app", (), password=word),)) for word in ("old", "new"))
    before = last_update.parse(export(recorded(old), revealed=True))
    assert summary(before, old) == NO_CHANGES
    assert summary(before, new) == "Cluster etcd: app's password changes."


# --- members


@pytest.mark.parametrize(
    ("size", "text"),
    [
        (1, "etcd-2 (10.10.10.11) joins"),
        (3, "etcd-4 (10.10.10.13), etcd-5 (10.10.10.14) and etcd-6 (10.10.10.15) join"),
    ],
)
def test_hosts_that_replace_all_members_join_them(size: int, text: str) -> None:
    model = cluster(2 * size)
    replaced = dataclasses.replace(model, instances=model.instances[size:])
    assert summary(after(size), replaced) == f"Cluster etcd: {text}."


def test_a_new_cluster_is_reported_with_its_addresses() -> None:
    assert summary(LastUpdate(), cluster(3)) == (
        "Cluster etcd: a new cluster of etcd-1 (10.10.10.10), etcd-2 (10.10.10.11) and etcd-3"
        " (10.10.10.12) with etcd 3.6.14, TLS and authentication."
    )


def test_a_cluster_is_still_new_after_an_interrupted_first_run() -> None:
    before = state_after(
        recorded(cluster(3)), without=lambda each: each.name.endswith(("-member", "-certified"))
    )
    assert summary(before, cluster(3)).startswith("Cluster etcd: a new cluster of etcd-1")


def test_a_cluster_is_not_new_after_a_refused_destroy():
    deleted = ("-access", "-rollout", "-member")
    before = state_after(recorded(cluster(3)), without=lambda each: each.name.endswith(deleted))
    assert summary(before, cluster(3)).startswith("Cluster etcd: an unfinished destroy is taken")


def test_joins_of_new_instances_are_reported() -> None:
    assert summary(after(3), cluster(4)) == "Cluster etcd: etcd-4 (10.10.10.13) joins."
    assert summary(after(3), cluster(5)) == (
        "Cluster etcd: etcd-4 (10.10.10.13) and etcd-5 (10.10.10.14) join."
    )
    assert summary(after(3), with_instance(cluster(4), 4, learner=True)) == (
        "Cluster etcd: etcd-4 (10.10.10.13) joins as a learner."
    )


def test_the_promotion_of_a_learner_is_reported() -> None:
    before = state_after(recorded(with_instance(cluster(2), 2, learner=True)))
    assert summary(before, cluster(2)) == (
        "Cluster etcd: etcd-2 restarts with its real client URL and is promoted from learner to"
        " voter."
    )


def test_a_removal_is_reported_after_the_join() -> None:
    leaving = ("etcd-3 (10.10.10.12) leaves cluster etcd; its data in /data/etcd is deleted",)
    four = dataclasses.replace(
        cluster(2), instances=(*cluster(2).instances, Instance("etcd", 4, node("10.10.10.13")))
    )
    assert summarize(stack_plan_of(after(3), four, now=NOW.timestamp()), leaving).text == (
        "Cluster etcd: etcd-4 (10.10.10.13) joins. Then etcd-3 (10.10.10.12) leaves cluster"
        " etcd; its data in /data/etcd is deleted."
    )
    assert (
        summarize(stack_plan_of(after(3), cluster(2), now=NOW.timestamp()), leaving).text
        == f"{leaving[0]}."
    )


def test_a_removal_comes_before_what_it_does_to_backups() -> None:
    before, model = after(3, backup=Backup()), cluster(2, backup=Backup())
    assert summarize(stack_plan_of(before, model, now=NOW.timestamp()), ["etcd-3 leaves"]).text == (
        "etcd-3 leaves. Backups on the disks of etcd-3 are no longer available for a restore."
    )


def test_the_removal_of_a_lost_member_is_reported_once() -> None:
    lost = with_instance(cluster(4), 3, lost=True)
    assert summary(after(3), lost) == (
        "Cluster etcd: etcd-3 (10.10.10.12) is removed from the cluster by another member; nothing"
        " changes on its node (etcd_lost); etcd-4 (10.10.10.13) joins."
    )
    assert summary(state_after(recorded(lost)), lost) == NO_CHANGES


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        (
            {"rejoin": 1},
            (
                "rejoin<s> with the data of the other members if <its> own is lost or corrupt"
                " (etcd_rejoin 1)"
            ),
        ),
        (
            {"repair": 2},
            "get<s> all files, units and programs reinstalled (etcd_repair 2)",
        ),
        ({"exporter_port": 9379}, "start<s> to export node metrics"),
        (
            {"client_port": 3379, "peer_port": 3380},
            (
                "get<s> a new configuration (etcd_port 2379 -> 3379 and etcd_peer_port 2380 ->"
                " 3380) and restart<s>"
            ),
        ),
    ],
)
def test_a_change_of_one_host_is_reported_for_one_member(
    changes: dict[str, Any], expected: str
) -> None:
    sentence = expected.replace("<s>", "s").replace("<its>", "its")
    assert (
        summary(after(3), with_instance(cluster(3), 2, **changes))
        == f"Cluster etcd: etcd-2 {sentence}."
    )


def test_changes_to_the_exporter_are_reported() -> None:
    before = state_after(recorded(with_all(cluster(2), exporter_port=9379)))
    assert "export node metrics with new settings" in summary(
        before, with_all(cluster(2), exporter_port=9380)
    )
    assert "etcd-1 and etcd-2 stop exporting node metrics" in summary(before, cluster(2))


@pytest.mark.parametrize(
    ("restore", "source"),
    [
        (Restore(1, backup="latest"), "the newest backup"),
        (
            Restore(1, backup="etcd-20261126T233000Z-r81234-0123abcd"),
            "the backup of 2026-11-26 23:30:00 UTC, 30 min old, at revision 81234",
        ),
        (Restore(1, file="/tmp/a.db"), "the snapshot /tmp/a.db"),
        (Restore(1, survivor="etcd-1"), "that of etcd-1"),
    ],
    ids=["latest", "named", "file", "survivor"],
)
def test_a_restore_is_reported_with_its_source_and_its_data_loss(
    restore: Restore, source: str
) -> None:
    desired = cluster(1, restore=restore, backup=Backup())
    text = summary(after(backup=Backup()), desired)
    assert text.startswith(f"Cluster etcd: ALL DATA IS REPLACED by {source}.\n  Lost: ")
    assert ("had not reached etcd-1" if restore.survivor else "all later writes") in text
    assert "keeps a copy; the current data is backed up" in text
    assert "keeps a copy" not in summary(LastUpdate(), desired)
    restored = after(restore=restore, backup=Backup())
    assert summary(restored, desired) == NO_CHANGES
    assert summary(restored, cluster(1, backup=Backup())) == NO_CHANGES


def test_a_deletion_of_former_data_is_reported_once() -> None:
    restore = Restore(1, backup="latest")
    clean: dict[str, Any] = {
        "restore": dataclasses.replace(restore, rm_former_data=True),
        "backup": Backup(),
    }
    restored = after(restore=restore, backup=Backup())
    assert "DELETES ITS DATA FROM BEFORE THE RESTORE" in summary(restored, cluster(1, **clean))
    cleaned = state_after(recorded(cluster(1, **clean), before=restored))
    assert summary(cleaned, cluster(2, **clean)) == "Cluster etcd: etcd-2 (10.10.10.11) joins."


@pytest.mark.parametrize(
    "changed",
    [{"version": "3.6.15"}, {"ca_trusted": (1, 2)}, {"ca_trusted": (1, 2), "ca_signing": 2}],
)
def test_a_backup_is_taken_before_a_change_of_version_or_ca(changed: dict[str, Any]) -> None:
    text = summary(after(backup=Backup()), cluster(1, backup=Backup(), **changed))
    assert text.startswith("Cluster etcd: a backup is taken first; ")
    assert "backup" not in summary(after(), cluster(1, **changed))


def test_changes_to_backups_are_reported() -> None:
    offsite = BackupTarget("offsite", "s3", {"bucket": "one"}, {"secret_key": "hidden"})
    before = Backup(targets=(offsite,))
    assert "; backups are turned on (to offsite);" in summary(after(), cluster(1, backup=before))
    left_behind = after(backup=before)
    assert summary(left_behind, cluster(1, backup=before)) == NO_CHANGES
    target = dataclasses.replace(offsite, options={"bucket": "two"})
    changed = dataclasses.replace(before, every=900, targets=(target,))
    assert summary(left_behind, cluster(1, backup=changed)) == (
        "Cluster etcd: backups get other settings (every and targets)."
    )
    assert "; backups are turned off; those in the targets are kept." in summary(
        left_behind, cluster(1)
    )
    encrypted = after(backup=dataclasses.replace(before, recipients=("age1a",)))
    assert summary(encrypted, cluster(1, backup=before)).endswith("are no longer encrypted.")
    longer = after(backup=dataclasses.replace(before, keep_weekly=52))
    assert "OLDER BACKUPS ARE DELETED in offsite" in summary(longer, cluster(1, backup=before))
    more = cluster(1, backup=dataclasses.replace(before, keep_daily=30))
    assert "DELETED" not in summary(left_behind, more)


# --- settings


OPTIONS = {"max-request-bytes": 1, "pre-vote": True, "cors": "a"}


@pytest.mark.parametrize(
    ("before", "now", "expected"),
    [
        ({}, {"snapshot_count": 20000}, "snapshot-count 10000 -> 20000"),
        (
            {},
            {"snapshot_count": 20000, "log_level": "debug"},
            "snapshot-count 10000 -> 20000 and log-level info -> debug",
        ),
        ({}, {"options": {"max-request-bytes": 3145728}}, "max-request-bytes 3145728"),
        (
            {"options": OPTIONS},
            {"options": {"pre-vote": True, "cors": "a"}},
            "max-request-bytes no longer set",
        ),
        (
            {"options": OPTIONS},
            {"options": OPTIONS | {"pre-vote": False}},
            "pre-vote true -> false",
        ),
        (
            {"options": OPTIONS},
            {"options": OPTIONS | {"cors": "https://" + 20 * "long"}},
            "cors",
        ),
    ],
)
def test_a_changed_setting_is_reported_by_its_option_name_in_etcd(
    before: dict[str, Any], now: dict[str, Any], expected: str
) -> None:
    text = summary(after(**before), cluster(1, **now))
    assert text == (f"Cluster etcd: etcd-1 gets a new configuration ({expected}) and restarts.")


@pytest.mark.parametrize(
    ("before", "now", "expected"),
    [
        ("3.6.14", "3.6.16", "upgraded from etcd 3.6.14 to 3.6.16"),
        ("3.5.35", "3.6.16", "upgraded from etcd 3.5.35 to 3.6.16 (after a snapshot)"),
        ("3.6.16", "3.5.35", "downgraded from etcd 3.6.16 to 3.5.35"),
    ],
)
def test_a_change_of_version_is_reported_with_both_versions(
    before: str, now: str, expected: str
) -> None:
    text = summary(after(version=before), cluster(1, version=now))
    assert text == f"Cluster etcd: etcd-1 is {expected} and restarts."


def test_members_with_different_changes_have_separate_sentences() -> None:
    text = summary(after(3), with_instance(cluster(3, snapshot_count=5), 2, client_port=3379))
    assert text == (
        "Cluster etcd: etcd-1 and etcd-3 get a new configuration (snapshot-count 10000 -> 5) and"
        " restart one after another; etcd-2 gets a new configuration (etcd_port 2379 -> 3379 and"
        " snapshot-count 10000 -> 5) and restarts."
    )


def test_the_continuation_of_an_interrupted_update_is_reported() -> None:
    installed_steps = {"config"}

    def is_installed(name: str) -> bool:
        return name.rpartition("-")[2] in installed_steps

    new = export(recorded(cluster(1, snapshot_count=5)))["deployment"]["resources"]
    state = export(recorded(cluster(1)))
    newer = {resource["urn"]: resource for resource in new if is_installed(resource["urn"])}
    resources = state["deployment"]["resources"]
    state["deployment"]["resources"] = [
        newer.get(resource["urn"], resource) for resource in resources
    ]
    text = summary(last_update.parse(state), cluster(1, snapshot_count=5))
    assert text == ("Cluster etcd: etcd-1 loads the files of the last update and restarts.")
    unfinished = state_after(recorded(cluster(1)), without="-rollout")
    assert summary(unfinished, cluster(1)) == (
        "Cluster etcd: etcd-1 continues the interrupted update."
    )


def test_another_install_source_of_the_same_release_causes_no_restart() -> None:
    assert summary(after(), cluster(1, install="preinstalled")) == (
        "Cluster etcd: etcd-1 checks its binary against another source (preinstalled)."
    )


def test_settings_for_later_updates_are_reported() -> None:
    assert (
        summary(after(safeguard=True), cluster(1)) == "Cluster etcd: etcd_safeguard is turned off."
    )
    assert summary(after(), cluster(1, rm_data=False)) == (
        "Cluster etcd: from now on, the data of removed members is kept (etcd_rm_data)."
    )


def test_a_change_of_etcd_rm_pkg_is_reported() -> None:
    later = "Cluster etcd: from now on, the software of removed members"
    assert summary(after(), cluster(1, rm_pkg=True)) == f"{later} is removed (etcd_rm_pkg)."
    assert summary(after(rm_pkg=True), cluster(1)) == f"{later} is kept (etcd_rm_pkg)."


def test_another_checksum_of_the_same_release_is_reported() -> None:
    former, other = ({"amd64": digit * 64} for digit in "ab")
    before = after(archive_sha256=former)
    assert summary(before, cluster(1, archive_sha256=former)) == NO_CHANGES
    assert summary(before, cluster(1, archive_sha256=other)) == (
        "Cluster etcd: from now on, etcd's archive must have another checksum"
        " (etcd_archive_sha256)."
    )
    assert "checksum" not in summary(before, cluster(1, version="3.6.16", archive_sha256=other))


# --- certificates

BUNDLE = "etcd-1 gets the new CA bundle and restarts"
BOTH = {"ca_trusted": (1, 2)}


@pytest.mark.parametrize(
    ("before", "now", "expected"),
    [
        (
            {},
            BOTH | {"ca_signing": 1},
            f"CA 2 becomes trusted by members and clients; {BUNDLE}",
        ),
        (
            BOTH | {"ca_signing": 1},
            BOTH | {"ca_signing": 2},
            "all certificates are reissued by CA 2 (no restart)",
        ),
        (
            BOTH | {"ca_signing": 2},
            {"ca_trusted": (2,)},
            f"CA 1 is no longer trusted; {BUNDLE}",
        ),
        (
            {},
            {"cert_generation": 2},
            "all certificates are reissued with new keys (no restart)",
        ),
        (
            {},
            {"cert_days": 900},
            "all certificates are reissued, valid for 900 days (no restart)",
        ),
        ({}, {"revoked": ("ab",)}, "certificates ab are revoked for good"),
        (
            {},
            {"auth_token": "jwt"},
            "etcd-1 gets a new configuration (auth-token) and restarts",
        ),
        (
            {"auth_token": "jwt"},
            {"auth_token": "jwt", "auth_token_generation": 2},
            ("the keys that sign tokens are replaced; etcd-1 gets the new token keys and restarts"),
        ),
    ],
)
def test_changes_to_certificates_and_cas_are_reported(
    before: dict[str, Any], now: dict[str, Any], expected: str
) -> None:
    text = summary(after(**before), cluster(1, **now))
    assert text == f"Cluster etcd: {expected}."


def test_a_revocation_is_reported_along_with_a_new_first_voter() -> None:
    now = cluster(3, revoked=("ab",))
    new = Instance("etcd", 4, node("10.10.10.13"))
    first = dataclasses.replace(now, instances=(new, *now.instances))
    assert summary(after(3), first) == (
        "Cluster etcd: etcd-4 (10.10.10.13) joins; certificates ab are revoked for good."
    )


def test_an_external_ca_is_identified_by_its_content() -> None:
    external: dict[str, Any] = {"ca_cert": "a CA\n", "ca_key": "its key"}
    assert summary(after(**external), cluster(1, **external)) == NO_CHANGES
    both = external | {"ca_trusted": ("external", 1), "ca_signing": "external"}
    assert summary(after(**external), cluster(1, **both)) == (
        f"Cluster etcd: CA 1 becomes trusted by members and clients; {BUNDLE}."
    )
    assert summary(after(**both), cluster(1)) == (
        "Cluster etcd: the CA of etcd_ca_cert is no longer trusted; all certificates are"
        f" reissued by CA 1 (no restart); {BUNDLE}."
    )


def test_a_root_appended_to_an_external_ca_changes_the_ca_bundle() -> None:
    first = "-----BEGIN CERTIFICATE-----\nfirst\n-----END CERTIFICATE-----\n"
    external: dict[str, Any] = {"ca_cert": first, "ca_key": "its key"}
    longer = external | {"ca_cert": first + first.replace("first", "root")}
    assert summary(after(**external), cluster(1, **external)) == NO_CHANGES
    assert summary(after(**external), cluster(1, **longer)) == (
        "Cluster etcd: all certificates are reissued by the CA of etcd_ca_cert (no restart);"
        f" {BUNDLE}."
    )


@pytest.mark.parametrize(
    ("end", "due"), [("2027-11-26T00:00:00+00:00", True), ("2027-11-28T00:00:00+00:00", False)]
)
def test_a_certificate_is_renewed_in_its_last_year(end: str, due: bool) -> None:
    state = export(recorded(cluster(3)))
    for resource in state["deployment"]["resources"]:
        if resource["type"].endswith("LocallySignedCert") and "etcd-2" in resource["urn"]:
            resource["outputs"]["validityEndTime"] = end
    text = summary(last_update.parse(state), cluster(3))
    renewed = (
        "Cluster etcd: the certificates of etcd-2 are renewed, less than 365 days before they"
        " expire (no restart)."
    )
    assert text == (renewed if due else NO_CHANGES)


# --- access

PREFIX = Permission("readwrite", "prefix", "/app/")
OTHER = Permission("readwrite", "prefix", "/application/")
TIM = User("tim", ())
ACCESS: dict[str, Any] = {
    "roles": (Role("app", (PREFIX,)),),
    "users": (TIM, User("old", ())),
    "clients": (Client("pg", "patroni", PREFIX),),
}


@pytest.mark.parametrize(
    ("before", "now", "expected"),
    [
        (
            {},
            {"roles": (Role("app", (PREFIX,)),), "users": (User("tim", ("app",)),)},
            "role app and user tim are created",
        ),
        (
            ACCESS,
            ACCESS | {"roles": (Role("app", (OTHER,)),)},
            "role app gets other permissions",
        ),
        (ACCESS, ACCESS | {"users": (TIM,)}, "user old is removed"),
        (
            ACCESS | {"users": (User("app", ("app",)),)},
            ACCESS | {"users": ()},
            "user app is removed",
        ),
        ({}, {"clients": (Client("pg", "patroni", PREFIX),)}, "client pg is created"),
        (
            ACCESS,
            ACCESS | {"clients": ()},
            "the former certificates of pg are revoked for good; client pg is removed",
        ),
        (
            ACCESS,
            ACCESS | {"clients": (Client("pg", "patroni", OTHER),)},
            "client pg gets other permissions",
        ),
        (
            ACCESS,
            ACCESS | {"clients": (Client("pg", "patroni", PREFIX, cert_generation=2),)},
            "the certificates of client pg are reissued with new keys (no restart)",
        ),
        (
            ACCESS,
            ACCESS | {"users": (User("tim", (), password_generation=2), User("old", ()))},
            "tim's password changes",
        ),
        (
            {},
            {"root_password": None, "root_password_generation": 2},
            "root's password changes",
        ),
        (
            {},
            {"unmanaged_access": "remove"},
            "unmanaged users and roles are removed (etcd_unmanaged_access)",
        ),
        (
            ACCESS,
            ACCESS | {"unmanaged_access": "remove"},
            "unmanaged users and roles are removed (etcd_unmanaged_access)",
        ),
        (
            {"unmanaged_access": "remove"},
            {},
            ("unmanaged users and roles are only reported from now on (etcd_unmanaged_access)"),
        ),
    ],
)
def test_changes_to_users_roles_and_clients_are_reported(
    before: dict[str, Any], now: dict[str, Any], expected: str
) -> None:
    text = summary(state_after(recorded(cluster(1, **before))), cluster(1, **now))
    assert text == f"Cluster etcd: {expected}."


def test_an_unchanged_etcd_unmanaged_access_is_not_reported() -> None:
    removes: dict[str, Any] = {"unmanaged_access": "remove"}
    assert summary(after(**removes), cluster(1, **removes)) == NO_CHANGES
    assert "unmanaged users" not in summary(LastUpdate(), cluster(1, **removes))


@pytest.mark.parametrize(("length", "shown"), [(60, True), (61, False)])
def test_a_long_value_is_not_shown(length: int, shown: bool) -> None:
    value = "x" * length
    text = summary(after(), cluster(1, options={"listen-metrics-urls": value}))
    assert "listen-metrics-urls" in text
    assert (value in text) is shown


# --- agent, monitor and several clusters


def test_a_new_agent_is_reported_once() -> None:
    with mock.patch("etcd_component.remote_agent.agent_file.sha256", return_value="f" * 64):
        assert summary(after(), cluster(1)) == (
            "The agent on all nodes is updated; no member restarts."
        )


def test_changes_to_the_monitor_are_reported() -> None:
    monitor = Monitor(node("10.10.10.90"))
    elsewhere = Monitor(node("10.10.10.91"))
    monitored = state_after(recorded(cluster(1), monitor=monitor))
    assert summary(after(), cluster(1), monitor=monitor) == "A monitor is set up on 10.10.10.90."
    assert summary(monitored, cluster(1), monitor=monitor) == NO_CHANGES
    assert summary(monitored, cluster(2), monitor=monitor) == (
        "Cluster etcd: etcd-2 (10.10.10.11) joins. The monitor gets new targets, rules or settings."
    )
    gone = "The monitor on 10.10.10.90 is removed; its data is kept."
    assert summary(monitored, cluster(1)) == gone
    assert summary(monitored, cluster(1), monitor=elsewhere) == (
        f"A monitor is set up on 10.10.10.91. {gone}"
    )


def test_a_lost_monitor_is_removed_from_the_state_only() -> None:
    monitor = Monitor(node("10.10.10.90"), rm_data=True)
    lost = dataclasses.replace(monitor, lost=True)
    # Pulumi keeps the former inputs of a resource that ignores all changes.
    state = export(recorded(cluster(1), monitor=monitor))
    for resource in state["deployment"]["resources"]:
        if resource["urn"].rpartition("::")[2].startswith("monitor-"):
            resource["retainOnDelete"] = True
    before = last_update.parse(state)
    removed = (
        "The monitor on 10.10.10.90, which is marked lost, is removed from the state only; nothing"
        " changes on its node."
    )
    assert summary(before, cluster(1), monitor=lost) == NO_CHANGES
    assert summary(before, cluster(1)) == removed
    assert summary(before, cluster(1), monitor=Monitor(node("10.10.10.91"))) == (
        f"A monitor is set up on 10.10.10.91. {removed}"
    )


def test_only_clusters_with_changes_are_reported() -> None:
    both = state_after(recorded(cluster(1), cluster(1, "prod")))
    assert summary(both, cluster(1), cluster(1, "prod", snapshot_count=5)).startswith(
        "Cluster prod: prod-1 gets a new configuration"
    )


def test_a_restart_is_reported_if_and_only_if_the_rollout_changes() -> None:
    """A member restarts only if the script of its rollout changes."""
    rollout = recorded(cluster(1)).command("etcd-1-rollout").inputs["create"]
    edits: tuple[dict[str, Any], ...] = (
        {"snapshot_count": 5},
        {"cert_generation": 2},
        {"version": "3.6.16"},
    )
    for settings in edits:
        now = recorded(cluster(1, **settings)).command("etcd-1-rollout").inputs["create"]
        text = summary(after(), cluster(1, **settings))
        assert ("restarts" in text) is (now != rollout)
