"""What slow tests and those on nodes take from the manual.

They read pages only through this module. tests/docs/test_documented.py calls each function, so
an edit of a page that would break a slow test fails in CI.
"""

import re
from collections.abc import Mapping, Sequence
from typing import Any, Final, NamedTuple

import yaml

from dev.driver.stack import COMMITTED_SUBNET
from etcd_component.manual.pages import Page, anchor_of, by_path
from etcd_component.manual.topics import ManualPlace
from tests.live.readme import Step, steps, with_blocks_unindented

TASKS: Final = (
    "operations/change-a-setting.md#top",
    "operations/change-a-setting.md#health-check-and-drift",
    "clients/copy-files.md",
    "operations/defrag.md",
    "operations/backup.md",
    "emergencies/restore.md#restore-the-newest-backup",
    "emergencies/restore.md#undo-a-restore",
    "monitoring/set-up-monitoring.md",
    "operations/destroy.md",
)
"""The pages and sections whose marked blocks run on the quickstart's cluster, in this order."""
SLOW_TASKS: Final = ("operations/change-a-setting.md", "emergencies/restore.md")
"""Only the slow variant of the test follows these pages."""


_CHECK: Final = re.compile(
    r"<!-- check (\S+) -->\s*(<!-- run -->\s*)?```shell\n((?:(?!```).)*)```"
    r"\s*(?:<!-- output -->\s*)?```text\n(.*?)```",
    re.DOTALL,
)


class Check(NamedTuple):
    """The commands that end a task, and the lines that they print if it has succeeded."""

    page: str
    commands: str
    output: str
    is_followed: bool
    """Whether it is also marked to run with the other blocks of its page."""


def _text(link: str) -> str:
    """A page below `docs`, a section with its subsections, or with `#top` the opening section."""
    path, _, anchor = link.partition("#")
    page = Page(f"docs/{path}")
    text = page.sections[0].text if anchor == "top" else ManualPlace(page, anchor).text
    assert text, f"docs/{path} has no heading #{anchor}"
    return with_blocks_unindented(text)


def _blocks(link: str, language: str = "shell") -> list[str]:
    return re.findall(rf"(?ms)^```(?:{language})\n(.*?)^```$", _text(link))


def _only(found: Sequence[str]) -> str:
    assert len(found) == 1, f"expected one match, and found {found}"
    return found[0]


def _inline(link: str, pattern: str) -> str:
    """The one text in backquotes that begins with the pattern."""
    return _only(re.findall(f"`({pattern}[^`]*)`", " ".join(_text(link).split())))


def _filled(text: str, values: Mapping[str, str]) -> str:
    for placeholder, value in values.items():
        assert placeholder in text, f"the manual no longer has {placeholder}"
        text = text.replace(placeholder, value)
    return text


def _steps_in(subnet: str, text: str) -> list[Step]:
    return steps(text.replace(COMMITTED_SUBNET, f"{subnet}."))


def checks() -> dict[str, Check]:
    """The blocks that are marked `<!-- check NAME -->`, by their names."""
    return {
        name: Check(page.topic, commands, output, bool(run))
        for page in by_path().values()
        for name, run, commands, output in _CHECK.findall(with_blocks_unindented(page.text))
    }


def tour_of_the_lab(subnet: str) -> list[Step]:
    """The steps of the README on the stack `three`, for a subnet such as `10.10.20`."""
    return _steps_in(subnet, _text("../README.md#a-cluster-is-a-stack-file"))


def start_of_patroni_in_the_lab() -> str:
    """The command that the README names for it, after the first update."""
    text = " ".join(_text("../README.md#a-cluster-is-a-stack-file").split())
    return _only(re.findall("`([^`]+)` then starts Patroni", text))


def quickstart_and_tasks(subnet: str, without: tuple[str, ...] = ()) -> list[Step]:
    """The steps of the README's quickstart, and of the `TASKS` that are not on these pages."""
    quickstart = "../README.md#quickstart-on-your-own-machines"
    tasks = (each for each in TASKS if not each.startswith(without))
    return _steps_in(subnet, "\n".join(map(_text, (quickstart, *tasks))))


