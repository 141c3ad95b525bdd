"""An entry of `etcd_options` that cannot work is refused, unless a member already has it."""

from dataclasses import replace

import pytest

from etcd_component import render
from etcd_component.advice.text import render_for_arguments
from etcd_component.etcd_api import minors
from etcd_component.inventory.building import options
from etcd_component.inventory.option_faults.search import find_faults
from etcd_component.model import Restore
from etcd_component.plan.settings.options import refuse_unworkable
from etcd_component.render import yaml_text
from tests.unit.helpers.codes import Code
from tests.unit.helpers.model.models import with_instance
from tests.unit.helpers.plan.checking import refused
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import cluster
from tests.unit.helpers.state.states import NEW, after_update_to

RSA, ECDSA = (f"TLS_ECDHE_{kind}_WITH_AES_128_GCM_SHA256" for kind in ("RSA", "ECDSA"))
STRONG, CBC = (f"TLS_ECDHE_ECDSA_WITH_AES_256_{mode}" for mode in ("GCM_SHA384", "CBC_SHA"))
OF_TLS_1_3 = ["TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"]
SUITES, METRICS, LOG = "cipher-suites", "listen-metrics-urls", "log-outputs"
ROTATING = {LOG: ["stderr", "/data/etcd/etcd.log"], "enable-log-rotation": True}
LIMITS = "log-rotation-config-json"
TRACING = {"enable-distributed-tracing": True}
NO_HTTP2 = {SUITES: [STRONG]}


def declared(written, minor="3.7", size=1, **settings):
    """Return a cluster with options as a user writes them."""
    read = {}
    for key, value in written.items():
        read = options.merge(read, options.read(key, value, minor))
    version = minors.SUPPORTED[minor].tested_release
    return cluster(size, version=version, options=read, **settings)


def faults(written, minor="3.7", **settings):
    model = declared(written, minor, **settings)
    config = yaml_text.load(render.etcd_config(model, model.instances[0]))
    return find_faults(config, minor, has_ecdsa_keys=True)


def verdicts(state, model):
    return [each.is_refusal for each in refuse_unworkable(stack_plan_of(state, model))]


