"""Groups are read as by Ansible: results are compared with `ansible-inventory`."""

import contextlib
import functools
import json
import os
import random
import re
import subprocess
import sys
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

import ansible as ansible_package
import pytest
import yaml

from dev.bench.inventories import load
from etcd_component.inventory.reading.group_graph import Graph
from etcd_component.inventory.reading.groups import read_groups
from etcd_component.inventory.reading.vars_folders import VarsFolders
from etcd_component.inventory.schema import parameters
from etcd_component.model.errors import Diagnostics, InvalidInventory
from etcd_component.text.yaml_nodes import Budget

Hosts = dict[str, dict[str, Any]]


LIST_ALL = """\
import sys
from ansible.cli import CLI
from ansible.cli.inventory import InventoryCLI
from ansible.inventory.manager import InventoryManager
from ansible.vars.manager import VariableManager

program = InventoryCLI(["ansible-inventory", "-i", sys.argv[-1], "--list"])
CLI.run(program)
program.loader, _, _ = program._play_prereqs()
for file in sys.argv[1:]:
    program.inventory = InventoryManager(program.loader, [file])
    program.vm = VariableManager(program.loader, program.inventory)
    with open(f"{file}.json", "w") as listed:
        listed.write(program.dump(program.json_inventory(program._get_group("all"))))
"""
"""`ansible-inventory --list` for several files. Ansible takes a second to start."""


def by_ansible(directory: Path, texts: Iterable[str]) -> list[Hosts]:
    """The variables of every host of these inventories, according to `ansible-inventory`."""
    files = []
    for number, text in enumerate(texts):
        files.append(directory / f"{number}.yml")
        files[-1].write_text(as_parameters(text))
    subprocess.run(
        [sys.executable, "-c", LIST_ALL, *files],
        env={
            "PATH": os.environ["PATH"],
            "HOME": str(directory),
            "ANSIBLE_HOME": str(directory / "ansible"),
            "LC_ALL": "C.UTF-8",
        },
        check=True,
        cwd=directory,
    )
    return [_hosts(json.loads(Path(f"{file}.json").read_text())) for file in files]


def _hosts(listed: dict[str, Any]) -> Hosts:
    hosts: set[str] = {host for group in listed.values() for host in group.get("hosts", ())}
    hostvars = listed["_meta"]["hostvars"]
    return {host: hostvars.get(host, {}) for host in sorted(hosts)}


def by_this_program(text: str) -> tuple[Hosts, Diagnostics]:
    """The variables of every host as read here, and the diagnostics."""
    diagnostics = Diagnostics()
    graph = Graph(diagnostics)
    for name, body in (yaml.safe_load(as_parameters(text)) or {}).items():
        graph.read(name, name, body)
    graph.close()
    hosts = {}
    for host, listing in graph.listing.items():
        vars_ = graph.vars_of(graph.direct_groups(listing))
        for node in listing:
            vars_ |= node.hosts[host].vars
        hosts[host] = {name: value.value for name, value in vars_.items()}
    return hosts, diagnostics


PARAMETERS = dict(
    zip(
        ["A", "B", "C", "D", "E", "X", "Y", "Z", "own", "more"],
        (name for name in parameters.PARAMETERS if name not in {"etcd_seq", "etcd_cluster"}),
        strict=False,
    )
)


def as_parameters(text: str) -> str:
    """The text with parameters for its short names, since no other variables are kept."""
    return re.sub(r"\b([A-Z]|own|more)(?=:)", lambda name: PARAMETERS[name[1]], text)


