"""A name that became a parameter after release 0.3 is no error wherever 0.3 ignored it."""

import json
import subprocess
import sys

import pytest
import yaml

from dev import released
from dev.bench.inventories import FILE, write
from etcd_component import inventory
from etcd_component.inventory.schema.declarations import Level
from etcd_component.inventory.schema.former_variables import ADDRESSES
from etcd_component.inventory.schema.parameters import ADDED_LATER, PARAMETERS, read
from etcd_component.model.errors import InvalidInventory, InvalidValue
from tests.unit.conftest import PRIVATE_KEY

HOSTS = "etcd:\n  hosts:\n    10.0.0.2: {etcd_seq: 2}\n    10.0.0.1:\n      etcd_seq: 1\n"
WITH_GROUP = HOSTS + "web: {hosts: {10.0.0.1: }}\n"
TWO_CLUSTERS = HOSTS + (
    "b: {hosts: {10.0.0.1: {etcd_seq: 1}},"
    " vars: {etcd_cluster: b, etcd_port: 3379, etcd_peer_port: 3380, etcd_data: /data/b}}\n"
)
UNUSABLE = ("", "'{{ other }}'", "!vault abc", "{a: 1}", "[[1]]", "1.5", "'a b'")


def unusable_for(parameter):
    """The first three are so for all types, but a parameter may take any text, or any mapping."""
    yield from UNUSABLE[:3]
    for value in UNUSABLE[3:]:
        try:
            read(parameter, yaml.safe_load(value))
        except InvalidValue:
            yield value


def ignored_by_0_3():
    """What the warning names, the files, and the inventory that they must amount to."""
    for name in sorted(ADDED_LATER):
        usable = f"{name}: {json.dumps(PARAMETERS[name].example)}"
        for value in unusable_for(PARAMETERS[name]):
            yield name, {FILE: HOSTS, "group_vars/all.yml": f"{name}: {value}"}, HOSTS
        yield name, {FILE: HOSTS, "host_vars/10.0.0.1/a.yml": f"{name}: {{}}"}, HOSTS
        yield "not read", {FILE: HOSTS, "group_vars/etcd": f"{name}: [1"}, HOSTS
        yield "not read", {FILE: HOSTS, "group_vars/etcd": f"{name}: 1\n{name}: 2"}, HOSTS
        yield name, {FILE: TWO_CLUSTERS, "host_vars/10.0.0.1": usable}, TWO_CLUSTERS
        yield name, {FILE: HOSTS, "group_vars/all": f"vars: {{{usable}}}"}, HOSTS
        for section in ("vars", "hosts"):
            yield name, {FILE: HOSTS + f"      {section}: {{{usable}}}"}, HOSTS
        yield "", {FILE: HOSTS + f"web: {{hosts: {{{name}: {{a: 1}}}}}}"}, HOSTS
        yield "", {FILE: HOSTS + f"{name}: {{hosts: {{10.0.0.1: }}}}"}, HOSTS
        if PARAMETERS[name].level is Level.CLUSTER:
            yield name, {FILE: HOSTS, "host_vars/10.0.0.1": usable}, HOSTS
            yield name, {FILE: WITH_GROUP, "group_vars/web": usable}, HOSTS
    yield "etcd_proxy", {FILE: HOSTS, "group_vars/all": 'etcd_proxy: "off"'}, HOSTS
    for name in ("ec2_zone", "etcd3_proxy", "env_no_proxy", "varsFolders"):
        yield name, {FILE: HOSTS + f"      {name}: a"}, HOSTS
    for value in (*UNUSABLE, "[1"):
        text = "".join(f"{name}: {value}\n" for name in ADDRESSES)
        yield "", {FILE: HOSTS, "host_vars/10.0.0.1": text}, HOSTS


