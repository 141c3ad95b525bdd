"""The page on upgrades of etcd agrees with the advice of a preview."""

from pathlib import Path

from dev.reference.faults_page import FAULTS, affected
from etcd_component.etcd_api import minors, versions
from etcd_component.model import releases


def test_the_steps_link_to_the_releases_of_patroni_that_work():
    page = (Path(__file__).parents[2] / "docs/operations/versions.md").read_text()
    assert "(../clients/patroni.md#supported-versions-of-patroni)" in page


def test_the_table_of_faults_names_only_supported_releases_that_have_them():
    assert [*affected(versions.lists_members_for_root_only)] == ["3.5.28", "3.6.9"]
    assert [*affected(versions.defragments_unsafely)] == ["3.6.0 to 3.6.4"]
    assert [*affected(versions.defragments_without_flush)] == [
        "3.5.26 to 3.5.36",
        "3.6.0 to 3.6.17",
        "3.7.0 to 3.7.4",
    ]


def test_the_table_has_the_faults_of_alarms_handshakes_and_peer_streams():
    rows = {text: ", ".join(affected(fault)) for fault, text in FAULTS.items()}
    expected = {
        "`NOSPACE`": "3.5.26 to 3.5.35",
        "CVE-2026-73500": "3.5.26 to 3.5.32, 3.6.0 to 3.6.13, 3.7.0",
        "silent": "3.5.26 to 3.5.36, 3.6.0 to 3.6.17, 3.7.0 to 3.7.4",
    }
    assert {word: rows[text] for word in expected for text in rows if word in text} == expected


def test_the_default_release_has_none_of_the_faults():
    assert [fault for fault in FAULTS if fault(releases.default())] == []


def test_each_fault_of_the_records_is_in_the_table():
    fields = [name for name in minors.Minor._fields if name.endswith(("_before", "_root_only"))]
    unlisted = {name.removesuffix("_before") for name in fields} - {f.__name__ for f in FAULTS}
    assert unlisted == {"refused"}
