"""Each argument that may be an output keeps a saved plan, or is refused before any step."""

import json

import pulumi
import pytest
from cryptography.hazmat.primitives import serialization as formats
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from etcd_component import EtcdCluster, Monitor, MonitorArgs
from etcd_component.inventory.arguments import table
from etcd_component.inventory.arguments.assumptions import _IDENTITY, is_left_open
from etcd_component.model import resource_types
from etcd_component.render import sample_ca
from etcd_component.state import saved_plan
from etcd_component.state.last_update import LastUpdate, parse
from tests.unit.helpers.program.recording import Recording, record
from tests.unit.helpers.program.saved_plans import assert_conforms, with_real_requests
from tests.unit.helpers.state.exported import export

KEYS = [Ed25519PrivateKey.generate() for _ in range(2)]
PEM = formats.Encoding.PEM, formats.PrivateFormat.OpenSSH, formats.NoEncryption()
OPENSSH = formats.Encoding.OpenSSH, formats.PublicFormat.OpenSSH
CAS = dict(sample_ca.generate() for _ in range(2))
VALUES = {
    "address": ["10.10.10.1", "10.10.10.7"],
    "archive_url": [f"https://{each}.example/{{version}}-{{arch}}.tar.gz" for each in "ab"],
    "bastion": ["ops@10.10.10.30", "ops@10.10.10.31"],
    "ca_cert": [*CAS],
    "ca_key": [*CAS.values()],
    "cert_names": [["a.example"], ["b.example", "c.example"]],
    "class": ["STANDARD", "STANDARD_IA"],
    "days": [1, 2],
    "host": ["10.10.10.20", "10.10.10.21"],
    "host_key": [key.public_key().public_bytes(*OPENSSH).decode() for key in KEYS],
    "identity": [_IDENTITY] * 2,
    "listen": ["10.10.10.20:8428", "10.10.10.20:8429"],
    "login": ["proxy:first-secret", "proxy:second-secret"],
    "metadata_url": ["http://a.invalid", "http://b.invalid"],
    "port": [2201, 2202],
    "private_key": [key.private_bytes(*PEM).decode() for key in KEYS],
    "proxy": ["http://a.example:3128", "http://b.example:3128"],
    "ssh": [{"user": "one"}, {"user": "two"}],
    "style": ["path", "virtual"],
    "url": ["https://a.example", "https://b.example"],
    ("directory", "file", "process"): ["/srv/one", "/srv/two"],
    ("prune", "sudo"): [True, False],
    "": ["the-first-of-two-values", "the-second-of-two-values"],
}
"""A value before and after, by the end of the argument's name; the first match counts."""
SSH = {"user": "admin"}
S3 = {"kind": "s3", "url": "https://s3.example", "bucket": "backups"}
SFTP = {"kind": "sftp", "host": "10.10.10.9", "port": 22, "user": "backup", "directory": "/srv/a"}
SFTP |= {name: VALUES[name][0] for name in ("host_key", "private_key")}


def inputs(shape, *path):
    for name, argument in shape.arguments.items():
        if argument.is_input:
            yield *path, name
        if argument.shape:
            keys = (0 if each == "list" else name[:-1] for each in argument.containers)
            yield from inputs(argument.shape, *path, name, *keys)


def target(field):
    if field == "credential_process":
        return S3 | {"credentials": "process"}
    if field == "metadata_url":
        return S3 | {"credentials": "instance_role"}
    return {**SFTP} if field in SFTP else S3 | {"access_key": "access", "secret_key": "secret"}


def declare(path, version, late):
    """A program in which the argument at `path` has its first or second value, through `late`."""
    *parents, name = path
    ssh = SSH | ({"bastion": "ops@10.10.10.30"} if "bastion" in name else {})
    cluster = {
        "nodes": [{"seq": 1, "address": "10.10.10.1"}],
        "ssh": ssh,
        "zone": VALUES[""][0],
        "leader_zone": VALUES[""][0],
        "proxy": VALUES["proxy"][0],
        "users": {"user": {"roles": ["root"]}},
        "clients": {"client": {"kind": "patroni", "prefix": "/pg/"}},
        "backup": {"passphrase": False, "targets": {"target": target(name)}},
    }
    if "hosts" in path:
        cluster["clients"]["client"]["hosts"] = [{"address": "10.10.10.40"}]
    if "restore" in path:
        cluster["restore"] = {"from": "latest", "number": 1}
    if path[1] in {"ca_cert", "ca_key"}:
        cluster |= {key: late(VALUES[key][version]) for key in ("ca_cert", "ca_key")}
    entry = both = {"cluster": cluster, "monitor": {"host": "10.10.10.20", "ssh": {**ssh}}}
    for key in parents:
        entry = entry[key]
    entry[name] = late(next(each for end, each in VALUES.items() if name.endswith(end))[version])
    made = EtcdCluster("etcd", cluster)
    if "monitor" in path or name.endswith("zone"):
        Monitor("monitor", MonitorArgs(both["monitor"], [made]))