IGNORED = [*ignored_by_0_3()]
REFUSED = [
    *({FILE: HOSTS + f"  vars: {{{name}: [[1]]}}"} for name in sorted(ADDED_LATER)),
    {FILE: HOSTS + "      etcd_leader_zone: a"},
    {FILE: HOSTS + "web: {hosts: {10.0.0.1: }, vars: {etcd_leader_zone: a}}"},
    {FILE: HOSTS + "    etcd_zone: a"},
    {FILE: HOSTS + "      etcd_zome: a"},
    {FILE: HOSTS + "      ectd_port: 1"},
    {FILE: HOSTS + "      vars: {etcd_zone: a, etcd_port: 1}"},
    {FILE: HOSTS, "group_vars/all": "etcd_proxy: 'off'\netcd_port: 'off'"},
    {FILE: HOSTS, "group_vars/all": "etcd_proxy: [1\netcd_safeguard: true"},
    {FILE: HOSTS, "group_vars/all": "etcd_clients: {a: {kind: patroni, prefix: /a/, login: 1}}"},
    {FILE: HOSTS, "host_vars/10.0.0.1": "etcd_safeguard: true"},
]

_LOAD = """
import json, sys
from etcd_component import InvalidInventory, inventory
from etcd_component.inventory.parameters import PARAMETERS

def loads(settings):
    try:
        return bool(inventory.load(settings.get, {}, offline=True))
    except InvalidInventory:
        return False

print(json.dumps([[*PARAMETERS], [*map(loads, json.load(sys.stdin))]]))
"""


def settings(directory, files):
    login = {"sshPrivateKey": PRIVATE_KEY, "sshHostKeyChecking": "false"}
    return {"inventoryFile": str(write(directory, files)), **login}


def load(directory, files):
    return inventory.load(settings(directory, files).get, {}, offline=True)


def test_release_0_3_lacks_these_names_and_agrees_on_every_case(tmp_path):
    released.unpack("0.3", tmp_path)
    cases = [*(files for _, files, _ in IGNORED), *REFUSED]
    given = json.dumps([settings(tmp_path / str(n), files) for n, files in enumerate(cases)])
    line = [sys.executable, "-c", _LOAD]
    names, loads = json.loads(subprocess.check_output(line, cwd=tmp_path, input=given, text=True))
    assert PARAMETERS.keys() - names == ADDED_LATER
    assert [files for files, loaded in zip(cases, loads, strict=True) if not loaded] == REFUSED


@pytest.mark.parametrize(("named", "files", "plain"), IGNORED)
def test_it_changes_no_cluster_and_gets_a_warning(named, files, plain, tmp_path):
    loaded = load(tmp_path / "a", files)
    assert loaded.clusters == load(tmp_path / "b", {FILE: plain}).clusters
    assert named in " ".join(loaded.warnings)


@pytest.mark.parametrize("files", REFUSED)
def test_other_errors_stay(files, tmp_path):
    with pytest.raises(InvalidInventory):
        load(tmp_path, files)


def test_usable_values_apply_and_no_unusable_one_overrides_them(tmp_path):
    files = {
        FILE: HOSTS + "  vars: {etcd_proxy: 'http://proxy:3128'}",
        "group_vars/etcd": "etcd_proxy: 'off'\netcd_zone: a",
        "host_vars/10.0.0.1": "etcd_zone: '{{ zone }}'",
    }
    (cluster,) = load(tmp_path, files).clusters
    assert cluster.settings.proxy == "http://proxy:3128"
    assert [each.zone for each in cluster.instances] == ["a", "a"]


@pytest.mark.parametrize("name", ["etcd_proxy", "etcd_proxy_login", "etcd_no_proxy"])
@pytest.mark.parametrize("value", ["['u:hunter2@p']", "'http://u:hunter2@{{ p }}'"])
def test_the_warning_has_no_password(name, value, tmp_path):
    warnings = load(tmp_path, {FILE: HOSTS, "group_vars/all": f"{name}: {value}"}).warnings
    assert f"{name} is ignored" in " ".join(warnings)
    assert "hunter2" not in " ".join(warnings)
