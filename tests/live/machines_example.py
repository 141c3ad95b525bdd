"""The example in which one program creates both the machines and the cluster."""

import dataclasses
import shutil
import sys

import pytest
import yaml

from dev.driver.stack import CHECKOUT, Stack

UP = ("up", "--yes", "--skip-preview")


class Example(Stack):
    @property
    def file(self):
        return self.project.program / f"Pulumi.{self.name}.yaml"

    @property
    def state_file(self):
        return self.project.home / ".pulumi" / "stacks" / "machines" / f"{self.name}.json"

    def configure(self, servers, **more):
        config = {"servers": servers, "safeguard": False, **more}
        document = yaml.safe_load(self.file.read_text())
        document["config"] = {f"machines:{key}": value for key, value in config.items()}
        self.file.write_text(yaml.safe_dump(document))

    def refused(self, *argv):
        outcome = self.pulumi(*argv, check=False)
        assert outcome.status != 0, outcome.text
        assert "Traceback" not in outcome.text, outcome.text
        assert "deleted" not in outcome.changed, outcome.text
        return outcome.text


@pytest.fixture
def example(nodes, project, tmp_path):
    shutil.copytree(CHECKOUT / "examples" / "machines", tmp_path / "program")
    (tmp_path / "printed").symlink_to(project.output_directory)
    environment = {
        "PULUMI_BACKEND_URL": f"file://{tmp_path}",
        "PULUMI_PYTHON_CMD": sys.executable,
        "PYTHONPATH": f"{project.environment['PYTHONPATH']}:{CHECKOUT}",
        "ETCD_LAB": f"{nodes.naming.name}:{nodes.naming.subnet}",
    }
    forked = {tmp_path / "program": project.forked[project.program]}
    stack = Example(dataclasses.replace(project, home=tmp_path, forked=forked), "dev", environment)
    stack.pulumi("stack", "init", stack.name)
    nodes.kill(10)
    return stack
