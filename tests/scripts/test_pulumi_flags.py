"""What the program knows about the call of `pulumi`, against the real engine."""

import os
import re
import subprocess
import sys

import pytest

from dev.driver import vault
from etcd_component.command_lines.pulumi_command_line import PulumiCommandLine

INLINE = f"""
from pulumi import automation
from etcd_component.resources.engine import run

def program():
    print(run.current().invoked.line.limits_changes)

options = automation.LocalWorkspaceOptions(secrets_provider="{vault.PROVIDER}")
stack = automation.create_stack("test", "inline", program, opts=options)
stack.up()
stack.up(expect_no_changes=True)
"""


@pytest.mark.parametrize("command", ["up", "preview", "refresh", "destroy"])
def test_each_flag_takes_the_next_word_if_it_does_so_for_pulumi(command):
    text = subprocess.check_output(["pulumi", command, "--help"], text=True)
    flags = re.findall(r"(?m)^ {2}(?:(-\w),| {3}) (--[\w-]+)( \S+)?  ", text)
    assert len(flags) > 20
    for short, long, kind in flags:
        # The help shows a quoted word of a description, such as `false`, in place of the type.
        takes = kind not in {"", " false"} and "[=" not in kind
        for flag in filter(None, (short, long)):
            line = PulumiCommandLine.parse(["pulumi", command, flag, "--strict"], {})
            assert flag == "--strict" or line.is_on("strict") is not takes, flag


def test_an_inline_program_finds_its_pulumi(tmp_path):
    variables = {"PULUMI_BACKEND_URL": f"file://{tmp_path}", **vault.environment()}
    command = [sys.executable, "-c", INLINE]
    printed = subprocess.check_output(command, env=os.environ | variables, text=True)
    assert printed.split() == ["False", "True"]
