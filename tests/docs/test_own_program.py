"""The code on the page about programs of one's own runs."""

import re
import runpy
from pathlib import Path

from etcd_component import EtcdCluster

PAGE = (Path(__file__).parents[2] / "docs" / "own-program.md").read_text()


def test_the_program_with_its_monitor_passes_its_test(tmp_path, monkeypatch):
    program, monitor, test = re.findall(r"```python\n(.*?)```", PAGE, re.DOTALL)
    (tmp_path / "__main__.py").write_text(program + monitor)
    (tmp_path / "test.py").write_text(test)
    monkeypatch.chdir(tmp_path)
    runpy.run_path("test.py")["test_cluster"]()


def test_the_documented_outputs_exist():
    table = PAGE.partition("## Outputs")[2].partition("##")[0]
    cells = re.findall(r"^\| (`[^|]*)", table, re.MULTILINE)
    names = set(re.findall(r"\w+", "".join(cells)))
    assert {"endpoints"} < names <= {*dir(EtcdCluster), *EtcdCluster.__annotations__}