def cure_of_a_system_id(values: Mapping[str, str]) -> list[str]:
    """The check, the change in etcd, the primary's start, the resume, and the copy of a replica."""
    link = "emergencies/troubleshooting.md#system-id-mismatch-after-pg_upgrade"
    check, store, copy = _blocks(link)
    commands = [check, store, _inline(link, "systemctl"), _inline(link, "patronictl resume"), copy]
    return _filled("\0".join(commands), values).split("\0")


def drill(subnet: str) -> list[Step]:
    """The loss of all machines of a lab, and the restore."""
    return _steps_in(subnet, _text("contributing/lab.md#a-drill-in-the-lab"))


def drill_on_own_machines() -> list[str]:
    """The blocks that create the project, copy a backup, edit, restore, check and destroy."""
    return _blocks("operations/drill.md#on-your-own-machines", "shell|yaml")


def on_a_node() -> list[Step]:
    """Log in, cure NOSPACE and save a snapshot, with etcdctl alone."""
    return steps(_text("emergencies/on-call.md#on-a-node-without-pulumi-and-its-state"))


def adoption_from_pigsty(subnet: str, directory: str, cluster_id: str) -> list[Step]:
    """The adoption of this cluster, with Pigsty's files in this directory."""
    values = {"~/pigsty": directory, "8e9e05c52164694d": cluster_id}
    return _steps_in(subnet, _filled(_text("move-in/from-pigsty.md"), values))


def migration_of_patroni(subnet: str, old: Sequence[int]) -> list[tuple[str, list[Step]]]:
    """The title and the steps of each stage. `old` has the numbers of the old etcd's nodes."""
    text = _text("move-in/move-patroni.md#to-a-new-cluster")
    text = re.sub(r"(?<=10\.10\.10\.)1(\d)", lambda last: str(old[int(last[1])]), text)
    return [(each.partition("\n")[0], _steps_in(subnet, each)) for each in text.split("\n### ")[1:]]


def migration_of_vip_manager(subnet: str) -> list[str]:
    """The block that waits for the leader, and the one that checks the address."""
    sections = (
        f"move-in/move-patroni.md#{each}" for each in ("switch-patroni", "check-and-resume")
    )
    return [_blocks(each)[-1].replace("10.10.10.", f"{subnet}.") for each in sections]


def after_a_refused_replacement() -> list[str]:
    """The words of the command that repairs the state, without the stack."""
    (step,) = steps(_text("contributing/guards.md#partial-updates"))
    return step.command.replace("--stack prod", "").split()


def edit_before_a_reboot() -> str:
    """The line for `vars` that turns off the timer of defragmentations."""
    return _inline("operations/reboot.md#before-a-reboot", "etcd_defrag: [a-z]+")


def login_check_before_a_reboot() -> list[str]:
    """The blocks that try Patroni's logins, and reload it."""
    return _blocks("operations/reboot.md#check-patronis-login")


def reboot() -> list[str]:
    """The blocks that check, reboot and wait."""
    check, restart, _, wait = _blocks("operations/reboot.md#reboot-one-node-at-a-time")
    return [check, restart, wait]


def restore_of_an_older_backup() -> list[str]:
    """The steps that list backups, edit the inventory, pause Patroni, restore and resume."""
    link = "emergencies/restore.md#restore-yesterdays-backup"
    edit, pause, _ = _blocks(link, "shell|yaml")
    show, apply = _inline(link, "etcd-cluster backups"), _inline(link, "etcd-cluster up")
    resume = _inline("emergencies/restore.md#after-any-restore", "patronictl resume")
    return [f"{show}\n", edit, pause, f"{apply}\n", f"{resume}\n"]


def health_from_a_database_server(member: str) -> str:
    """The commands that try the member with this address, with the files of the client pg-main."""
    block = _only(_blocks("emergencies/troubleshooting.md#patroni-cannot-reach-etcd"))
    return _filled(block, {"10.10.10.10": member})


def full_disk() -> list[str]:
    """The blocks that find and delete files on the node."""
    return _blocks("emergencies/full-disk.md")[:-1]


