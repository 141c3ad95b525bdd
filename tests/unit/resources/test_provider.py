"""The version by which an SDK fetches the plugin again."""

import json

import pytest

from etcd_component.resources.provider import Components


@pytest.mark.parametrize(
    ("checkout", "version"),
    [
        ("pulumi-etcd", "0.2.0"),
        ("resource-example.org_ops_etcd-v2.git_plugin-v1.4.0", "1.4.0"),
        ("resource-example.org_ops_etcd.git_plugin-v0.0.0-x63c156e", "0.0.0-x63c156e"),
    ],
)
def test_a_plugin_from_git_has_the_version_of_its_commit(checkout, version, tmp_path, monkeypatch):
    monkeypatch.setattr("pulumi.runtime.register_resource_module", lambda *_: None)
    directory = tmp_path / checkout / "plugin"
    directory.mkdir(parents=True)
    (directory / "schema.json").write_text('{"name": "etcd-component", "version": "0.2.0"}')
    provider = Components(directory)
    assert provider.version == json.loads(provider.schema)["version"] == version
