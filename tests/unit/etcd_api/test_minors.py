"""No part of a minor version of etcd can be forgotten. Each failure says what to add."""

import re
from pathlib import Path

import pytest
import yaml

from etcd_component import render
from etcd_component.etcd_api import minors, versions
from etcd_component.inventory.building import options
from etcd_component.model import releases
from tests.unit.helpers.model.unsupported import NEXT_RELEASE
from tests.unit.helpers.program.recording import cluster

ROOT = Path(__file__).parents[3]
SOURCES = sorted(ROOT.glob("etcd_component/**/*.py"))
NEXT = versions.minor_of(NEXT_RELEASE)

each_minor = pytest.mark.parametrize("minor", minors.SUPPORTED.values(), ids=minors.SUPPORTED)


def test_no_field_has_a_default():
    assert not minors.Minor._field_defaults


@pytest.mark.parametrize("floor", [None, "", "3.5.32", "3.6", "3.7.0"])
def test_a_floor_must_be_a_release_of_the_previous_minor_version(floor):
    record = minors.SUPPORTED["3.7"]._replace(upgrade_floor=floor)
    with pytest.raises(ValueError, match=r"3\.7, set upgrade_floor to the oldest release of 3\.6"):
        minors.index_by_name(minors.SUPPORTED["3.6"], record)


@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("tested_release", "3.6.16"),
        ("leaks_watch_events_before", ""),
        ("leaks_watch_events_before", None),
        ("adoptable_from", "v3.7.0"),
        ("refused_before", {"3.6.1": "it loses data"}),
        ("reports_status_to_root_only", ("3.7.0", "3.6.11")),
    ],
)
def test_the_other_releases_of_a_record_must_be_its_own(field, value):
    with pytest.raises(ValueError, match=f"set {field} to a release of 3.7"):
        minors.index_by_name(minors.SUPPORTED["3.7"]._replace(**{field: value}))


@pytest.mark.parametrize("version", [NEXT_RELEASE, "3.4.45", "not_decided", ""])
def test_an_etcd_without_a_record_has_no_known_fault(version):
    assert not versions.defragments_unsafely(version)
    assert not versions.reports_status_to_root_only(version)
    assert minors.record_or_newest(versions.minor_of(version)) is minors.NEWEST
    assert versions.alarm_names_corrupt_member(version) == (version == NEXT_RELEASE)


@pytest.mark.parametrize("patch", ["", ".0"])
def test_the_alarm_names_the_corrupt_member_from_3_6_on(patch):
    assert not versions.alarm_names_corrupt_member(f"3.5{patch}")
    assert versions.alarm_names_corrupt_member(f"3.6{patch}")


def test_a_missing_file_of_keys_is_named():
    with pytest.raises(KeyError, match=f"add .*data/options/{NEXT}.json"):
        options.known_keys(NEXT)


@each_minor
def test_its_keys_were_compared_with_its_source(minor):
    keys, file = options.known_keys(minor.name), f"etcd_component/data/options/{minor.name}.json"
    is_own = f"of etcd {minor.name}." in (ROOT / file).read_text()
    assert is_own, f"compare {file} with etcd {minor.tested_release}, and name that in `source`"
    assert minor.defrag_at_start_key in keys, f"set defrag_at_start_key to a key of {file}"
    assert bool(minor.feature_gates) == (options.GATES in keys), "list its feature_gates"


@each_minor
def test_it_knows_each_key_that_is_rendered(minor):
    model = cluster(1, version=minor.tested_release, auth_token="jwt")
    rendered = yaml.safe_load(render.etcd_config(model, model.instances[0]))
    # The names of Go structs, which `tests/node/test_tls.py` tries.
    ignored = rendered.keys() - {*options.known_keys(minor.name), "ClientTLSInfo", "PeerTLSInfo"}
    assert not ignored, f"etcd {minor.name} would ignore them: adapt render/configuration.py"


@each_minor
def test_it_has_checksums(minor):
    url = releases.checksums_url(minor.tested_release)
    assert releases.newest(minor.name), f"run: make checksums FROM={url}"


@each_minor
def test_the_lab_has_the_modules_of_its_tested_release(minor):
    for name in ("go.mod", "go.sum"):
        file = ROOT / "dev/lab/etcd" / minor.tested_release / name
        is_pinned = file.exists() and f"server/v3 v{minor.tested_release} " in file.read_text()
        assert is_pinned, f"create {file} with the commands in docs/contributing/recipes.md"


@each_minor
def test_the_manual_has_its_releases(minor):
    floor = minor.upgrade_floor and f"older than {minor.upgrade_floor}"
    named = [
        ("docs/contributing/lab.md", minor.tested_release, "to the lab's releases"),
        ("docs/contributing/tested.md", minor.tested_release, "once its tests have passed"),
        ("docs/operations/versions.md", releases.newest(minor.name), "to the table of checksums"),
        ("docs/operations/versions.md", floor, "to what an upgrade refuses"),
    ]
    missing = [
        f'{page}: add "{text}" {where}'
        for page, text, where in named
        if text and text not in " ".join((ROOT / page).read_text().split())
    ]
    assert not missing, "\n".join(missing)


def test_what_is_said_of_all_minor_versions_includes_the_newest():
    oldest, newest = re.escape(minors.OLDEST.name), minors.NEWEST.name
    claim = re.compile(rf"(?<!from )(?:{oldest}(?:\.\d+)? to|newer than) (3\.\d+)(?!\.?\d)")
    outdated = [
        f'{file.relative_to(ROOT)}: check that "{found[0]}" holds for {newest}, and write that'
        for file in (
            *SOURCES,
            ROOT / "README.md",
            ROOT / "docs/start/limits.md",
            ROOT / "docs/move-in/adoption.md",
        )
        for found in claim.finditer(file.read_text())
        if found[1] != newest
    ]
    assert not outdated, "\n".join(outdated)


def test_only_the_records_have_a_supported_version_as_a_value():
    names = "|".join(map(re.escape, minors.SUPPORTED))
    numbers = "|".join(name.replace(".", ", ") for name in minors.SUPPORTED)
    literal = re.compile(rf'(?<!example=)"v?({names})(\.\d*)?"|[(\[]({numbers})(, \d+)?[)\]]')
    found = {
        file.relative_to(ROOT).as_posix() for file in SOURCES if literal.search(file.read_text())
    }
    assert found == {"etcd_component/etcd_api/minors.py"}, "add a field to Minor instead"


@pytest.mark.parametrize("key", ["experimental-max-learners", "max-learners"])
def test_the_plain_key_is_the_same_in_all_versions(key):
    assert minors.plain_key(key) == "max-learners"
