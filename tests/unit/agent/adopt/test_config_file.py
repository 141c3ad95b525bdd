"""The agent reads etcd's configuration files with the PyYAML that is sent along."""

import json
import subprocess
import sys

import pytest
import yaml

from etcd_component.agent.adopt import config_file
from etcd_component.remote_agent import agent_file, yaml_reader
from etcd_component.render.configuration import etcd_config
from etcd_component.shared.adoption import settings
from etcd_component.shared.adoption.found import YAML_VARIABLE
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


@pytest.fixture
def read(tmp_path):
    def settings_in(text):
        (tmp_path / "etcd.yaml").write_bytes(text.encode())
        return config_file.read(tmp_path / "etcd.yaml")

    return settings_in


@pytest.mark.parametrize(
    "text",
    [
        SAMPLE,
        "\ufeff" + SAMPLE.replace("\n", "\r\n"),
        SAMPLE.replace(" # ", "\t# ", 1).replace("data-dir: ", "data-dir:\t"),
        json.dumps(ROUNDED, indent="\t"),
        json.dumps(ROUNDED, separators=(",", ":")),
    ],
    ids=["by hand", "windows", "tabs", "json", "compact json"],
)
def test_the_settings_are_the_same_however_the_file_was_saved(read, text):
    assert read(text) == settings.from_file(ROUNDED)


def test_our_own_file_is_read(read):
    text = etcd_config(CLUSTER, CLUSTER.instances[0])
    assert read(text) == settings.from_file(yaml.safe_load(text))


def test_anchors_and_folded_lines_are_read(read):
    text = (
        "client-transport-security: &tls {cert-file: /a}\n"
        "peer-transport-security: {<<: *tls}\n"
        "initial-cluster: >-\n  a=https://a:2380,\n  b=https://b:2380\n"
    )
    assert read(text) == {
        "cert-file": "/a",
        "peer-cert-file": "/a",
        "initial-cluster": "a=https://a:2380, b=https://b:2380",
    }


def test_text_stays_as_written_and_a_switch_has_several_spellings(read):
    found = read("a: on\nb: OFF\nc: Null\nd: 'on'\ne: 1.10\nf: 12:30\ng: 2024-99-99\n")
    assert " ".join(found.values()) == "true false on 1.10 12:30 2024-99-99"


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("a: b\nc: *secret\n", "line 2 is not valid YAML"),
        ("a: !secret b\n", "line 1 is not valid YAML"),
        ("a: b: secret\n", "line 1 is not valid YAML"),
        ("ETCD_NAME=secret\n", "it is not a YAML mapping of settings in UTF-8"),
        ("a: !!bool secret\n", "it is not a YAML mapping of settings in UTF-8"),
        ("", "it is not a YAML mapping of settings in UTF-8"),
        ("a: &a b\nc: [" + "*a, " * 17 + "]", "it has more than 16 YAML aliases"),
    ],
)
def test_a_refusal_quotes_nothing(read, text, cause):
    with pytest.raises(ValueError, match=f"^{cause}$"):
        read(text)


def test_the_agent_has_pyyaml_only_if_it_is_sent_along(tmp_path):
    (tmp_path / "agent").write_bytes(agent_file.agent())
    (tmp_path / "etcd.yaml").write_text(SAMPLE)
    script = (
        "import json, pathlib, sys; sys.path.insert(0, 'agent');"
        "from etcd_component.agent.system import importer, process; importer.install('agent');"
        "process.clean_environment();"
        "from etcd_component.agent.adopt.config_file import read;"
        "print(json.dumps([read(pathlib.Path('etcd.yaml')) for _ in range(2)]))"
    )

    def run(env):
        argv = [sys.executable, "-ISc", script]
        return subprocess.run(
            argv, cwd=tmp_path, env=env, capture_output=True, text=True, check=False
        )

    sent = run({YAML_VARIABLE: yaml_reader.packed()})
    assert json.loads(sent.stdout) == [settings.from_file(ROUNDED)] * 2
    assert "only `etcd-cluster inspect` can read it" in run({}).stderr
