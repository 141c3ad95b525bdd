"""`group_vars` and `host_vars` beside an inventory file."""

import pytest

from dev.bench.inventories import FILE, load, write
from etcd_component import inventory
from etcd_component.model.errors import InvalidInventory

ONE = "etcd: {hosts: {10.10.10.10: {etcd_seq: 1}}}\n"
GUARD = "etcd_safeguard: true\n"
VAULT = "$ANSIBLE_VAULT;1.1;AES256\n3333\n"


@pytest.fixture
def loaded(tmp_path):
    """The only cluster and the warnings."""

    def read(files, text=ONE):
        plan = load(write(tmp_path, {FILE: text, **files}))
        (cluster,) = plan.clusters
        return cluster, [warning.replace(f"{tmp_path}/", "") for warning in plan.warnings]

    return read


@pytest.mark.parametrize(
    "path",
    ["etcd", "etcd.yml", "etcd.yaml", "etcd.json", "all.yml", "etcd/a.yml", "all/deep/er/vars"],
)
def test_a_safeguard_in_group_vars_is_on(loaded, path):
    cluster, warnings = loaded({f"group_vars/{path}": '\ufeff{"etcd_safeguard": true}\r\n'})
    assert (cluster.settings.safeguard, warnings) == (True, [])


@pytest.mark.parametrize(
    "text",
    [
        "web: {hosts: {'n[1:2]': }}\netcd: {hosts: {n1: , n2: }}",
        "web: {hosts: {n1: }}\ndcs: {hosts: {'n[1:2]': }, vars: {etcd_cluster: etcd}}",
        "web: {hosts: {n2: }}\ndcs: {hosts: {n1: {etcd_seq: 1}, n2: }}",
        "all: {hosts: {n1: , n2: }}",
    ],
)
def test_numbers_and_logins_can_be_in_host_vars(loaded, text):
    files = {"host_vars/n1.yml": "etcd_seq: 1", "host_vars/n2/a": "etcd_seq: 2\nansible_user: dba"}
    cluster, _ = loaded(files, text)
    assert [(i.name, i.node.login.user) for i in cluster.instances] == [
        ("etcd-1", "root"),
        ("etcd-2", "dba"),
    ]


@pytest.mark.parametrize(
    ("files", "message"),
    [
        ({"group_vars/etcd.yml.txt": GUARD}, "etcd.yml.txt is not read, so it does not set etcd_s"),
        ({"group_vars/ectd.yml": GUARD}, "ectd.yml is not read"),
        ({"group_vars/ectd.yml": GUARD}, "has no group ectd; did you mean etcd?"),
        ({"group_vars/dcs.yml": GUARD}, "has no group dcs; rename dcs.yml after the group"),
        ({"group_vars/dcs/main.yml": GUARD}, "has no group dcs; rename dcs after the group"),
        ({"host_vars/192.0.2.1": "etcd_seq: 2"}, "has no host 192.0.2.1; rename"),
        ({"group_vars/web.txt": GUARD}, "Ansible reads the first of NAME"),
        ({"host_vars/w.txt": "etcd_seq: 2"}, "Ansible reads the first of NAME"),
        ({"group_vars/Etcd.yml": "ansible_user: a"}, "does not set ansible_user"),
        ({"group_vars/etcd.yml": "", "group_vars/etcd.yaml": GUARD}, "etcd.yaml is not read"),
        ({"group_vars/etcd/a.txt": GUARD}, "a.txt is not read"),
        ({"group_vars/etcd/conf.d/a.yml": GUARD}, "a.yml is not read"),
        ({"group_vars": GUARD}, "it is not a directory"),
        ({"group_vars/all/vault.yml": VAULT}, "vault.yml is not read: it is encrypted"),
        ({"group_vars/etcd.yml": VAULT}, "An etcd_safeguard in it protects nothing"),
        ({"group_vars/etcd.yml": "\n" + VAULT}, "encrypted with ansible-vault. An etcd_safeguard"),
        ({"group_vars/etcd.yml": "\0GITCRYPT\0\x01"}, "encrypted with git-crypt"),
        (
            {"group_vars/all.yml": "a: ansible_os_family\nb: ["},
            "The file is not read",
        ),
        ({"group_vars/all.yml": "ansible_sudo: false"}, "set ansible_become"),
        (
            {"group_vars/all/a": GUARD, "group_vars/all/b": "etcd_safeguard: no"},
            "all/a: etcd_safeg",
        ),
        ({"host_vars/10.10.10.10": "ip: 10.0.0.1"}, "ip is ignored: the member's address"),
        ({"group_vars/etcd.yml": "safeguard: true"}, "did you mean etcd_safeguard?"),
        ({"group_vars/etcd.yml": "sshUser: a"}, "it is a setting of the stack"),
        ({FILE: ONE + "al: {vars: {ansible_user: a}}"}, "the group al has no hosts"),
        ({"group_vars/web.yml": GUARD}, "etcd_safeguard applies to no instance"),
        ({"host_vars/w.yml": "etcd_seq: 2"}, "etcd_seq applies to no instance"),
        ({"group_vars/etcd.yml": "etcd_defarg: [a]"}, "did you mean etcd_defrag?"),
        ({"host_vars/10.10.10.10": "ansible_ssh_args: -J a"}, "ansible_ssh_args is ignored"),
        ({"host_vars/10.10.10.10": "etcd_seq: 2"}, "etcd_seq has no effect: as in Ansible"),
    ],
)
def test_what_has_no_effect_gets_a_warning(loaded, files, message):
    cluster, (warning,) = loaded(files, ONE + "web: {hosts: {w: }}")
    assert message in warning
    assert not cluster.settings.safeguard


