"""A package for YAML programs, whose resource has an output that is unknown until it is created.

Pulumi YAML needs the schema of a package, which the stand-in plugins do not have.
"""

import sys
from typing import TypedDict

import pulumi
from pulumi.provider.experimental import component_provider_host
from pulumi_command import local


class EchoArgs(TypedDict):
    text: str


class Echo(pulumi.ComponentResource):
    stdout: pulumi.Output[str]

    def __init__(self, name: str, args: EchoArgs, opts: pulumi.ResourceOptions | None = None):
        super().__init__("echo:index:Echo", name, None, opts)
        child = pulumi.ResourceOptions(parent=self)
        self.stdout = local.Command(f"{name}-echo", child, create=f"echo {args['text']}").stdout


def install(directory):
    program = directory / "pulumi-resource-echo"
    program.write_text(f'#!/bin/sh\nexec "{sys.executable}" -I "{__file__}" "$@"\n')
    program.chmod(0o755)
    return {"name": "echo", "path": str(directory)}


if __name__ == "__main__":
    component_provider_host([Echo], "echo")
