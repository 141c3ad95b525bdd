"""Copies of example programs, on the addresses of the tests' lab."""

from dataclasses import replace
from pathlib import Path

from dev.driver.stack import CHECKOUT, COMMITTED_SUBNET, Project, Stack


class ExampleStack(Stack):
    """A stack of a project with any name."""

    @property
    def state_file(self) -> Path:
        (file,) = self.project.home.glob(f"state/.pulumi/stacks/*/{self.name}.json")
        return file


def example(source: str, shared: Project, directory: Path) -> Project:
    """Copy a program, over any other. State and output are searched with those of `shared`."""
    project = replace(shared, home=directory / "examples")
    if not project.home.exists():
        project.program.mkdir(parents=True)
        (directory / "plugin").symlink_to(CHECKOUT / "plugin")
        for name in ("state", "printed"):
            (project.home / name).symlink_to(shared.home / name)
    # As if the package were installed.
    path = f"{shared.environment['PYTHONPATH']}:{shared.program}"
    project.environment = shared.environment | {"PYTHONPATH": path}
    for file in filter(Path.is_file, (CHECKOUT / source).iterdir()):
        text = file.read_text().replace(COMMITTED_SUBNET, f"{shared.lab.naming.subnet}.")
        (project.program / file.name).write_text(text)
    return project