@pytest.mark.parametrize("minor", minors.SUPPORTED)
@pytest.mark.parametrize(
    ("written", "code"),
    [
        (NO_HTTP2, "cipher-suites-without-http2"),
        ({SUITES: OF_TLS_1_3}, "cipher-suites-without-http2"),
        ({SUITES: [RSA]}, "cipher-suites-only-rsa"),
        ({SUITES: [RSA, CBC]}, "cipher-suites-only-cbc"),
        ({SUITES: [ECDSA, "ECDHE-RSA-AES128-GCM-SHA256"]}, "cipher-suite-unknown"),
        ({SUITES: [ECDSA, "TLS_DHE_RSA_WITH_AES_128_GCM_SHA256"]}, "cipher-suite-unknown"),
        ({SUITES: [ECDSA, OF_TLS_1_3[1]]}, "cipher-suites-of-tls-1-3"),
        ({SUITES: [ECDSA], "tls-min-version": 1.3}, "cipher-suites-without-tls-1-2"),
        ({"tls-min-version": 1.3, "tls-max-version": 1.2}, "tls-versions-reversed"),
        ({"logger": ""}, "logger-empty"),
        ({LOG: ["default", "stdout"]}, "log-output-not-alone"),
        ({LOG: ["systemd/journal", "stderr"]}, "log-output-not-alone"),
        *(
            ({LOG: [file]}, "log-file-outside-sandbox")
            for file in ("/var/log/etcd.log", "etcd.log", "/data/etcd/a/b", "/data/etcd/member")
        ),
        ({"enable-log-rotation": True}, "log-rotation-without-one-file"),
        (ROTATING | {LOG: ["/data/etcd/a", "/data/etcd/b"]}, "log-rotation-without-one-file"),
        *(
            (ROTATING | {LIMITS: text}, "log-rotation-invalid")
            for text in ("", "{}", "[1]", '{"maxsize": "1"}', '{"max_size": 1}', '{"maxage": -1}')
        ),
        *(
            ({METRICS: url}, "metrics-url-invalid")
            for url in (
                "127.0.0.1:2381",
                "http://a.example:2381",
                "http://[::1]:2381/",
                "http://:1",
            )
        ),
        ({METRICS: "http://127.0.0.1:2381,"}, "metrics-url-invalid"),
        ({METRICS: "http://[127.0.0.1]:2381"}, "metrics-url-invalid"),
        ({"cors": "* "}, "cors-origin-invalid"),
        ({"watch-progress-notify-interval": 2**63 - 1}, "option-out-of-range"),
        (ROTATING | {LIMITS: f'{{"maxsize": {2**63}}}'}, "log-rotation-invalid"),
        ({METRICS: "http://127.0.0.1:1023"}, "metrics-port-privileged"),
        ({METRICS: "http://127.0.0.1:65536"}, "metrics-port-privileged"),
        ({METRICS: "unix:///data/etcd/metrics"}, "metrics-on-unix-socket"),
        ({"cors": "https://example.com"}, "cors-origin-invalid"),
        ({"cors": ["*", "https://example.com:443"]}, "cors-origin-invalid"),
        ({"corrupt-check-time": 3600}, "option-duration-too-short"),
        ({"watch-progress-notify-interval": "99ms"}, "option-duration-too-short"),
        ({"backend-batch-interval": -1}, "option-duration-not-positive"),
        ({"compact-hash-check-time": 0}, "option-duration-not-positive"),
        ({"bcrypt-cost": 3}, "option-out-of-range"),
        ({"bcrypt-cost": 18}, "option-out-of-range"),
        ({"compaction-batch-limit": -1}, "option-out-of-range"),
        ({"max-request-bytes": 1023}, "option-out-of-range"),
        ({"max-request-bytes": 2**63 - 1}, "option-out-of-range"),
        (TRACING | {"distributed-tracing-sampling-rate": 1_000_001}, "option-out-of-range"),
        ({"backend-bbolt-freelist-type": "hashmap"}, "option-choice-unknown"),
        ({"v2-deprecation": "gone"}, "option-choice-unknown"),
        ({"socket-options": {"reuse_port": True}}, "socket-option-unknown"),
        ({"grpc-keepalive-interval": "30s"}, "option-ignored"),
        ({"grpc-keepalive-min-time": "5s"}, "option-ignored"),
        ({"grpc-keepalive-timeout": "5s"}, "option-ignored"),
        ({"memory-mlock": True}, "option-locks-memory"),
        ({"host-whitelist": "a.example"}, "option-ignored"),
        ({"self-signed-cert-validity": 5}, "option-ignored"),
        ({"distributed-tracing-address": "a:1"}, "option-feature-off"),
        ({LIMITS: '{"maxsize": 1}'}, "option-feature-off"),
        (
            {"compact-hash-check-time": "5m", "feature-gates": "CompactHashCheck=false"},
            "option-feature-off",
        ),
        ({"feature-gates": "LeaseCheckpointPersist=true"}, "checkpoints-off"),
    ],
)
def test_an_option_that_cannot_work_has_one_fault(written, code, minor):
    assert faults(written, minor) == [Code(code)]


@pytest.mark.parametrize(
    ("written", "minor", "code"),
    [
        ({LOG: ["/data/etcd/etcd-%Y.log"]}, "3.5", "log-file-not-url"),
        ({"enable-v2": True}, "3.5", "option-api-v2"),
        ({"experimental-enable-v2v3": "/v2"}, "3.5", "option-ignored"),
        ({"v2-deprecation": "not-yet"}, "3.6", "option-choice-unknown"),
        ({"v2-deprecation": "write-only-skip-check"}, "3.7", "option-choice-unknown"),
        ({"corrupt-check-time": -1}, "3.7", "option-duration-panics"),
        ({LOG: ["systemd/journal"], "log-format": "console"}, "3.6", "log-format-loses-log"),
    ],
)
def test_some_faults_depend_on_the_version(written, minor, code):
    assert faults(written, minor) == [Code(code)]


@pytest.mark.parametrize("minor", minors.SUPPORTED)
@pytest.mark.parametrize(
    "written",
    [
        {},
        {SUITES: []},
        {SUITES: [RSA, STRONG]},
        {SUITES: [ECDSA, CBC, "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305", *OF_TLS_1_3]},
        {SUITES: [ECDSA, OF_TLS_1_3[0]], "tls-max-version": 1.2},
        {"tls-min-version": 1.3},
        {LOG: ["systemd/journal"]},
        {LOG: ["stdout", "/dev/null"]},
        ROTATING,
        ROTATING | {LIMITS: '{"MaxSize": 1, "maxage": 0, "compress": true}'},
        {METRICS: "http://localhost:1024, https://[::]:65535"},
        {"cors": "*", "memory-mlock": False},
        {"cors": ["https://a.example:443", "http://[::1]:80"]},
        {"corrupt-check-time": 0, "watch-progress-notify-interval": "100ms"},
        {"compact-hash-check-time": "1s", "compaction-batch-limit": 0},
        {"bcrypt-cost": 4, "max-request-bytes": 1024, "auth-token-ttl": 60},
        {"bcrypt-cost": 17, "backend-bbolt-freelist-type": "array"},
        TRACING | {"distributed-tracing-sampling-rate": 1_000_000},
        {"feature-gates": "LeaseCheckpoint=true,LeaseCheckpointPersist=true"},
        {"v2-deprecation": "write-only", "socket-options": {"reuse-address": True}},
    ],
)
def test_an_option_that_works_has_no_fault(written, minor):
    assert faults(written, minor) == []


