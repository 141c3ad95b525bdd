"""Each task ends with a check that proves it, and that a test on nodes has to see fail and pass."""

import re

import pytest

from etcd_component.manual import pages
from etcd_component.manual.pages import ROOT
from etcd_component.status.analysis import analyze
from etcd_component.status.collect import desired
from etcd_component.status.output import formats
from tests.live import checks
from tests.live.readme import follow, missing_lines, steps
from tests.support.instructions import documented
from tests.unit.helpers.program.recording import cluster
from tests.unit.status.observations import exported, healthy, plain_certificates

__all__ = ["plain_certificates"]

TASKS = [
    page.topic
    for page in pages.by_path().values()
    if page.part in {"operations", "emergencies", "clients", "monitoring", "move-in", "programs"}
    or page.topic in {"new-project", "nodes", "state", "closed-networks"}
    if page.topic not in {"alerts", "troubleshooting", "other-languages"}
]
CHECKS = documented.checks()
HEALTH_IS_THE_TASK = {"create-cluster", "freed-disk", "rejoined-member"}
PAGE = """\
<!-- run -->
```shell
{task}
```

<!-- check write -->
<!-- run -->
```shell
cat file
```
<!-- output -->
```text
new value
```
"""


@pytest.mark.parametrize("topic", TASKS)
def test_the_page_of_a_task_has_a_check(topic):
    assert topic in {check.page for check in CHECKS.values()}, "see tests/live/checks.py"


def test_the_status_of_an_untouched_cluster_passes_only_the_checks_of_health():
    (declared,) = desired.read(exported(cluster(3)), "test")
    status = formats.as_text([analyze(healthy(declared))], width=200, colour=False)
    assert {name for name in CHECKS if checks.passes(name, lambda _: status)} == HEALTH_IS_THE_TASK


def test_each_check_is_run_before_and_after_its_task():
    files = (file for file in ROOT.glob("tests/*/**/*.py") if file.parent.name != "docs")
    source = "".join(file.read_text() for file in files)

    def called(call):
        return set(re.findall(rf'{call}\(\s*"([^"]+)"', source))

    both = called("not checks.passes") & called("(?<!not )checks.passes")
    followed = {name for name, check in CHECKS.items() if check.is_followed}
    assert called("checks.proves") | both | followed == CHECKS.keys()


@pytest.mark.parametrize(
    ("printed", "is_missing"),
    [("a: 3.7.3 ok", False), ("x\n a:  3.7.3 ok\ny", False), ("a: 3.6.5 ok", True), ("", True)],
)
def test_dots_stand_for_a_part_of_a_line(printed, is_missing):
    assert bool(missing_lines(["... 3.7.3 ok"], printed)) == is_missing


def test_a_followed_check_must_fail_before_its_task_and_pass_after_it(tmp_path):
    def run(task):
        follow(steps(PAGE.format(task=task)), tmp_path, {})

    with pytest.raises(AssertionError, match="not printed"):
        run("echo old value >file")
    run("echo new value >file")
    with pytest.raises(AssertionError, match="passes before its task"):
        run("true")