class Generated:
    """A random inventory whose names have a unique prefix."""

    def __init__(self, seed: int) -> None:
        self._random = random.Random(seed)
        self._prefix = f"i{seed}"
        size = self._random.randint(2, 7)
        self._groups = [f"{self._prefix}_{letter}" for letter in "qwertyu"[:size]]
        self._hosts = [f"{self._prefix}-h{n}" for n in range(4)]
        # The same variables in each definition of a group or host, to avoid contradictions.
        self._vars = {group: self._some_vars(group) for group in self._groups}
        self._own = {
            host: {"own": host} if self._random.random() < 0.4 else {} for host in self._hosts
        }

    def _some_vars(self, group: str) -> dict[str, Any]:
        vars_: dict[str, Any] = {
            name: f"{name} of {group}" for name in "ABCD" if self._random.random() < 0.5
        }
        if self._random.random() < 0.25:
            vars_["ansible_group_priority"] = self._random.choice([1, 2, 10, "5"])
        if self._random.random() < 0.2:
            vars_["own"] = group
        return vars_

    def tree(self) -> dict[str, Any]:
        """Top-level groups; a group can have several definitions."""
        tree: dict[str, Any] = {}
        for position, group in enumerate(self._groups):
            self._random.shuffle(mappings := [tree, *self._bodies(tree, self._groups[:position])])
            for mapping in mappings[: self._random.choice([1, 1, 2, 3])]:
                mapping.setdefault(group, {})
        for body in self._bodies(tree, self._groups, whole=True):
            for host in self._hosts:
                if self._random.random() < 0.2:
                    body.setdefault("hosts", {})[host] = dict(self._own[host]) or None
        self._write_vars(tree)
        return tree

    def _bodies(
        self, tree: dict[str, Any], groups: list[str], *, whole: bool = False
    ) -> list[dict[str, Any]]:
        """The bodies that can have further children: only those of earlier groups."""
        bodies = []
        for group, body in tree.items():
            if group in groups:
                bodies.append(body if whole else body.setdefault("children", {}))
            bodies += self._bodies(body.get("children", {}), groups, whole=whole)
        return bodies

    def _write_vars(self, tree: dict[str, Any]) -> None:
        definitions: dict[str, list[dict[str, Any]]] = {}

        def walk(level: Mapping[str, Any]) -> None:
            for group, body in level.items():
                definitions.setdefault(group, []).append(body)
                walk(body.get("children", {}))

        walk(tree)
        for group, bodies in definitions.items():
            for name, value in self._vars[group].items():
                for body in self._random.sample(bodies, self._random.randint(1, len(bodies))):
                    body.setdefault("vars", {})[name] = value


SPECIAL_CASES = [
    # Vars of a group that is defined elsewhere.
    """
    all:
      children:
        production: {children: {etcd: }, vars: {etcd_cluster: prod, X: 1}}
    etcd: {hosts: {10.10.10.10: {etcd_seq: 1}}}
    """,
    # A group with two definitions.
    """
    etcd: {hosts: {10.10.10.10: {etcd_seq: 1}}}
    all: {children: {etcd: {vars: {etcd_cluster: prod}}}}
    """,
    # At the same depth, the last group in the alphabet wins, unless a priority overrides it.
    """
    b: {hosts: {h: }, vars: {X: b, Y: b}}
    a: {hosts: {h: }, vars: {X: a, Y: a, Z: a, ansible_group_priority: 10}}
    c: {hosts: {h: }, vars: {Y: c}}
    """,
    # The depth of a group is its longest path from all.
    """
    a: {children: {b: {children: {c: {vars: {X: c}}}}}}
    d: {children: {c: }, vars: {X: d, Y: d}}
    z: {hosts: {h: }, vars: {X: z, Y: z}}
    c: {hosts: {h: }}
    """,
    # The group ungrouped, and hosts directly in all.
    """
    all: {hosts: {h: {own: 1}, i: }, vars: {X: all}}
    ungrouped: {hosts: {j: }, vars: {X: ungrouped}}
    a: {hosts: {i: }}
    """,
    # Variables of a host apply in all its groups.
    """
    all: {hosts: {h: {own: 1}}}
    a: {hosts: {h: {more: 2}}, vars: {own: a}}
    """,
    # Ranges.
    """
    all: {hosts: {"10.10.10.[9:12]": {X: 1}, "n[01:03].example": {X: 2}, "[a:c]z[1:5:2]": }}
    """,
]