def test_signed_tokens_ignore_the_lifetime():
    assert faults({"auth-token-ttl": 60}, auth_token="jwt") == [Code("option-ignored")]


def test_the_words_of_a_refusal():
    (refusal,) = refused(NEW, declared(NO_HTTP2))
    assert str(refusal) == (
        "cluster etcd: etcd_options.cipher-suites: etcd would exit, because HTTP/2 needs an"
        f" ECDHE suite with AES_128_GCM_SHA256; add {ECDSA} to it"
    )
    assert render_for_arguments(refusal.text).startswith("`options.cipher-suites`: ")


def test_an_edit_is_refused_and_an_installed_value_only_gets_a_warning():
    only_rsa = {SUITES: [RSA]}
    state = after_update_to(declared(only_rsa))
    assert verdicts(after_update_to(declared({})), declared(only_rsa)) == [True]
    assert verdicts(state, declared(only_rsa | {"max-wals": 9}, size=2)) == [False]
    assert verdicts(
        state, declared({SUITES: [RSA, RSA.replace("128_GCM_SHA256", "128_CBC_SHA")]})
    ) == [True]
    assert verdicts(state, declared(only_rsa | {"tls-max-version": 1.2})) == [True]


def test_an_unchanged_option_is_refused_if_another_edit_breaks_it():
    state = after_update_to(declared({SUITES: [ECDSA]}))
    assert verdicts(state, declared({SUITES: [ECDSA], "tls-min-version": 1.3})) == [True]


@pytest.mark.parametrize(
    ("written", "old", "new", "is_refused"),
    [
        ({"v2-deprecation": "not-yet"}, "3.5", "3.6", True),
        ({"corrupt-check-time": -1}, "3.5", "3.6", True),
        ({"v2-deprecation": "unknown"}, "3.6", "3.5", True),
        ({"v2-deprecation": "unknown"}, "3.6", "3.7", False),
        ({"compaction-sleep-interval": 10}, "3.5", "3.6", False),
    ],
)
def test_a_change_of_the_version_is_refused_only_if_it_makes_an_option_worse(
    written, old, new, is_refused
):
    state = after_update_to(declared(written, old))
    assert verdicts(state, declared(written, new)) == [is_refused]


def test_a_log_file_must_be_in_the_data_directory_of_each_member():
    model = declared(ROTATING, size=2)
    first, second = model.instances
    model = replace(model, instances=(first, replace(second, data_dir="/srv/etcd")))
    assert verdicts(after_update_to(declared(ROTATING)), model) == [True]


@pytest.mark.parametrize("written", [{"host-whitelist": "a"}, NO_HTTP2])
def test_a_recovery_is_refused_a_new_option_too(written):
    repairing = with_instance(declared(written), 1, repair=1)
    (refusal,) = refuse_unworkable(stack_plan_of(after_update_to(declared({})), repairing))
    assert refusal.is_refusal
    assert str(refusal).endswith("or undo that edit")


def test_the_undo_follows_a_suggestion_as_a_sentence_of_its_own():
    misspelt = declared({SUITES: [RSA[:-1]]})
    (refusal,) = refuse_unworkable(stack_plan_of(after_update_to(declared({})), misspelt))
    assert str(refusal).endswith(f"did you mean {RSA}? Or undo that edit")


@pytest.mark.parametrize(
    ("written", "is_refused"),
    [
        ({SUITES: [RSA]}, False),
        ({SUITES: [RSA, CBC]}, False),
        ({"bcrypt-cost": 3}, False),
        ({"corrupt-check-time": 3600}, False),
        ({"backend-batch-interval": -1}, False),
        ({"memory-mlock": True}, False),
        ({"host-whitelist": "a"}, False),
        ({LOG: ["/var/tmp/etcd.log"]}, False),
        (ROTATING | {LIMITS: '{"max_size": 1}'}, False),
        ({METRICS: "unix:///data/etcd/metrics"}, False),
        (NO_HTTP2, True),
        ({"compact-hash-check-time": 0}, True),
    ],
)
def test_a_restore_into_a_rebuilt_stack_keeps_the_options_with_which_etcd_runs(written, is_refused):
    assert verdicts(NEW, declared(written)) == [True]
    assert verdicts(NEW, declared(written, restore=Restore(1, backup="latest"))) == [is_refused]
