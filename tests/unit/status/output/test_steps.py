"""The steps of findings, which a program follows without reading their messages."""

from __future__ import annotations

import dataclasses
import json
from typing import Any

from etcd_component.advice.terms import Terms
from etcd_component.advice.text import render
from etcd_component.etcd_api.members import Alarm
from etcd_component.status.analysis import analyze
from etcd_component.status.output import formats
from etcd_component.status.results import Observation
from tests.unit.status.observations import (
    listed_member,
    members,
    plain_certificates,
    with_facts,
    with_members,
    with_status,
)

__all__ = ["plain_certificates"]

UP = {"kind": "command", "line": "pulumi up", "instance": "", "server": ""}


def steps(observation: Observation) -> dict[str, list[dict[str, Any]]]:
    (cluster,) = formats.as_json("test", [analyze(observation)])["clusters"]
    return {finding["key"]: finding["steps"] for finding in cluster["findings"]}


def edit(parameter: str, value: int | None, instance: str) -> dict[str, Any]:
    return dict(kind="edit", parameter=parameter, change="set", value=value, instance=instance)  # noqa: C408


def test_a_counter_is_advised_with_its_next_value(well) -> None:
    disabled = with_facts(well, 2, is_enabled=False)
    assert steps(disabled) == {"unit-disabled": [edit("etcd_repair", 1, "etcd-2"), UP]}
    lost = with_facts(well, 3, stage="lost", rejoin=4)
    assert steps(lost) == {"data-lost": [edit("etcd_rejoin", 5, "etcd-3"), UP]}


def test_a_command_names_the_node_on_which_it_runs(well) -> None:
    unmounted = with_facts(well, 2, stage="lost", missing_mount="/my data")
    assert steps(unmounted) == {
        "not-mounted": [UP | {"line": "mount '/my data'", "instance": "etcd-2"}]
    }
    full = with_members(
        well, *map(listed_member, well.cluster.members), alarms=(Alarm(2, "NOSPACE"),)
    )
    assert steps(full)["alarm"] == [UP | {"line": "etcd-cluster defrag"}]


def test_a_machine_that_does_not_answer_is_to_be_started(well) -> None:
    away = with_status(well, 3, error="no answer", reached=False)
    away = dataclasses.replace(away, facts={**away.facts, "etcd-3": "timed out"})
    (step,) = steps(away)["no-answer"]
    assert (step["kind"], step["action"], step["instance"]) == ("manual", "start-machine", "etcd-3")


def test_only_our_own_terms_are_translated_for_a_program_with_arguments(well) -> None:
    broken = with_facts(well, 2, unit="failed", crash="etcd_data {x}", crash_kind="data")
    (finding,) = analyze(broken).findings
    assert "etcd_data {x}; raise `rejoin` to remove it" in render(finding.line, Terms.ARGUMENTS)


def test_an_edit_whose_value_the_reader_chooses_has_the_value_null() -> None:
    lost = members(5)
    for seq in (1, 2, 3):
        lost = with_facts(with_status(lost, seq, error="refused"), seq, stage="lost", unit="failed")
    (cluster,) = json.loads(json.dumps(formats.as_json("test", [analyze(lost)])))["clusters"]
    assert edit("etcd_restore", None, "") in cluster["fix"]
