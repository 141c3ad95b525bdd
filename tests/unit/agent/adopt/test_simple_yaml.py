"""The agent reads etcd's configuration files as a whole YAML parser does, or refuses them."""

import json

import pytest
import yaml

from etcd_component.agent.adopt import simple_yaml
from etcd_component.render.configuration import etcd_config
from etcd_component.shared.adoption import settings
from tests.unit.helpers.etcd.running import declared

CLUSTER = declared(etcd_auth_token="jwt")
SAMPLE = """\
---
# it's a comment
name: 'it''s' # another
data-dir: "/data/a #1"
cors:
initial-cluster: a=https://[fd00::1]:2380,b=https://b:2380#c
log-outputs: [stderr, "/var/log/a b", 'c']
cipher-suites: [
  TLS_A, # the first
  TLS_B
]
log-rotation-config-json: '{"maxsize": 100}'
auth-token:
  simple
client-transport-security:
    # indented
    cert-file: /a.crt
    client-cert-auth: false
peer-transport-security: {cert-file: /b.crt, allowed-cn: [a, b], auto-tls: yes}
PeerTLSInfo:
  CRLFile: /crl
host-whitelist:
  - a
  - "b"
wal-dir: ~
"""
ROUNDED = {key: value for key, value in yaml.safe_load(SAMPLE).items() if value is not None}


@pytest.mark.parametrize(
    "text",
    [
        SAMPLE,
        SAMPLE.replace("\n", "\r\n"),
        json.dumps(ROUNDED, indent=2),
        json.dumps(ROUNDED, separators=(",", ":")),
        etcd_config(CLUSTER, CLUSTER.instances[0]),
    ],
    ids=["by hand", "windows", "json", "compact json", "ours"],
)
def test_the_settings_are_those_that_pyyaml_finds(text):
    expected = {key: value for key, value in yaml.safe_load(text).items() if value is not None}
    assert settings.from_file(simple_yaml.parse(text)) == settings.from_file(expected)


@pytest.mark.parametrize(
    ("text", "line"),
    [
        ("a: b\nc: >\n  secret\n", 2),
        ("a: b\n  secret\n", 2),
        ("a: &secret b\n", 1),
        ("a: [secret\n", 1),
        ('a: "secret\n', 1),
        ("ETCD_NAME=secret\n", 1),
        ("", 1),
        ("a: b\nsecret\n", 2),
        ("a: {b, secret}\n", 1),
    ],
)
def test_anything_else_is_refused_by_its_line(text, line):
    with pytest.raises(ValueError, match=f"^line {line} is not plain YAML$"):
        simple_yaml.parse(text)


def test_a_switch_in_etcds_file_has_several_spellings():
    found = simple_yaml.parse("a: on\nb: Yes\nc: OFF\nd: Null\ne: 'on'\n")
    assert found == {"a": "true", "b": "true", "c": "false", "d": "", "e": "on"}
