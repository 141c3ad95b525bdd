"""Suggestions for misspelt names."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from etcd_component.inventory.schema.parameters import PARAMETERS
from etcd_component.text.suggestions import closest


@pytest.mark.parametrize(
    ("name", "suggestion"),
    [
        ("etcd_prot", "etcd_port"),
        ("etcd_sq", "etcd_seq"),
        ("etcd_sequence", "etcd_seq"),
        ("ETCD-PORT", "etcd_port"),
        ("ectd_seq", "etcd_seq"),
        ("etcdd_port", "etcd_port"),
        ("etcd_cluser", "etcd_cluster"),
        ("etcd_hartbeat_intervall", "etcd_heartbeat_interval"),
        ("etcd_elction_timeout", "etcd_election_timeout"),
        ("etcd_election_timeout_ms", "etcd_election_timeout"),
        ("etcd_data_dir", "etcd_data"),
        ("etcd_cluster_name", "etcd_cluster"),
        ("etcd_quota_backend_bytes", "etcd_quota"),
        ("etcd_quota_bytes", "etcd_quota"),
        ("etcd_root_passwd", "etcd_root_password"),
        ("etcd_root", "etcd_root_password"),
        ("etcd_heartbeat", "etcd_heartbeat_interval"),
        ("etcd_log", "etcd_log_level"),
        ("etcd_snapshot", "etcd_snapshot_count"),
        ("etcd_user", "etcd_users"),
        ("etcd_option", "etcd_options"),
        ("ansible_hosts", "ansible_host"),
        ("ansible_prot", "ansible_port"),
    ],
)
def test_a_misspelt_name_gets_a_suggestion(name: str, suggestion: str) -> None:
    assert closest(name, PARAMETERS) == suggestion


@pytest.mark.parametrize(
    "name",
    [
        "etcd_memory_limit",
        "etcd_foo",
        "etcd_x",
        "etcd_",
        "etcd",
        "",
        "etcd_host",
        "etcd_database",
        "etcd_backup_data",
        "etcd_data_encryption",
        "etcd_portal",
        "etcd_tls",
        "etcd_cert",
        "etcd_cert_file",
        "etcd_rm",
        "etcd_metrics_port",
        "etcd_cpu_limit",
        "etcd_exists",
        "etcd_extra_args",
        "etcd_nofile",
        "ansible_connection",
        "ansible_python_interpreter",
        "node_data",
        "minio_cluster",
        "redis_port",
    ],
)
def test_a_different_name_gets_no_suggestion(name: str) -> None:
    assert closest(name, PARAMETERS) is None


@pytest.mark.parametrize(
    ("name", "known", "suggestion"),
    [
        ("trap", ["trace", "track"], None),
        ("trac", ["trace", "track"], None),
        ("inf", ["debug", "info", "warn"], "info"),
        ("wran", ["debug", "info", "warn"], "warn"),
        ("warning", ["debug", "info", "warn"], None),
        ("pgmain", ["pg-main", "tool"], "pg-main"),
        ("max_request_bytes", ["max-request-bytes", "max-txn-ops"], "max-request-bytes"),
        (5, ["true", "false"], None),
        ("x", ["y", "z"], None),
    ],
)
def test_names_other_than_parameters_get_suggestions(
    name: object, known: list[str], suggestion: str | None
) -> None:
    assert closest(name, known) == suggestion


@pytest.mark.parametrize("name", ["etcd_root", "etcd_data_dir", "ansible_ssh_private_key"])
def test_with_typos_only_longer_names_are_not_suggested(name: str) -> None:
    assert closest(name, PARAMETERS, typos_only=True) is None


NAMES = st.text("etcd_-É 1", max_size=20)


@settings(max_examples=50)
@given(NAMES, st.lists(NAMES, max_size=4, unique=True))
def test_a_suggestion_is_a_known_name(name: str, known: list[str]) -> None:
    assert closest(name, known) in {None, *known}


@pytest.mark.parametrize("name", PARAMETERS)
def test_two_swapped_letters_of_any_parameter_get_a_suggestion(name: str) -> None:
    for position in range(name.index("_") + 1, len(name) - 1):
        swapped = name[:position] + name[position + 1] + name[position] + name[position + 2 :]
        assert closest(swapped, PARAMETERS) == name