def saved(first, preview, file):
    """The plan as the engine writes it, and as the program reads it."""
    plans = {}
    for key, new in preview.resources.items():
        goal = {"type": new.type, "name": new.name}
        for diff, part in (("inputDiff", "inputs"), ("outputDiff", "outputs")):
            old, values = getattr(first.resources.get(key), part, {}), getattr(new, part)
            goal[diff] = {"updates": {k: v for k, v in values.items() if old.get(k) != v}}
        plans[f"{resource_types.CLUSTER}${key}"] = {"goal": goal}
    file.write_text(json.dumps({"resourcePlans": plans}))
    return saved_plan.read(file)


class Stack:
    """Created with the first value, and previewed while the argument is unknown."""

    def __init__(self, path, directory):
        self.path, self.before, self.state = path, LastUpdate(), {}
        self.first = self.run(0)
        self.before = with_real_requests(parse(export(self.first, revealed=True)))
        # Keys and certificates exist, so they do not make everything unknown.
        pems = ("privateKeyPem", "certPem")
        self.state = {
            name: {pem: f"{pem} of {name}\n" for pem in pems}
            for kind, name in self.first.resources
            if kind.startswith("tls:")
        }
        self.preview = self.run(0, preview=True)
        self.plan = saved(self.first, self.preview, directory / "plan.json")

    def run(self, version, *, preview=False, **options):
        def late(value):
            return pulumi.Output.from_input(pulumi.UNKNOWN if preview else value)

        options |= {"before": self.before, "state": self.state, "preview": preview, "waits": False}
        return record(program=lambda: declare(self.path, version, late), **options)


PATHS = [*inputs(table.CLUSTER, "cluster"), *inputs(table.MONITOR, "monitor")]


@pytest.mark.parametrize("path", PATHS, ids=lambda path: ".".join(map(str, path)))
def test_an_output_that_changes_never_fails_a_plan_midway(path, tmp_path):
    stack, update = Stack(path, tmp_path), Recording()
    try:
        stack.run(1, plan=stack.plan, recording=update)
    except pulumi.RunError:
        if is_left_open(".".join(map(str, path[1:])).replace(".0", "[0]")):
            raise
        own = "monitor" if "monitor" in path else "etcd"
        assert not [name for name in update.commands if name.startswith(own)]
        update = stack.run(0, plan=stack.plan)
    assert_conforms(stack.preview.resources, update.resources)


def test_a_planned_certificate_is_issued_although_its_names_stay(tmp_path):
    stack, key = Stack(("cluster", "cert_names"), tmp_path), (resource_types.CERTIFICATE, "etcd-1")
    recorded = stack.first.resources[key].inputs
    assert stack.run(0).resources[key].inputs == recorded
    assert stack.run(0, plan=stack.plan).resources[key].inputs != recorded


def test_a_preview_does_not_promise_that_nothing_changes(tmp_path, monkeypatch):
    said = []
    monkeypatch.setattr(pulumi, "info", said.append)
    Stack(("cluster", "leader_zone"), tmp_path)
    assert "what changes depends on other resources" in str(said)
    assert "No changes" not in str(said)


def test_a_step_that_may_stay_unchanged_may_keep_the_login_of_a_colleague(tmp_path, monkeypatch):
    stack = Stack(("cluster", "leader_zone"), tmp_path)
    monkeypatch.setitem(SSH, "user", "colleague")
    preview = stack.run(0, preview=True)
    for version in (0, 1):
        assert_conforms(preview.resources, stack.run(version).resources)


@pytest.mark.parametrize("text", ["", "[]", "{}", '{"resourcePlans": 1}'])
def test_a_plan_in_another_format_is_left_to_the_engine(tmp_path, text):
    (tmp_path / "plan").write_text(text)
    assert saved_plan.read(tmp_path / "plan") is None
