"""An advised command stays a value until it is rendered with the stack that the user has typed."""

import pickle

import pytest

from etcd_component.advice import node_output
from etcd_component.advice.remedy import UP, Action, Command, Remedy, by_hand, mention, steps
from etcd_component.advice.terms import Terms
from etcd_component.advice.text import Text, aside, capitalise, change_in_both, either, join, render
from etcd_component.cli import arguments
from etcd_component.cli.command_table import COMMANDS
from etcd_component.command_lines.typed_arguments import TypedArguments

TYPED = TypedArguments("acme/test", asks_sudo=True)


@pytest.mark.parametrize(
    ("written", "printed"),
    [
        ("pulumi up", "up acme/test -K"),
        ("pulumi preview", "preview acme/test -K"),
        ("pulumi destroy", "destroy acme/test -K"),
        ("pulumi up --stack other", "up other -K"),
        ("pulumi up --skip-preview", "up acme/test --skip-preview -K"),
        ("pulumi up --continue-on-error", "up acme/test -K -- --continue-on-error"),
        ("etcd-cluster defrag --cluster a", "defrag acme/test --cluster a -K"),
        ("etcd-cluster relogin other", "relogin other -K"),
        ("etcd-cluster migrate", "migrate acme/test"),
        ("etcd-cluster monitoring ./files", "monitoring acme/test ./files"),
        ("etcd-cluster client other pg ./pg", "client other pg ./pg"),
        ("etcd-cluster help restore", "help restore"),
    ],
)
def test_advice_has_the_stack_and_the_password_of_this_run(written, printed):
    assert TYPED.spell(written) == TYPED.spell(TYPED.spell(written)) == f"etcd-cluster {printed}"
    assert arguments.parse(printed.split())


@pytest.mark.parametrize("name", COMMANDS)
def test_each_command_gets_the_arguments_that_it_takes(name):
    taken = COMMANDS[name][1].split()
    operands = [each for each in taken if each in {"name", "directory"}]
    line = TypedArguments("stack", asks_sudo=True).spell(
        " ".join(["etcd-cluster", name, *operands])
    )
    assert line.split()[2:] == [each for each in taken if each in {"stack", *operands, "-K"}]


@pytest.mark.parametrize(
    "line",
    [
        "pulumi state unprotect --all{}",
        "pulumi state untaint 'urn:a  b'{}",
        "pulumi destroy --run-program{}",
        "pulumi config set --secret KEY{} < FILE",
        "pulumi cancel --stack other",
        "pulumi login",
        "pulumi stack select other",
        "etcdctl alarm list",
    ],
)
def test_what_only_pulumi_can_do_addresses_the_same_stack(line):
    assert TYPED.spell(line.format("")) == line.format(" --stack acme/test")
    assert TypedArguments().spell(line.format("")) == line.format("")


@pytest.mark.parametrize("text", [Text("{pulumi:up}"), Remedy("{up}", up=UP), mention("pulumi up")])
@pytest.mark.parametrize(
    "passed",
    [
        aside,
        lambda text: pickle.loads(pickle.dumps(capitalise(text))),
        lambda text: change_in_both(str.strip, " " + text),
        lambda text: either(text, ""),
        lambda text: by_hand(Action.OTHER, text),
        lambda text: str(ValueError(join("", [text]))),
        lambda text: render(text, Terms.INVENTORY),
        lambda text: render(text, Terms.ARGUMENTS),
    ],
)
def test_a_command_survives_until_the_last_rendering(text, passed):
    assert passed(text) == "`pulumi up`"
    assert TYPED.render(passed(text)) == "`etcd-cluster up acme/test -K`"


def test_terms_and_commands_are_rendered_in_either_order():
    text = Text("set `{etcd_lost}`, run {etcd-cluster:migrate}")
    expected = "set `lost`, run `etcd-cluster migrate acme/test`"
    assert TYPED.render(render(text, Terms.ARGUMENTS)) == expected
    assert render(TYPED.render(text), Terms.ARGUMENTS) == expected
    assert TYPED.render(text).startswith("set `etcd_lost`, ")


def test_a_mentioned_command_is_no_step():
    assert steps(Text("{pulumi:up}") + mention("pulumi up")) == ()


def test_quoted_words_and_commands_on_nodes_stay():
    text = Text("{words} {there}", words="`pulumi destroy`", there=Command("pulumi up", "etcd-1"))
    assert TYPED.render(text) == "`pulumi destroy` `pulumi up`"


def test_the_commands_in_the_output_of_a_node_get_the_stack():
    elsewhere = "In the stack that created it, run `pulumi up`"
    output = f"{{a}}: run `etcd-node status`, then `pulumi up`\n{elsewhere}"
    assert node_output.mark_commands(output) == output
    assert TYPED.render(node_output.mark_commands(output)).split("\n") == [
        "{a}: run `etcd-node status`, then `etcd-cluster up acme/test -K`",
        elsewhere,
    ]
