"""Supported releases of etcd, their checksums and their options."""

import pytest

from etcd_component.etcd_api import minors
from etcd_component.inventory.building import options
from etcd_component.model import releases
from etcd_component.model.errors import InvalidValue
from tests.unit.helpers.model.unsupported import NEXT_RELEASE


@pytest.mark.parametrize("text", ["3.6.14", "v3.6.14"])
def test_a_release_can_begin_with_v(text: str) -> None:
    assert releases.require_supported(text) == "3.6.14"


@pytest.mark.parametrize("text", ["3.5.26", "3.5.33", "3.6.0", "3.6.999", "3.7.0"])
def test_releases_of_supported_minor_versions_are_accepted(text: str) -> None:
    assert releases.require_supported(text) == text


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("3.4.45", "end of life"),
        ("2.3.8", "end of life"),
        ("3.5.0", "corrupt"),
        ("3.5.2", "corrupt"),
        ("3.5.4", "before 3.5.26, an upgrade to 3.6 can restore removed members"),
        ("3.5.25", "before 3.5.26, an upgrade to 3.6 can restore removed members"),
        (NEXT_RELEASE, "not supported, only 3.5, 3.6, 3.7"),
        ("4.0.0", "not supported"),
        ("3.6", "a minor version"),
        ("3.7.0-rc.0", "not a released version"),
        ("latest", "not a released version"),
        ("", "not a released version"),
    ],
)
def test_an_unsupported_release_is_refused_with_the_reason(text: str, problem: str) -> None:
    with pytest.raises(InvalidValue) as refusal:
        releases.require_supported(text)
    assert problem in refusal.value.problem
    assert "write a release such as" in refusal.value.fix


@pytest.mark.parametrize("text", ["3.4.45", "3.5.4", "3.5", "3.6", "latest"])
def test_the_suggested_release_is_the_default(text: str) -> None:
    with pytest.raises(InvalidValue) as refusal:
        releases.require_supported(text)
    assert f'"{releases.default()}"' in refusal.value.fix  # type: ignore[operator]


def test_the_release_to_offer_has_no_security_gap_and_if_possible_a_checksum() -> None:
    offered = [*map(releases.secure, ("3.5", "3.6", "3.7"))]
    assert offered == [
        "3.5.37",
        "3.6.18",
        releases.default(),
    ]
    assert releases.secure("3.6", {"3.6.17": {}, "3.6.19": {}}) == "3.6.19"


def test_a_file_replaces_all_checksums_of_a_release_that_are_at_second_hand() -> None:
    for version in releases.second_hand_sources():
        line = f"{'c' * 64}  etcd-v{version}-linux-amd64.tar.gz"
        assert releases.with_sums(releases.published_checksums(), line)[version] == {
            "amd64": "c" * 64
        }


def test_releases_are_compared_as_numbers() -> None:
    assert releases.newest("3.6", {"3.6.9": {}, "3.6.14": {}, "3.5.33": {}}) == "3.6.14"
    assert releases.newest("3.7", {"3.6.9": {}}) is None


def test_all_published_checksums_are_of_supported_releases() -> None:
    for version, sums in releases.published_checksums().items():
        assert releases.require_supported(version) == version
        assert set(sums) == set(releases.ARCHITECTURES)
        assert all(len(digest) == 64 and int(digest, 16) for digest in sums.values())


def test_a_checksums_file_extends_the_published_checksums() -> None:
    digest = "AB" * 32
    checksums = releases.with_sums(
        {"3.6.14": {"amd64": "old", "arm64": "kept"}},
        f"{digest}  etcd-v3.6.16-linux-amd64.tar.gz\n"
        f"{digest} *./etcd-v3.6.14-linux-amd64.tar.gz\n"
        f"{digest}  etcd-v3.6.16-darwin-amd64.zip\n"
        f"{digest}  etcd-v3.7.0-rc.0-linux-amd64.tar.gz\n",
    )
    assert checksums == {
        "3.6.14": {"amd64": digest.lower(), "arm64": "kept"},
        "3.6.16": {"amd64": digest.lower()},
    }


@pytest.mark.parametrize(
    "text", ["", "<html>not found</html>", "abc  etcd-v3.6.1-linux-amd64.tar.gz"]
)
def test_a_checksums_file_without_a_checksum_is_refused(text: str) -> None:
    with pytest.raises(InvalidValue, match="no checksum"):
        releases.with_sums({}, text)


# --- etcd's own configuration keys


@pytest.mark.parametrize("minor", minors.SUPPORTED)
def test_every_minor_version_has_its_options(minor: str) -> None:
    assert options.kind_of(minor, "max-request-bytes") == "integer"
    assert options.kind_of(minor, "grpc-keepalive-interval") == "duration"