def test_a_safeguard_in_an_unsupported_encoding_is_not_skipped(loaded):
    with pytest.raises(InvalidInventory, match=r"etcd\.yml, line 1: it is not UTF-8"):
        loaded({"group_vars/etcd.yml": GUARD.encode("utf-16-le").decode()})


def test_files_of_other_programs_are_left_alone(loaded):
    files = {
        "group_vars/all/a.yml": "pg_version: 1\npg_version: 2\nansible_user: dba\n",
        "group_vars/all/b.yml": "key: !!binary YQ==\n",
        "group_vars/all/c.yml": "ansible_pipelining: true\nansible_pipelining: false\n",
        "host_vars/w.yml": "ansible_user: a\n b: [\n",
        "group_vars/all/a.yml~": GUARD,
        "group_vars/all/.a.yml": GUARD,
        "group_vars/web/vault.yml": VAULT,
        "host_vars/gone.yml": "ansible_user: a",
    }
    cluster, warnings = loaded(files, ONE + "web: {hosts: {w: }}")
    assert (cluster.instances[0].node.login.user, warnings) == ("dba", [])


def test_a_file_for_all_overrides_the_cluster_with_a_warning(loaded):
    text = "etcd: {hosts: {a: {etcd_seq: 1}}, vars: {etcd_port: 1}}"
    cluster, (warning,) = loaded({"group_vars/all.yml": "etcd_port: 2"}, text)
    assert cluster.instances[0].client_port == 2
    assert "etcd.vars.etcd_port has no effect: as in Ansible, group_vars/all.yml" in warning


