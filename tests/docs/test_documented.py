"""The tests on nodes still find in the manual what they expect.

If you change a block on purpose, correct the expectation here, and run the test that takes it.
"""

import json
import re

import pytest
import yaml

from dev.driver.stack import COMMITTED_SUBNET
from dev.pairs import cert_logins
from etcd_component.manual import pages
from etcd_component.manual.pages import ROOT
from etcd_component.shared.backups.backup_names import NAME
from tests.docs.pages import strings
from tests.live.readme import steps
from tests.support.instructions import documented

SUBNET = "10.10.77"
LEFT_OUT = (
    *(f"tests/{part}/**/*.py" for part in ("lab", "live", "node", "vm", "clouds", "backup")),
    "tests/*.py",
    "tests/support/**/*.py",
    "dev/pairs/**/*.py",
)


def outline(todo):
    """A word for each step, with `>` if its output is compared."""
    found = []
    for step in todo:
        program, argument, *_ = [*re.findall(r"[\w-]+", step.command), ""]
        name = argument if program in {"etcd-cluster", "etcdctl", "pulumi", "make"} else program
        name = {"sed": "edit", "perl": "edit", "printf": "file"}.get(name, name)
        found.append(name + ">" * bool(step.output))
    return " ".join(found)


def addresses(todo):
    """The addresses in the commands, those of the lab by their last number."""
    found = re.findall(r"\b10\.\d+\.\d+\.\d+", " ".join(step.command for step in todo))
    return {each.removeprefix(f"{SUBNET}.") for each in found}


def test_no_such_test_reads_a_page_by_itself():
    found = []
    for file in {file for pattern in LEFT_OUT for file in ROOT.glob(pattern)}:
        source = file.read_text()
        if file.name != "documented.py" and re.search(r"\.md\b|\.manual\b|docs|documented", source):
            names = [text for text in strings(source) if re.search(r"(?<!\*)\.md\b|^docs/", text)]
            names += re.findall(r"etcd_component\.manual|tests\.docs|documented\._\w+", source)
            found += [f"{file.relative_to(ROOT)}: {name}" for name in names]
    assert found == [], "add a function to tests/support/instructions/documented.py"


def test_each_function_is_checked_here():
    functions = re.findall(
        r"(?m)^def ([a-z]\w+)", (ROOT / "tests/support/instructions/documented.py").read_text()
    )
    checks = (ROOT / __file__).read_text()
    assert [name for name in functions if f"documented.{name}(" not in checks] == []


def test_each_marked_block_is_run_once():
    subnet = COMMITTED_SUBNET.rstrip(".")
    run = [
        *documented.tour_of_the_lab(subnet),
        *documented.quickstart_and_tasks(subnet),
        *documented.drill(subnet),
        *documented.unit_test_of_a_project(subnet),
        *documented.unit_test_of_a_declared_cluster(),
        *documented.on_a_node(),
        *documented.adoption_from_pigsty(subnet, "~/pigsty", "8e9e05c52164694d"),
        *(
            each
            for _, todo in documented.migration_of_patroni(subnet, range(10, 20))
            for each in todo
        ),
    ]
    # tests/scripts/test_teams.py runs the first two pages. The third has a test below.
    others = [p for p in pages.by_path().values() if p.topic not in {"sizing", "state", "guards"}]
    marked = [step for page in others for step in steps(page.text)]
    assert sorted(run, key=repr) == sorted(marked, key=repr), "add its section to TASKS"


def test_each_check_has_a_name_of_its_own_and_an_output():
    text = "".join(page.text for page in pages.by_path().values())
    assert re.findall(r"(?m)^ *<!-- check (\S+) -->", text) == list(documented.checks())


def test_the_tour_of_the_lab():
    todo = documented.tour_of_the_lab(SUBNET)
    assert outline(todo) == "edit lab-up eval up stack> edit preview>"
    assert addresses(todo) == {"40", "41"}
    assert [step.command for step in todo if step.command.startswith("pulumi")] == [
        "pulumi up",
        "pulumi stack output endpoints",
        "pulumi preview --diff",
    ]
    assert documented.start_of_patroni_in_the_lab() == "make up"


def test_the_quickstart_and_the_tasks():
    todo = documented.quickstart_and_tasks(SUBNET)
    assert outline(todo) == (
        "uv init cd up export status> edit preview> up status> edit "
        "up client client client> tool tool> defrag backup edit up edit up "
        "monitoring edit up destroy stack"
    )
    assert addresses(todo) == {"10", "11", "12"}
    install, init, enter, up = (step.command for step in todo[:4])
    assert (install, enter, up) == ("uv tool install .", "cd ~/my-etcd", "etcd-cluster up")
    assert init.count("--node") == 3


