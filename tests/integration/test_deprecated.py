"""What programs and inventories of release 0.1 used, read from its commit, still works."""

import dataclasses
import json
import os
import re
import runpy
import subprocess
import sys
from pathlib import Path

import pulumi
import pytest

import etcd_component
from dev import released
from etcd_component import model
from etcd_component.inventory import Plan
from etcd_component.inventory.building import monitor
from etcd_component.inventory.schema.parameters import PARAMETERS
from etcd_component.inventory.stack_config import KEYS
from etcd_component.model import deprecated
from etcd_component.resources.components import program
from etcd_component.state.last_update import LastUpdate
from tests.unit.conftest import cluster, context, read
from tests.unit.helpers.program.recording import node, record

__all__ = ["cluster", "context", "read"]

ROOT = Path(__file__).parents[2]
_NAMES = """
import json, etcd_component as package
from etcd_component import inventory, model
from etcd_component.inventory import monitor, parameters, site
def public(cls):
    return [name for name in {*vars(cls), *vars(cls).get("__annotations__", ())} if name[0] != "_"]
print(json.dumps({
    "package": {name: public(getattr(package, name)) for name in package.__all__},
    "model": {name: public(getattr(model, name)) for name in ("Client", "Role", "User", "Monitor")},
    "plan": public(inventory.Plan),
    "parameters": [*parameters.PARAMETERS],
    "settings": [*site.KEYS],
    "monitor": [*monitor.FIELDS],
}))
"""


@pytest.fixture(scope="module")
def first(tmp_path_factory):
    directory = tmp_path_factory.mktemp("release")
    released.unpack("0.1", directory)
    return directory


def shown(path):
    line = ["git", "-C", ROOT, "show", f"{released.COMMITS['0.1']}:{path}"]
    return subprocess.check_output(line, text=True)


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
def test_every_name_exists(first):
    environment = os.environ | {"PYTHONPATH": str(first)}
    line = [sys.executable, "-c", _NAMES]
    names = json.loads(subprocess.check_output(line, cwd=first, env=environment))
    assert "Mistake" in names["package"]
    classes = [(Plan, names["plan"])]
    for module, key in ((etcd_component, "package"), (model, "model")):
        classes += [(getattr(module, name), each) for name, each in names[key].items()]
    for cls, attributes in classes:
        assert {*attributes} - {*dir(cls)} == set(), cls
    assert {*names["parameters"]} - PARAMETERS.keys() == deprecated.PARAMETERS.keys()
    assert {*names["settings"]} <= KEYS.keys()
    assert {*names["monitor"]} <= monitor.FIELDS.keys()


def test_every_make_target_and_variable_exists():
    def words(pattern, text):
        return {word for line in re.findall(pattern, text, re.MULTILINE) for word in line.split()}

    former, current = shown("Makefile"), (ROOT / "Makefile").read_text()
    assert words(r"^([a-z%-]+):", former) <= words(r"^([a-z%-]+):", current)
    # No page and no help text named LAB.
    assert words(r"^export (.*)", former) - words(r"^export (.*)", current) == {"LAB"}


def test_make_down_leaves_the_lab_alone_for_another_stack(tmp_path):
    for name in ("scripts", "stacks"):
        (tmp_path / name).mkdir()
    for script in (ROOT / "scripts").iterdir():
        (tmp_path / "scripts" / script.name).symlink_to(script)
    (tmp_path / "scripts/lab.sh").unlink()
    stub = f"{(ROOT / 'scripts/lab.sh').read_text()}\nremove_lab() {{ echo removed; }}\n"
    (tmp_path / "scripts/lab.sh").write_text(stub)

    def down(stack):
        (tmp_path / f"stacks/Pulumi.{stack}.yaml").touch()
        line = ["make", "-sf", ROOT / "Makefile", "down", f"STACK={stack}"]
        done = subprocess.run(line, cwd=tmp_path, capture_output=True, text=True, check=False)
        return done.stdout, "make down is deprecated" in done.stderr

    assert (down("three"), down("prod")) == (("removed\n", True), ("", False))