@pytest.mark.parametrize(
    ("files", "message"),
    [
        ({"group_vars/etcd.yml": "etcd_port: x"}, "etcd.yml: etcd_port: .* not a whole number"),
        ({"group_vars/etcd.yml": "etcd_safeguard=true"}, "one `name: value` a line"),
        ({"group_vars/etcd.yml": GUARD + "a: ["}, "not valid YAML"),
        ({"group_vars/etcd.yml": "etcd_options:\n " + GUARD}, "move it beside etcd_options"),
        ({FILE: "etcd_cluster: {hosts: {h: }}"}, "number the hosts of the group etcd_cluster"),
        ({"group_vars/etcd.yml": GUARD * 2}, "line 2: duplicate key"),
        ({"group_vars/etcd.yml": "vars:\n  " + GUARD}, "does not set etcd_safeguard"),
        ({"group_vars/etcd.yml": "etcd_rm_data: '{{ a }}'"}, "Jinja"),
        (
            {"host_vars/10.10.10.10": GUARD, "group_vars/all": "etcd_safeguard: false"},
            "applies to the whole cluster",
        ),
        ({"group_vars/etcd/a.sops.yml": "etcd_root_password: ENC[AES256_GCM,data:x]"}, "SOPS"),
        ({"group_vars/etcd.yml": "etcd_cert_names: ['https://lb:2379']"}, "it is a URL"),
        ({"group_vars/etcd.yml": "etcd_options: {--max-wals: 9}"}, "did you mean max-wals"),
        ({"group_vars/etcd.yml": "etcd_options: {ETCD_MAX_WALS: 9}"}, "did you mean max-wals"),
        ({FILE: "a: {hosts: h}\nb: {hosts: h}", "host_vars/h": "etcd_seq: 1"}, "is ambiguous"),
    ],
)
def test_a_mistake_in_a_file_is_refused(loaded, files, message):
    with pytest.raises(InvalidInventory, match=message):
        loaded(files)


def test_links_are_followed_but_not_in_circles(loaded, tmp_path):
    (folder := tmp_path / "group_vars" / "etcd").mkdir(parents=True)
    (folder / "a.yml").symlink_to(tmp_path / "shared.yml")
    (folder / "again").symlink_to(folder)
    (folder / "broken").symlink_to("nowhere")
    cluster, (warning,) = loaded({"shared.yml": GUARD})
    assert cluster.settings.safeguard
    assert "broken is not read" in warning


def test_a_secret_of_the_stack_replaces_one_that_only_ansible_can_read(tmp_path):
    file = write(tmp_path, {FILE: ONE, "group_vars/all.yml": "etcd_root_password: !vault x"})
    settings = {"inventoryFile": str(file), "etcd_root_password": "of the stack"}
    plan = inventory.load(settings.get, {}, offline=True)
    assert plan.clusters[0].settings.root_password == "of the stack"
    assert "using etcd:etcd_root_password" in plan.warnings[0]