@pytest.mark.parametrize(
    ("key", "value", "expected"),
    [
        ("max-request-bytes", 3145728, 3145728),
        ("max-request-bytes", "3145728", 3145728),
        ("corrupt-check-time", "1h30m", 5_400_000_000_000),
        ("corrupt-check-time", 1000, 1000),
        ("pre-vote", "no", False),
        ("log-outputs", ["stderr"], ["stderr"]),
        ("socket-options", {"reuse-port": True}, {"reuse-port": True}),
        ("feature-gates", "LeaseCheckpoint=true", "LeaseCheckpoint=true"),
    ],
)
def test_options_are_converted_for_the_configuration_file_of_etcd(
    key: str, value: object, expected: object
) -> None:
    assert options.read(key, value, "3.6") == {key: expected}


@pytest.mark.parametrize(
    ("key", "value", "older", "later"),
    [
        (
            "experimental-corrupt-check-time",
            "1h",
            {"experimental-corrupt-check-time": 3_600_000_000_000},
            {"corrupt-check-time": 3_600_000_000_000},
        ),
        (
            "experimental-snapshot-catch-up-entries",
            5000,
            {"experimental-snapshot-catch-up-entries": 5000},
            {"snapshot-catchup-entries": 5000},
        ),
        (
            "experimental-enable-lease-checkpoint",
            "no",
            {"experimental-enable-lease-checkpoint": False},
            {"feature-gates": "LeaseCheckpoint=false"},
        ),
    ],
)
def test_options_are_renamed_for_the_minor_version(
    key: str, value: object, older: dict[str, object], later: dict[str, object]
) -> None:
    assert options.read(key, value, "3.5") == older
    for minor in ("3.6", "3.7"):
        assert options.read(key, value, minor) == later
        ((name, converted),) = later.items()
        assert options.read(name, converted, "3.5") == older


def test_feature_gates_are_merged_and_duplicates_refused() -> None:
    gates = {"feature-gates": "LeaseCheckpoint=true"}
    switch = options.read("experimental-stop-grpc-service-on-defrag", True, "3.6")
    assert options.merge(gates, switch) == {
        "feature-gates": "LeaseCheckpoint=true,StopGRPCServiceOnDefrag=true"
    }
    with pytest.raises(InvalidValue, match="the feature gate LeaseCheckpoint is set twice"):
        options.merge(gates, options.read("experimental-enable-lease-checkpoint", False, "3.6"))
    with pytest.raises(InvalidValue, match="it is the same option as corrupt-check-time"):
        options.merge(
            options.read("corrupt-check-time", "1h", "3.7"),
            options.read("experimental-corrupt-check-time", "2h", "3.7"),
        )


@pytest.mark.parametrize(
    ("minor", "key", "value", "message"),
    [
        ("3.6", "max-reqest-bytes", 1, "did you mean max-request-bytes"),
        ("3.6", "max_request_bytes", 1, "did you mean max-request-bytes"),
        ("3.6", "enable-v2", True, "etcd 3.6 has no such option"),
        ("3.5", "max-learners", 2, "etcd 3.5 has no such option"),
        ("3.5", "feature-gates", "SetMemberLocalAddr=true", "no equivalent of the feature gate"),
        ("3.5", "feature-gates", "FastLeaseKeepAlive=true", "has no feature gate"),
        ("3.7", "experimental-enable-v2v3", "/v2", "etcd 3.7 has no such option"),
        ("3.6", "feature-gates", "FastLeaseKeepAlive=true", "etcd 3.6 has no feature gate"),
        ("3.6", "feature-gates", "LeaseCheckpoint=maybe", "has no feature gate"),
        ("3.6", "quota-backend-bytes", 1, "set etcd_quota instead"),
        ("3.6", "initial-cluster", "a=b", "derived from the members"),
        ("3.6", "force-new-cluster", True, "remove all other members"),
        ("3.6", "corrupt-check-time", "often", "is not a duration"),
        ("3.6", "log-outputs", True, "is not a list"),
        ("3.6", "log-outputs", ["stderr", 1], "is not a list of text"),
        ("3.6", "logger", True, "is not text"),
        ("3.6", "socket-options", "reuse", "not a mapping"),
        ("3.6", "max-txn-ops", None, "it has no value"),
        ("3.6", "logger", "{{ logger }}", "Jinja"),
    ],
)
def test_an_invalid_option_is_refused(minor: str, key: str, value: object, message: str) -> None:
    with pytest.raises(InvalidValue) as refusal:
        options.read(key, value, minor)
    assert message in f"{refusal.value.problem}; {refusal.value.fix}"