@functools.cache
def generated_text() -> str:
    """An inventory that combines many random ones."""
    tree: dict[str, Any] = {"all": {"vars": {"A": "of all", "E": "of all"}, "children": {}}}
    for seed in range(60):
        generated = Generated(seed).tree()
        (tree if seed % 2 else tree["all"]["children"]).update(generated)
    return yaml.safe_dump(tree, sort_keys=False)


@pytest.fixture(scope="module")
def ansible(tmp_path_factory: pytest.TempPathFactory) -> dict[str, Hosts]:
    """The variables of every host according to Ansible, by inventory."""
    texts = [generated_text(), *SPECIAL_CASES]
    return dict(zip(texts, by_ansible(tmp_path_factory.mktemp("ansible"), texts), strict=True))


def test_hosts_have_the_same_variables_as_in_ansible(ansible: dict[str, Hosts]) -> None:
    text = generated_text()
    ours, diagnostics = by_this_program(text)
    assert diagnostics.errors == []
    theirs = ansible[text]
    assert len(theirs) > 100
    assert len({json.dumps(variables, sort_keys=True) for variables in theirs.values()}) > 40
    assert ours == theirs


@pytest.mark.parametrize("text", SPECIAL_CASES)
def test_special_cases_are_read_as_by_ansible(ansible: dict[str, Hosts], text: str) -> None:
    ours, diagnostics = by_this_program(text)
    assert diagnostics.errors == []
    assert ours == ansible[text]


FILES = ["", ".yml", ".yaml", ".json", ".txt", "/b", "/a.yml", "/c/d.json", "/e.d/f", "/.g", "/h~"]


