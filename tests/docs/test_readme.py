"""The README, and the functions that read its commands and their outputs."""

import re
import textwrap
from pathlib import Path

import pytest
import yaml

from dev.demo import stack_file
from dev.driver.stack import lab_stack_text
from etcd_component.inventory.stack_config import BuildContext
from tests.live.readme import Step, missing_output, script, steps
from tests.support.instructions import documented
from tests.unit.helpers.model.loading import load_clusters

ROOT = Path(__file__).parents[2]
PAGES = sorted([*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md")])

TEXT = """\
<!-- file stacks/x.yaml -->
```yaml
a: 'b'
```

```shell
not run
```

<!-- run -->
```shell
first
second
```
<!-- output -->
```text
...
it took 0.5s
```

```text
not compared
```

<!-- run -->
```shell
third
```
"""


def test_only_marked_blocks_are_run() -> None:
    assert steps(TEXT) == [
        Step("""printf %s 'a: '"'"'b'"'"'\n' > stacks/x.yaml"""),
        Step("first"),
        Step("second", ("it took 0.5s",), same_block=True),
        Step("third"),
    ]


def test_an_output_block_needs_a_block_of_commands_before_it() -> None:
    with pytest.raises(AssertionError, match="without the commands"):
        steps(TEXT.replace("<!-- run -->", "<!-- file x -->"))


def test_the_script_ends_at_the_first_failure_with_the_number_of_the_step() -> None:
    assert script([Step("true"), Step("false")]).splitlines()[-1] == "false || exit 2"


def test_durations_in_the_output_are_not_compared() -> None:
    todo = [Step("first", ("it took 0.5s",))]
    assert missing_output(todo, "@@@ 0\nmore\n  it took  12s\n") == []
    assert missing_output(todo, "@@@ 0\nmore\n  it took  987.6µs\n") == []


def test_the_number_of_resources_is_not_compared() -> None:
    todo = [Step("first", ("    + 42 to create",))]
    assert missing_output(todo, "@@@ 0\n    + 43 to create\n") == []
    assert missing_output(todo, "@@@ 0\n    + 42 to delete\n") != []


def test_of_a_status_only_what_varies_between_runs_is_not_compared():
    row = "etcd-1  10.10.10.10  leader  3.6.16  healthy  24  0  20 KiB  16 KiB  8 GiB  2031-12-25"
    other = "etcd-1 10.10.10.10 voter 3.6.16 healthy 131 1 1.2 MiB 20 KiB 8 GiB 2032-01-02"
    todo = [Step("status", (row,))]
    assert missing_output(todo, f"@@@ 0\n{other}") == []
    for old, new in (("healthy", "unhealthy"), ("voter", "learner"), ("8 GiB", "2 GiB")):
        assert missing_output(todo, f"@@@ 0\n{other.replace(old, new)}") != []


def test_a_missing_line_of_output_is_reported_with_its_command() -> None:
    todo = [Step("first", ("done",)), Step("second")]
    assert missing_output(todo, "@@@ 0\nfailed\n@@@ 1\ndone\n") == ["first\ndone"]


def test_an_output_block_is_compared_with_all_commands_of_its_block() -> None:
    todo = [Step("first"), Step("second", ("one", "two"), same_block=True)]
    assert missing_output(todo, "@@@ 0\none\n@@@ 1\ntwo\n") == []
    other = [Step("first"), Step("second", ("one", "two"))]
    assert missing_output(other, "@@@ 0\none\n@@@ 1\ntwo\n") == ["second\none"]


@pytest.mark.parametrize("page", PAGES, ids=lambda page: str(page.relative_to(ROOT)))
def test_commands_can_be_copied_without_a_prompt(page: Path) -> None:
    blocks = re.findall(r"^```.*?^```", page.read_text(), re.MULTILINE | re.DOTALL)
    assert [line for block in blocks for line in block.splitlines() if line.startswith("$ ")] == []


def test_a_block_in_a_numbered_step_is_read_like_one_at_the_margin():
    assert steps(textwrap.indent(TEXT, "   ")) == steps(TEXT)


def test_the_quickstart_has_four_commands_and_the_last_task_removes_the_stack() -> None:
    commands = [step.command for step in documented.quickstart_and_tasks("10.10.10")]
    assert [command.split()[0] for command in commands[:4]] == [
        "uv",
        "etcd-cluster",
        "cd",
        "etcd-cluster",
    ]
    assert [command for command in commands if re.search(r"\bmake |activate| login", command)] == []
    assert commands[-1] == "pulumi stack rm prod --yes --preserve-config --remove-backups"


README = (ROOT / "README.md").read_text()


def test_the_first_screen_has_the_commands_to_install_run_and_test():
    screen = "\n".join(README.splitlines()[:25])
    assert re.findall(r"```\w+\n(.*?)```", screen, re.DOTALL) == ["make up\nmake test\n"]
    assert "`uv run pytest`" in screen


def test_the_stack_file_is_that_of_the_lab(context):
    shown = re.findall(r"```yaml\n(.*?)```", README, re.DOTALL)[0]
    config = yaml.safe_load(shown)["config"]
    assert config == yaml.safe_load(lab_stack_text("three", "10.10.10"))["config"]
    (cluster,), warnings = load_clusters(config["etcd:inventory"], context=context)
    assert (len(cluster.instances), warnings) == (3, ())


def test_the_lines_of_the_client_are_those_that_the_lab_adds():
    shown, client, _ = re.findall(r"```yaml\n(.*?)```", README, re.DOTALL)
    servers = [f"10.10.10.{number}" for number in stack_file.NUMBERS]
    assert shown + client == stack_file.with_client(shown, servers)


def test_every_output_is_compared_with_a_real_one_and_has_no_gaps():
    outputs = re.findall(r"(?s)([^\n]*)\n```text\n(.*?)```", README)
    assert {marker.split()[1] for marker, _ in outputs} == {"output"}
    assert [text for _, text in outputs if "..." in text] == []


def test_the_figures_of_the_readme_are_those_of_the_benchmarks() -> None:
    figures = re.findall(
        r"[\d.]+ (?:m?s|times)\b", README.partition("## Figures")[2].split("##")[0]
    )
    page = (ROOT / "docs/reference/benchmarks.md").read_text()

    def median(row, below=""):
        found = re.search(rf"(?s){below}.*?{row}  +([\d.]+) (?:\(\S+\) )?(\w+)", page)
        return f"{found[1]} {found[2].replace('x', 'times')}"

    assert figures == [
        median("create"),
        median("an update without a change"),
        median("the same without clients"),
        median("one setting changed"),
        median("longest gap between writes", below="one setting changed"),
        median("minor upgrade, 3.6 to 3.7"),
        median("longest gap between writes", below="minor upgrade"),
    ]


def test_the_minutes_of_the_two_commands_are_those_of_the_benchmarks():
    table = (ROOT / "docs/reference/benchmarks.md").read_text().partition("## Other costs")[2]
    up, test = (round(float(each)) for each in re.findall(r"([\d.]+) minutes", table))
    assert re.search(rf"{up} minutes.* `make test` takes {test}\.", README)


def test_the_inventory_of_the_reference_has_no_warning(context: BuildContext) -> None:
    page = (ROOT / "docs/reference/configuration.md").read_text()
    blocks = re.findall(r"```yaml\n(.*?)```", page, re.DOTALL)
    clusters, warnings = load_clusters(
        yaml.safe_load(blocks[0])["config"]["etcd:inventory"], context=context
    )
    assert ([cluster.name for cluster in clusters], warnings) == (["etcd"], ())


def test_the_quickstart_names_a_login_because_cloud_images_refuse_root() -> None:
    assert "--ssh-user " in documented.quickstart_and_tasks("10.10.10")[1].command


@pytest.mark.parametrize("page", PAGES, ids=lambda page: str(page.relative_to(ROOT)))
def test_a_stack_is_removed_with_the_copies_of_its_state(page: Path) -> None:
    commands = re.findall(r"pulumi stack rm \w.*", page.read_text())
    assert [each for each in commands if "--remove-backups" not in each] == []