def test_the_cure_of_a_system_id():
    names = ("OLD_DATA_DIR", "NEW_DATA_DIR", "DATA_DIR", "NAMESPACE/SCOPE", "OWN")
    check, store, start, resume, copy = documented.cure_of_a_system_id(dict.fromkeys(names, "x"))
    commands = re.findall(r"(?m)^(?:patronictl )?(\w+)", check)
    assert commands == ["export", "list", "history", "od", "od"]
    assert store.splitlines()[1:] == ["etcdctl put /x/initialize x", "etcdctl del /x/history"]
    assert (start, resume) == ("systemctl start patroni", "patronictl resume")
    assert "mv x x.old" in copy


def test_the_drill():
    todo = documented.drill(SUBNET)
    assert outline(todo) == "up eval eval put ETCDCTL_ENDPOINTS lab-down lab-up edit up eval get>"
    assert addresses(todo) == {"10"}


def test_the_drill_on_own_machines_names_its_stack_and_takes_no_backups():
    init, copy, edit, restore, check, destroy = documented.drill_on_own_machines()
    assert "--stack drill" in init
    assert copy.endswith("> drill.db\n")
    assert "etcd_backup: false" in edit
    assert {*re.findall(r"etcd-cluster \w+ ?(\w*)", restore + check + destroy)} == {"drill"}


def test_the_commands_on_a_node():
    todo = documented.on_a_node()
    assert (
        outline(todo) == "file stored export endpoint revision compact defrag sync alarm snapshot"
    )
    assert todo[-1].command.endswith(" /root/etcd.db")


def test_the_adoption_from_pigsty():
    todo = documented.adoption_from_pigsty(SUBNET, "/srv/pigsty", "c0ffee")
    assert outline(todo) == "inspect edit stack config config config config up> status>"
    assert addresses(todo) == {"10", "11", "12"}
    assert re.search("c0ffee.* /srv/pigsty/pigsty.yml$", todo[1].command)


def test_the_migration_of_patroni():
    stages = documented.migration_of_patroni(SUBNET, (30, 31, 32))
    assert [(title, outline(todo)) for title, todo in stages] == [
        ("Create the new cluster", "inspect> test stack up client"),
        ("Pause Patroni", "ssh"),
        ("Copy the keys of other programs", "ssh scp edit up"),
        ("Switch Patroni", "help sh sh"),
        ("Check, and resume", "arrived> status>"),
        ("Disable the old etcd", "help sh status"),
        ("Take the usual ports back", "edit ssh up client sh sh sleep ssh ssh"),
    ]
    todo = [step for _, each in stages for step in each]
    assert addresses(todo) == {"20", "21", "30", "31", "32"}
    assert "new.yaml" in todo[0].command
    _, primary, replica = dict(stages)["Switch Patroni"]
    assert (addresses([primary]), addresses([replica])) == ({"20"}, {"21"})


def test_the_migration_of_vip_manager():
    wait, check = documented.migration_of_vip_manager(SUBNET)
    assert "grep -w Leader" in wait
    assert check.count(f"show to {SUBNET}.99") == 2


def test_the_command_after_a_refused_replacement():
    assert documented.after_a_refused_replacement() == ["pulumi", "refresh", "--yes"]


def test_the_reboot():
    check, restart, wait = documented.reboot()
    assert (check, restart) == ("etcd-cluster status\n", "touch /run/old-boot\nsystemctl reboot\n")
    loop, last = wait.splitlines()
    assert re.findall("etcd-cluster [a-z -]+", loop) == ["etcd-cluster status --no-ssh "]
    assert last == "etcd-cluster status"
    assert documented.login_check_before_a_reboot() == [
        "etcd-cluster status --fail-on-clients\n",
        "systemctl reload patroni\n",
    ]
    assert documented.edit_before_a_reboot() == "etcd_defrag: false"


def test_the_restore_of_an_older_backup():
    show, edit, pause, apply, resume = documented.restore_of_an_older_backup()
    assert show.endswith("etcd-cluster backups\n")
    assert yaml.safe_load(NAME.sub("it", edit)) == {"etcd_restore": {"from": "it", "number": 1}}
    assert pause.endswith("patronictl pause --wait\n")
    assert (apply, resume) == ("etcd-cluster up\n", "patronictl resume --wait\n")


