"""Messages are put into words last, and only our own terms are translated."""

import copy

import pytest

from etcd_component.advice.remedy import UP, Action, Edit, EditKind, Manual, steps
from etcd_component.advice.terms import Terms
from etcd_component.advice.text import Text, change_in_both, either, join, parameter, render


@pytest.mark.parametrize(
    ("text", "in_inventory", "in_arguments"),
    [
        (Text("restore {etcd_data}"), "restore etcd_data", "restore `data`"),
        (Text("set {etcd_lost:true}"), "set etcd_lost: true", "set `lost=True`"),
        (Text("set {etcd_seq:{seq}}", seq=2), "set etcd_seq: 2", "set `seq=2`"),
        (Text("set {etcd_install:upload}"), "set etcd_install: upload", 'set `install="upload"`'),
        (Text("set `{etcd_seq:{n}}`", n=2), "set `etcd_seq: 2`", "set `seq=2`"),
        (Text("set `{edit}`", edit=Edit("etcd_seq", 2)), "set `etcd_seq: 2`", "set `seq=2`"),
        (Text("run `{name}`", name="ls"), "run `ls`", "run `ls`"),
        (
            Text("raise {etcd_restore.number}"),
            "raise etcd_restore.number",
            "raise `restore.number`",
        ),
        (Text("{etcd:sshUser}, {sshPort}"), "etcd:sshUser, sshPort", "`ssh.user`, `ssh.port`"),
        (Text("in `{etcd_monitor}`"), "in `etcd_monitor`", "in the Monitor"),
        (
            parameter("etcd_clients.etcd_Become"),
            "etcd_clients.etcd_Become",
            "`clients.etcd_Become`",
        ),
        (either("delete the line", Text("omit {etcd_data}")), "delete the line", "omit `data`"),
        ("a " + Text("{line}") + " {b}", "a line {b}", "a node {b}"),
        (str(ValueError(Text("{line}"))), "line", "node"),
        (Text("{error}", error=ValueError(Text("{line}"))), "line", "node"),
        (Text("correct {ansible_host}"), "correct ansible_host", "correct `ssh_host`"),
        (Text("{etcd:drift}; drift"), "etcd:drift; drift", "`drift`; drift"),
        (Text('{etcd_version:"{v}"}', v="3.6.1"), 'etcd_version: "3.6.1"', '`version="3.6.1"`'),
        (change_in_both(str.upper, Text("its {line}")), "ITS LINE", "ITS NODE"),
        (Text("delete its {line}"), "delete its line", "delete its node"),
        (
            Text("set {edit}", edit=Edit("etcd_restore", {"from": "latest", "number": 2})),
            "set etcd_restore: { from: latest, number: 2 }",
            'set `restore={"from": "latest", "number": 2}`',
        ),
    ],
)
def test_a_text_reads_in_both_vocabularies(text, in_inventory, in_arguments):
    assert text == render(text, Terms.INVENTORY) == in_inventory
    assert render(text, Terms.ARGUMENTS) == in_arguments
    assert {type(render(text, terms)) for terms in Terms} == {str}


@pytest.mark.parametrize("name", ["etcd_backup", "the inventory", "{etcd_lost}"])
def test_the_names_of_the_user_stay_as_they_are(name):
    text = Text("{name} is not in {etcd_roles}", name=name)
    assert render(copy.deepcopy(text), Terms.ARGUMENTS) == f"{name} is not in `roles`"


def test_a_remedy_keeps_its_steps_in_their_order_through_nested_texts():
    start, edit = Manual(Action.START_MACHINE, "start etcd-2"), Edit("etcd_quota", EditKind.RAISE)
    text = join(", ", [Text("{start}", start=start), Text("raise {edit}; {up}", edit=edit, up=UP)])
    assert render(text, Terms.ARGUMENTS) == "start etcd-2, raise `quota`; `pulumi up`"
    assert steps(text) == (start, edit, UP)


def test_a_field_that_is_neither_a_value_nor_a_term_fails_at_once():
    with pytest.raises(KeyError):
        Text("{nmae}", name="etcd-1")