def old_patroni_config() -> tuple[str, str]:
    """The script that reads Patroni's `config` from a backup, and the command that applies it."""
    link = "emergencies/restore.md#get-an-old-config-on-purpose"
    return _only(_blocks(link)), _inline(link, "patronictl edit-config")


def failsafe_command() -> str:
    """The command that turns Patroni's failsafe mode on."""
    return _inline("clients/patroni.md", "patronictl [^`]*failsafe_mode")


def variables(topic: str, subnet: str) -> Any:
    """The first lines for `vars` on a page, with the lab's database servers as a client's hosts."""
    path = _only([page.path for page in by_path().values() if page.topic == topic])
    block = _blocks(path.removeprefix("docs/"), "yaml")[0]
    return yaml.safe_load(
        block.replace("10.10.20.1", f"{subnet}.2").replace("10.10.30.10", f"{subnet}.21")
    )


def kubernetes_variables() -> Any:
    """The inventory's variables for a cluster under Kubernetes."""
    return yaml.safe_load(_only(_blocks("clients/certificate-logins.md#kubernetes", "yaml")))


def certificate_login_edits() -> list[Any]:
    """The edits that give an existing cluster logins by certificate, one for each update."""
    blocks = _text("clients/certificate-logins.md#on-an-existing-cluster").split("\n\n")
    table = _only([block for block in blocks if block.startswith("| step | edit |")])
    return [
        yaml.safe_load("\n".join(re.findall("`(.*?)`", cell)))
        for cell in re.findall(r"(?m)^\| \d \| (.*?) \|", table)
    ]


def company_ca(heading: str) -> str:
    """The only block under a heading of the recipe for a company's CA."""
    return _only(_blocks(f"operations/company-ca.md#{anchor_of(heading)}", r"\w+"))


def s3_policy(bucket: str) -> str:
    """The policy for backups in this bucket, as JSON."""
    policy = _only(_blocks("operations/backup-targets.md#s3-the-policy", "json"))
    return _filled(policy, {":::backups": f":::{bucket}"})


def unit_test_of_a_project(subnet: str) -> list[Step]:
    """The steps that test a project from `init` with mocks."""
    return _steps_in(subnet, _text("programs/own-program.md#unit-tests-with-mocks"))


def unit_test_of_a_declared_cluster() -> list[Step]:
    """The steps that save and run a test which contains its program."""
    return steps(_text("programs/own-program.md#test-a-declared-cluster-with-mocks"))


def own_program(subnet: str) -> str:
    """The program that declares a cluster in Python."""
    program = _only(_blocks("programs/own-program.md#declare-a-cluster-in-python", "python"))
    return _filled(program, {COMMITTED_SUBNET: f"{subnet}."})


def hosts_with_zones(subnet: str) -> Any:
    """The part of an inventory that puts three nodes into three zones."""
    block = _only(_blocks("plan/sizing.md#zones", "yaml"))
    return yaml.safe_load(_filled(block, {COMMITTED_SUBNET: f"{subnet}."}))


def change_of_the_backend() -> list[Step]:
    """The steps that move the state to another directory."""
    return steps(_text("plan/state.md#change-the-backend"))


def state_commands(section: str) -> str:
    """The blocks that are marked to run in a section of the page on the state."""
    text = _text(f"plan/state.md#{section}")
    return "".join(re.findall(r"(?s)<!-- run -->\n```shell\n(.*?)```", text))


def firewall_commands(program: str, peer: str) -> str:
    """The block with this program, which opens the ports to the address of a peer."""
    block = _only([each for each in _blocks("plan/nodes.md#firewalls") if program in each])
    return _filled(block, {"10.10.10.11": peer})


def autobase_variables(subnet: str, project: str, stack: str) -> str:
    """The variables with which Autobase takes Patroni's login from a stack."""
    values = {"~/my-etcd": project, " prod ": f" {stack} ", COMMITTED_SUBNET: f"{subnet}."}
    return _filled(_only(_blocks("clients/under-patroni.md#autobase", "yaml")), values)


def preflight_with_sudo_password(stack: str) -> str:
    """The preflight that asks for the password of sudo."""
    return _filled(_blocks("plan/nodes.md#sudo-passwords")[0], {"-K": f"{stack} -K"})