def test_the_health_from_a_database_server():
    assert "https://10.0.0.1:2379/health" in documented.health_from_a_database_server("10.0.0.1")


def test_the_full_disk():
    blocks = documented.full_disk()
    assert " ".join(block.split()[0] for block in blocks) == "df journalctl rm rm rm rm"
    assert NAME.search(blocks[4])
    assert "member.before-restore-" in blocks[5]


def test_the_old_config_of_patroni():
    script, command = documented.old_patroni_config()
    for name in (" backup.db ", "--user pg-main", "/pg/main/config", "> config.json"):
        assert name in script
    assert command == "patronictl edit-config --replace config.json"


def test_the_failsafe_mode():
    assert documented.failsafe_command() == "patronictl edit-config -s failsafe_mode=true"


def test_the_declarations_of_clients_and_users():
    def client(topic, name):
        return documented.variables(topic, SUBNET)["etcd_clients"][name]

    assert client("copy-files", "tool") == {"kind": "generic", "prefix": "/tool/"}
    assert client("connect-clients", "tool")["hosts"] == [f"{SUBNET}.21"]
    assert client("patroni", "pg-main")["hosts"] == [f"{SUBNET}.20", f"{SUBNET}.21"]
    assert documented.variables("access", SUBNET)["etcd_users"] == {"app": {"roles": ["app"]}}


def test_the_variables_for_kubernetes():
    assert documented.kubernetes_variables() == {
        "etcd_cert_logins": True,
        "etcd_clients": {"k8s": {"kind": "kubernetes"}},
        "etcd_backup": True,
        "etcd_defrag": True,
        "etcd_options": {"watch-progress-notify-interval": "5s"},
    }


def test_certificate_logins_take_a_rotation_of_the_ca_and_one_more_update():
    assert documented.certificate_login_edits() == [
        {"etcd_cert_logins": "prepare", "etcd_ca_trusted": [1, 2], "etcd_ca_signing": 1},
        {"etcd_ca_signing": 2},
        {"etcd_ca_trusted": [2]},
        {"etcd_cert_logins": True},
    ]


def test_the_pairs_rotate_the_ca_as_documented():
    assert documented.certificate_login_edits()[:3] == [*cert_logins._ROTATION]


@pytest.mark.parametrize("heading", ["4. Create the cluster", "Renew your own CA"])
def test_the_updates_under_a_company_ca(heading):
    """test_company_ca_recipe.py runs the steps before them."""
    assert re.search("(?s)< ~/etcd-ca/chain.crt.*etcd-cluster up\n", documented.company_ca(heading))


def test_the_policy_of_a_bucket():
    (statement,) = json.loads(documented.s3_policy("other"))["Statement"]
    assert "s3:PutObject" in statement["Action"]
    assert all(each.startswith("arn:aws:s3:::other") for each in statement["Resource"])


@pytest.mark.parametrize("program", ["firewall-cmd", "ufw allow"])
def test_the_rules_of_a_firewall(program):
    assert re.search("10.0.0.15.*2379.2380", documented.firewall_commands(program, "10.0.0.15"))


def test_the_variables_for_autobase():
    variables = yaml.safe_load(documented.autobase_variables(SUBNET, "/srv/etcd", "live"))
    assert re.search(r"/srv/etcd .* live .*'etcd'.*'pg-main'", variables["patroni_etcd_password"])
    assert variables["patroni_etcd_hosts"][0] == {"host": f"{SUBNET}.10", "port": 2379}


def test_the_preflight_with_a_password_for_sudo():
    assert documented.preflight_with_sudo_password("live") == "etcd-cluster preflight live -K\n"


def test_the_first_steps():
    save, install, test = documented.unit_test_of_a_project(SUBNET)
    assert f"{SUBNET}.10:2379" in save.command
    assert "pip install" in install.command
    assert test.output
    assert 'user="admin", transport="openssh"' in documented.own_program(SUBNET)
    assert len(documented.hosts_with_zones(SUBNET)["hosts"]) == 3
    assert any("stack migrate" in step.command for step in documented.change_of_the_backend())


def test_the_commands_for_a_shared_state():
    assert "--clear-pending-creates" in documented.state_commands("locks")
    assert documented.state_commands("set-up-a-bucket") == "export PULUMI_DIY_BACKEND_ZSTD=true\n"
    back = documented.state_commands("back-to-an-earlier-state")
    assert "earlier=" in back
    assert "tail -n 1" in back
