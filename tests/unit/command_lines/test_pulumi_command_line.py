"""Pulumi's command line is read as Pulumi reads it."""

import pytest

from etcd_component.command_lines.pulumi_command_line import PulumiCommandLine


def parse(line, **variables):
    environment = {f"PULUMI_OPTION_{name}": value for name, value in variables.items()}
    return PulumiCommandLine.parse(["pulumi", *line.split()], environment)


@pytest.mark.parametrize(
    "line",
    [
        "",
        "up --refresh --run-program",
        "-s dn up",
        "-m destroy up",
        "up -m -tidy",
        "up -ym -t",
        "up -mtidy",
        "up -stest",
        "up -r=true",
        "up --message --target=urn",
        "up -- -t urn",
        "up --target-dependents",
    ],
)
def test_a_whole_update(line):
    assert parse(line).is_whole_update
    assert not parse(line, TARGET="urn").is_whole_update


@pytest.mark.parametrize(
    "line",
    [
        "refresh",
        "-C up destroy",
        "up -t urn",
        "up -fyt urn",
        "up -yturn",
        "up -t=urn",
        "up -rt urn",
        "up --refresh -t urn",
        "up -m -- -t urn",
        "up --target=urn",
        "preview --exclude urn",
        "preview -x urn",
    ],
)
def test_other_runs(line):
    assert not parse(line).is_whole_update


def test_a_variable_adds_to_a_list_and_yields_to_a_flag():
    line = parse("up --replace c,d -m --replace=e --plan new", REPLACE='"a,1",b', PLAN="old")
    assert (line.replaced, line.value("plan")) == (("a,1", "b", "c,d"), "new")


@pytest.mark.parametrize("flag", ["--plan=f", "--save-plan=f", "--strict", "--expect-no-changes=1"])
def test_flags_that_limit_the_changes(flag):
    assert parse(f"up {flag}").limits_changes
    assert not parse(f"up -m {flag}").limits_changes


def test_which_updates_follow_their_preview_without_a_question():
    assert all(parse(line).is_confirmed_update for line in ("up --yes", "update -ry"))
    assert not any(parse(e).is_confirmed_update for e in ("up", "up -y --expect-no-changes"))
    assert not parse("preview", YES="true").is_confirmed_update


def test_a_flag_can_be_switched_off():
    assert parse("up", EXPECT_NO_CHANGES="TRUE").limits_changes
    assert not parse("up --expect-no-changes=false", EXPECT_NO_CHANGES="1").limits_changes