def test_its_program_runs_and_exports_the_former_shape(first, cluster, monkeypatch):
    with_client = cluster(etcd_clients={"app": {"kind": "plain", "prefix": "/app/"}})
    plan = Plan((with_client,), (), model.Monitor(node("10.10.10.20")))
    exports, known, warnings = {}, {}, []
    monkeypatch.setattr(program, "load", lambda *_: plan)
    monkeypatch.setattr(pulumi, "export", exports.__setitem__)
    monkeypatch.setattr(pulumi.log, "_log", lambda _, __, text, *___: warnings.append(text))
    monkeypatch.setattr(pulumi.log, "get_engine", object)

    def run():
        runpy.run_path(first / "__main__.py")
        secret = exports["etcdctl_env"].is_secret()
        pulumi.Output.all(secret=secret, **exports).apply(known.update)

    record(program=run, before=LastUpdate())
    state = json.loads((ROOT / "tests/released/0.1/state.json").read_text())
    (stack,) = (each for each in state["deployment"]["resources"] if each["type"].endswith("Stack"))
    assert known.keys() - {"secret"} == stack["outputs"].keys()
    assert (known["endpoints"], known["secret"]) == (["10.10.10.10:2379"], True)
    assert known["clients"]["app"]["kind"] == "plain"
    assert {"cluster", "recording_rules", "alerting_rules"} <= known["monitoring"].keys()
    for call in ("EtcdCluster(model)", "Monitor(settings, clusters)"):
        assert any(text.startswith(f"{call} is deprecated") for text in warnings)


def test_renamed_parameters_and_values_mean_the_same(read):
    def load(host, **variables):
        hosts = {"10.10.10.10": {"etcd_seq": 1, **host}}
        return read({"etcd": {"hosts": hosts, "vars": variables}})

    def client(kind):
        return {"app": {"kind": kind, "prefix": "/app/"}}

    former = load({"etcd_reseat": 2}, etcd_undeclared_access="remove", etcd_clients=client("plain"))
    today = load({"etcd_rejoin": 2}, etcd_unmanaged_access="remove", etcd_clients=client("generic"))
    assert former[0] == today[0]
    assert {*former[1]} - {*today[1]} == {
        "etcd_reseat is deprecated; use etcd_rejoin",
        "etcd_undeclared_access is deprecated; use etcd_unmanaged_access",
        "`plain` in etcd_clients is deprecated; use `generic`",
    }
    with pytest.raises(model.InvalidInventory, match="has another value"):
        load({"etcd_reseat": 2, "etcd_rejoin": 3})


@pytest.mark.parametrize(
    ("name", "former", "current"),
    [
        ("etcd_ca_signing", "given", "external"),
        ("etcd_ca_trusted", ["given", 1], ["external", 1]),
        ("etcd_root_password", "given", "given"),
        ("kind", "plain", "plain"),
    ],
)
def test_only_values_of_renamed_choices_change(name, former, current):
    warnings = []
    assert deprecated.translate_variable(name, former, warnings.append) == (name, current)
    assert len(warnings) == (former != current)


def test_former_fields_warn_at_the_line_of_the_program(cluster):
    today = cluster()
    with pytest.warns(DeprecationWarning, match="is deprecated; use") as warned:
        found = (
            dataclasses.replace(today.instances[0], reseat=2).reseat,
            dataclasses.replace(today.settings, undeclared_access="remove").unmanaged_access,
            dataclasses.replace(today.settings, ca_trusted=("given", 1)).ca_trusted,
        )
    assert (found, len(warned)) == ((2, "remove", ("external", 1)), 4)
    with pytest.warns(DeprecationWarning, match="is deprecated; use") as warned:
        mistake = etcd_component.Mistake(place="a", problem="b", cure="c")
    assert {each.filename for each in warned} == {__file__}
    with pytest.warns(DeprecationWarning, match="is deprecated; use"):
        assert [each.cure for each in model.InvalidInventory([mistake]).mistakes] == ["c"]


def test_status_has_every_documented_key_of_the_release():
    def keys(page):
        # The tables of the JSON end at the next heading or paragraph.
        section = re.split(r"\n\n(?!\|)", page.partition("\n| `stack` |")[2])[0]
        cells = re.findall(r"^\| (`.*?`) \|", section, re.MULTILINE)
        return {key for cell in cells for key in re.findall(r"`(\w+)`", cell)}

    finding = {"key": "via-node", "remedy": "rejoin", "message": "", "diff": []}
    today = dict.fromkeys(keys((ROOT / "docs/reference/status.md").read_text()) - {"instance"}, "")
    member = {"instance": "", "health": "healthy", "findings": ["unmanaged"]}
    document = deprecated.status(today | {"members": [member], "findings": [finding]})
    (member,), (finding,) = document["members"], document["findings"]
    assert {"serving"} <= keys(shown("docs/status.md")) <= {*document, *member, *finding}
    assert (member["health"], member["differs"]) == ("well", ["undeclared"])
    assert (finding["key"], finding["remedy"]) == ("detour", "reseat")
