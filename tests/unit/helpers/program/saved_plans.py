"""Checks that an update registers what its preview has saved as a plan."""

import json
from dataclasses import replace

import pulumi
from pulumi.runtime.rpc import UNKNOWN

from etcd_component.render import csr, sample_ca
from tests.unit.helpers.program.recording import NOW, record


def filled(planned, actual):
    """`planned` with the actual values in place of unknown ones."""
    if planned == UNKNOWN:
        return actual
    if isinstance(planned, dict) and isinstance(actual, dict):
        return {key: filled(value, actual.get(key)) for key, value in planned.items()}
    if isinstance(planned, list) and isinstance(actual, list):
        return [filled(*pair) for pair in zip(planned, actual, strict=True)]
    return planned


def assert_conforms(plan, update):
    assert plan.keys() == update.keys()
    for key, actual in update.items():
        if key[0].startswith("command:"):
            # The plugin would put an empty secret into the plan.
            assert f'"value": "{UNKNOWN}"' not in json.dumps(plan[key].inputs), key
        inputs = filled(plan[key].inputs, actual.inputs)
        outputs = filled(plan[key].outputs, actual.outputs)
        assert (inputs, outputs) == (actual.inputs, actual.outputs), key
        assert replace(plan[key], inputs=inputs, outputs=outputs) == actual


def assert_keeps_its_plan(model, **options):
    plan = record(model, preview=True, waits=False, **options).resources
    update = record(model, waits=False, now=NOW + 1000, **options).resources
    assert record(model, waits=False, now=NOW + 2000, **options).resources == update
    assert_conforms(plan, update)


def assert_plan_allows(program, before, **options):
    """`program` takes a function that makes a value the output of a resource that is yet to run."""

    def run(preview):
        def late(value):
            return pulumi.Output.from_input(pulumi.UNKNOWN if preview else value)

        return record(
            program=lambda: program(late), before=before, preview=preview, waits=False, **options
        )

    plan = run(preview=True).resources
    assert_conforms(plan, run(preview=False).resources)
    return plan


def with_real_requests(state):
    """The recording has JSON in place of signing requests."""
    key, outputs = sample_ca.generate()[1], dict(state.outputs)
    for name, each in state.outputs.items():
        if each.get("certRequestPem", "").startswith("{"):
            names = json.loads(each["certRequestPem"])
            del names["key"]
            outputs[name] = {**each, "certRequestPem": csr.request(key, **names)}
    return replace(state, outputs=outputs)
