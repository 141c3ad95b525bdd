"""Settings that would be dropped, or would harm the cluster, in silence."""

import pytest

from etcd_component import inventory
from etcd_component.model.errors import InvalidInventory


def warnings(environ, **vars_):
    tree = {"etcd": {"hosts": {"10.10.10.10": {"etcd_seq": 1}}, "vars": vars_}}
    return inventory.load({"inventory": tree}.get, environ, offline=True).warnings


@pytest.fixture
def site(tmp_path):
    def load(text):
        (tmp_path / "site.yml").write_text(text)
        return warnings({"ETCD_SITE": str(tmp_path / "site.yml")})

    return load


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("etcd_root_password: #abc", "has no value, so it is unset"),
        ("sshUser: a\netcd:sshUser: b", "sshUser is ignored: etcd:sshUser follows it"),
        ("sshBastionPrivateKeyFile: gate", "is ignored without sshBastion"),
    ],
)
def test_a_setting_without_effect_gets_a_warning(site, text, message):
    (warning,) = site(text)
    assert message in warning


def test_a_value_for_ansible_in_the_site_file_is_refused(site):
    with pytest.raises(InvalidInventory, match="only Ansible can read !vault"):
        site("sshUser: !vault x")


@pytest.mark.parametrize("retention", [0, "0s", "0h0m"])
def test_a_cluster_without_compaction_gets_a_warning(retention):
    (warning,) = warnings({}, etcd_compaction_retention=retention)
    assert "keeps all revisions" in warning