def test_folders_of_variables_are_read_as_by_ansible(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    # Each value names its source, which is no valid port or user.
    monkeypatch.setattr("etcd_component.inventory.schema.parameters.read", lambda _, value: value)
    draw = random.Random(0)
    names = ["etcd_data", "etcd_port", "etcd_peer_port", "ansible_user", "ansible_port"]

    def some(value: str, share: float = 0.3) -> dict[str, str]:
        return {name: value for name in names if draw.random() < share}

    def write(owner: str, share: float = 0.3) -> None:
        for suffix in draw.sample(FILES, draw.randint(0, 4)):
            with contextlib.suppress(OSError):  # a file and a directory of the same name
                (tmp_path / f"{owner}{suffix}").parent.mkdir(parents=True, exist_ok=True)
                (tmp_path / f"{owner}{suffix}").write_text(json.dumps(some(owner + suffix, share)))

    tree: dict[str, Any] = {"all": {"vars": some("all")}}
    (tmp_path / "group_vars").mkdir()
    (tmp_path / "group_vars" / "all.yml").write_text("etcd_port: file of all")
    for n in range(60):
        priority = {"ansible_group_priority": draw.choice([1, 5])}
        tree[f"c{n}"] = {"hosts": {f"h{n}": {"etcd_seq": 1, **some("line")}}, "vars": some("c")}
        tree[f"p{n}"] = {"children": {f"c{n}": None}, "vars": some("p")}
        tree[f"a{n}"] = {"hosts": {f"h{n}": None}, "vars": some("a") | priority}
        for owner in (f"group_vars/c{n}", f"group_vars/p{n}", f"group_vars/a{n}"):
            write(owner)
        write(f"host_vars/h{n}", 0.15)
    (theirs,) = by_ansible(tmp_path, [yaml.safe_dump(tree)])
    diagnostics = Diagnostics()
    groups = read_groups(tree, "", diagnostics, VarsFolders(tmp_path, Budget(), diagnostics))
    ours = {
        host.key: {name: each.value for name, each in {**host.group_vars, **host.vars}.items()}
        for group in groups
        for host in group.hosts
    }
    assert diagnostics.errors == []
    assert len({value for vars_ in theirs.values() for value in vars_.values()}) > 50
    assert ours == theirs


LOGIN_NAMES = {
    "host": ("ansible_host", "ansible_ssh_host"),
    "port": ("ansible_port", "ansible_ssh_port"),
    "user": ("ansible_user", "ansible_ssh_user"),
}


def inventory_with_logins(seed: int) -> str:
    """One member whose login is spread over groups, lines and merged mappings."""
    draw = random.Random(seed)

    def some() -> str:
        names = [draw.choice(pair) for pair in LOGIN_NAMES.values() if draw.random() < 0.2]
        values = {"host": "n{}.test", "port": "220{}", "user": "u{}"}
        return "".join(f"{n}: {values[n[-4:]].format(draw.randint(1, 3))}, " for n in names)

    def line() -> str:
        return f"{{'h.test{draw.choice(['', '', '', ':2209'])}': {{{some()}}}}}"

    merges = draw.choice(["", "<<: *a", "<<: *a, <<: *b", "<<: [*a, *b]", "<<: [*b, *a]"])
    member = f"hosts: {{h.test: {{etcd_seq: 1, {some()}}}}}"
    sections = [
        f"hosts: {line()}",
        f"children: {{etcd: {{{member}, vars: {{{some()}{merges}}}}}, web: {{hosts: {line()}}}}}",
        f"vars: {{{some()}}}",
    ]
    draw.shuffle(sections)
    anchors = (
        f"a: {{hosts: a, vars: &a {{{some()}}}}}\nb: {{hosts: b, vars: &b {{{some()}<<: *a}}}}"
    )
    return f"{anchors}\nall: {{{', '.join(sections)}}}\n"


def test_a_login_is_that_of_ansible_or_is_refused(tmp_path: Path) -> None:
    # The variables of Ansible's SSH plugin, of which the last that is set wins.
    plugin = Path(ansible_package.__file__).parent / "plugins" / "connection" / "ssh.py"
    declared = re.findall(r"- name: (ansible_\w+)", plugin.read_text())
    assert all(declared.index(a) < declared.index(b) for a, b in LOGIN_NAMES.values())
    texts = [*map(inventory_with_logins, range(150))]
    logins = []
    for number, hosts in enumerate(by_ansible(tmp_path, texts)):
        with contextlib.suppress(InvalidInventory):
            login = load(tmp_path / f"{number}.yml").clusters[0].instances[0].node.login
            vars_ = {"ansible_host": "h.test", "ansible_port": 22, "ansible_user": "root"}
            vars_ |= hosts["h.test"]
            for field, (name, preferred) in LOGIN_NAMES.items():
                assert getattr(login, field) == vars_.get(preferred, vars_[name]), texts[number]
            logins.append((login.host, login.port, login.user))
    assert len(logins) > 50
    assert len({*logins}) > 20


def test_the_advice_for_an_ini_inventory_works(tmp_path: Path) -> None:
    file = tmp_path / "my hosts"
    file.write_text(
        "[infra]  # first\na\nb\n[etcd]\na etcd_seq=1\nc etcd_seq=2\n"
        "[etcd:vars]\netcd_cluster=main\netcd_safeguard=true\n"
    )
    with pytest.raises(InvalidInventory) as invalid:
        load(file)
    path = f"{Path(sys.executable).parent}:{os.environ['PATH']}"
    converted = subprocess.run(
        ["sh", "-c", invalid.value.errors[0].fix.partition(": ")[2]],
        env={"PATH": path, "HOME": str(tmp_path), "LC_ALL": "C.UTF-8"},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        check=True,
    )
    file.write_bytes(converted.stdout)
    (cluster,) = load(file).clusters
    assert [instance.name for instance in cluster.instances] == ["main-1", "main-2"]
    assert cluster.settings.safeguard