def test_folders_beside_an_inventory_in_the_stack_get_a_warning(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    file = write(tmp_path, {FILE: ONE, "group_vars/etcd.yml": GUARD})
    plan = inventory.load({"inventory": inventory.read_file(file)}.get, {}, offline=True)
    assert "group_vars applies only beside the file" in plan.warnings[0]
    assert load(file).warnings == ()


@pytest.mark.parametrize(
    ("inventory_file", "variables", "more"),
    [
        ("inventory/hosts.yml", "group_vars/etcd.yml", {}),
        ("inventories/eu/prod/hosts.yml", "group_vars/all/main.yml", {}),
        ("inventory/hosts.yml", "host_vars/10.10.10.10", {}),
        ("hosts.yml", "playbooks/group_vars/all", {}),
        ("inv/hosts.yml", "a/b/group_vars/all", {"ansible.cfg": "[defaults]\nplaybook_dir = a/b"}),
        ("inv/hosts.yml", "deploy/group_vars/all", {"deploy/site.yml": "- hosts: a", ".git": ""}),
    ],
)
def test_variables_beside_a_playbook_get_a_warning_whose_advice_works(
    tmp_path, inventory_file, variables, more
):
    write(tmp_path, {inventory_file: ONE, variables: GUARD, **more})
    file = tmp_path / inventory_file
    folder = next(each for each in (tmp_path / variables).parents if each.name.endswith("_vars"))
    (warning,) = load(file).warnings
    assert warning.startswith(f"{folder} is not read, so it does not set etcd_safeguard")
    (file.parent / folder.name).symlink_to(folder)
    linked = load(file)
    assert (linked.clusters[0].settings.safeguard, linked.warnings) == (True, ())


def test_variables_beside_the_target_of_a_linked_inventory_get_a_warning(tmp_path):
    write(tmp_path, {"ops/hosts.yml": ONE, "ops/group_vars/etcd": GUARD})
    (tmp_path / FILE).symlink_to("ops/hosts.yml")
    (warning,) = load(tmp_path / FILE).warnings
    assert "ops/group_vars is not read" in warning


def test_variables_of_other_inventories_groups_and_repositories_get_no_warning(tmp_path):
    files = {"git/.git": "", "git/prod/hosts.yml": ONE, "git/test/hosts.yml": ONE}
    files |= {"git/test/group_vars/etcd": GUARD, "group_vars/etcd": GUARD}
    files |= {"git/group_vars/web": "ansible_user: www", "git/group_vars/all": "ntp: on"}
    write(tmp_path, files)
    assert load(tmp_path / "git/prod/hosts.yml").warnings == ()


@pytest.mark.parametrize("path", [FILE, "group_vars/all.yml", "host_vars/10.10.10.10"])
@pytest.mark.parametrize(
    ("variable", "error"),
    [
        ("etcd_reseat: 2", "etcd_reseat: .* write etcd_rejoin"),
        ("etcd_undeclared_access: remove", "_access: .* write etcd_unmanaged_access"),
    ],
)
def test_a_former_name_is_an_error_that_gives_the_present_one(loaded, path, variable, error):
    text = f"{ONE}all: {{vars: {{{variable}}}}}" if path == FILE else variable
    with pytest.raises(InvalidInventory, match=error):
        loaded({path: text})


@pytest.mark.parametrize(
    ("path", "text", "error"),
    [
        ("group_vars/all", "etcd_data: '{{ root }}/etcd'", "etcd_data: "),
        ("group_vars/all", "etcd_ca_signing: given", "external for the one in"),
        ("group_vars/all", "etcd_clients: {a: {kind: plain, prefix: /a/}}", "write generic"),
        ("group_vars/all", "etcd_zone: '{{ zone }}'", "etcd_zone: "),
        ("group_vars/all", "etcd_proxy: ['u:hunter2@p']", "etcd_proxy: "),
        ("group_vars/all", "etcd_proxy_login: 'u:hunter2{{ p }}'", "etcd_proxy_login: "),
        ("group_vars/etcd", "etcd_zone: [1", "group_vars/etcd"),
        ("group_vars/etcd", "etcd_reseat: [1", "group_vars/etcd"),
    ],
)
def test_an_unusable_parameter_is_an_error_with_a_way_out(tmp_path, path, text, error):
    file = write(tmp_path, {FILE: ONE, path: text})
    with pytest.raises(InvalidInventory, match=f"{error}.* set etcd:varsFolders to false") as info:
        load(file)
    assert "hunter2" not in str(info.value)
    settings = {"inventoryFile": str(file), "varsFolders": "false"}
    assert inventory.load(settings.get, {}, offline=True).clusters


def test_the_way_out_follows_a_suggestion_without_a_full_stop(tmp_path):
    file = write(tmp_path, {FILE: ONE, "group_vars/etcd": "etcd_qouta: 4GiB"})
    with pytest.raises(InvalidInventory, match=r"did you mean etcd_quota\? If group_vars and"):
        load(file)


def test_a_playbooks_variable_that_resembles_a_parameter_is_no_typo(loaded):
    assert loaded({}, ONE + "all: {vars: {ec2_zone: a, env_no_proxy: b}}")[1] == []


@pytest.mark.parametrize("path", ["group_vars/etcd.yml", "host_vars/10.10.10.10"])
def test_variables_of_another_role_share_a_warning_that_hides_no_typo(loaded, path):
    text = "etcd_greeting: a\netcd_ionice: b\netcd_ver: 3.6.14\netcd_tarball_owner: c"
    others, typo = loaded({path: text})[1]
    assert others == (
        f"{path}: etcd_greeting, etcd_ionice and etcd_tarball_owner are ignored: they count as"
        " variables of another role"
    )
    assert typo.endswith("did you mean etcd_version?")


@pytest.mark.parametrize(
    ("text", "advice", "followed"),
    [
        ("etcd: {children: {a: {children: {dcs: {hosts: {h: %s}}}}}}", "of the group dcs", None),
        ("etcd_nodes: {hosts: {h: %s}}", "of the group etcd_nodes", None),
        (
            "etcd: {children: {a: {hosts: {h: }}, b: {hosts: {i: }}}, %s}",
            "hosts of a and b directly in etcd",
            "hosts: {h: {etcd_seq: 1}, i: {etcd_seq: 2}}",
        ),
        ("db: {hosts: {h: }}\n%s", "group etcd, .* `h:", "etcd: {hosts: {h: {etcd_seq: 1}}}"),
    ],
)
def test_hosts_without_numbers_get_advice_that_makes_one_cluster(loaded, text, advice, followed):
    with pytest.raises(InvalidInventory, match=advice):
        loaded({}, text % "")
    assert loaded({}, text % (followed or "{etcd_seq: 1}"))[0].name == "etcd"


LOGIN = "ansible_user: deploy\nansible_port: 2222\n"
WITH_SERVER = """\
etcd:
  hosts: {10.10.10.10: {etcd_seq: 1}}
  vars: {etcd_clients: {pg: {kind: patroni, prefix: /pg/main/, hosts: db}}}
db: {hosts: {10.10.20.10: }}
web: {hosts: {10.10.30.10: }}
"""


def test_a_login_beside_a_question_mark_in_braces_is_read(loaded):
    text = LOGIN + "sources:\n  - { name: extras, url: https://example.com/mirrors?release=9 }\n"
    cluster, warnings = loaded({"group_vars/all.yml": text})
    login = cluster.instances[0].node.login
    assert (login.user, login.port, warnings) == ("deploy", 2222, [])


@pytest.mark.parametrize(
    "path",
    ["group_vars/all.yml", "host_vars/10.10.10.10", "group_vars/db/a", "host_vars/10.10.20.10"],
)
@pytest.mark.parametrize(
    "text", [LOGIN + "a: b: c", LOGIN + "---\na: b", "a: 1\nb: 2\nansible_ssh_user deploy: ]"]
)
def test_an_invalid_file_with_the_login_of_a_member_or_server_is_refused(loaded, path, text):
    with pytest.raises(InvalidInventory, match=rf"{path}, line 3: "):
        loaded({path: text}, WITH_SERVER)


@pytest.mark.parametrize(
    "path", ["group_vars/web.yml", "group_vars/ungrouped.yml", "host_vars/10.10.30.10"]
)
def test_an_invalid_file_with_the_login_of_another_machine_is_skipped(loaded, path):
    _, warnings = loaded({path: LOGIN + "a: b: c"}, WITH_SERVER)
    assert not [each for each in warnings if path in each]


def test_one_address_for_all_machines_needs_different_ports(loaded):
    text = """\
all: {vars: {ansible_host: 203.0.113.9}}
etcd:
  hosts: {a.test: {etcd_seq: 1, ansible_port: 2201}, b.test: {etcd_seq: 2, ansible_port: 2202}}
"""
    cluster, _ = loaded({}, text)
    logins = [each.node.login for each in cluster.instances]
    assert [(e.host, e.port) for e in logins] == [("203.0.113.9", 2201), ("203.0.113.9", 2202)]
    with pytest.raises(InvalidInventory, match="same SSH host and port") as refused:
        loaded({}, text.replace("2202", "2201"))
    assert len(refused.value.errors) == 1


def test_a_server_that_the_inventory_lacks_does_not_get_the_address_of_the_members(loaded):
    text = WITH_SERVER.replace("hosts: db", "hosts: [10.10.20.10, 10.10.20.99]")
    files = {"group_vars/all": "ansible_host: gate.test", "group_vars/db": "ansible_port: 2202"}
    cluster, _ = loaded(files, text)
    logins = [each.login for each in cluster.settings.deliveries["pg"].servers]
    assert [(e.host, e.port) for e in logins] == [("gate.test", 2202), ("10.10.20.99", 22)]
