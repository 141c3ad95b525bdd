"""Runs `__main__.py` under mocks after an exported state, and exports what it has registered.

Every step succeeds. The mocks only give an unchanged resource the outputs that the state has.
"""

import functools
import json
import time
from dataclasses import dataclass
from unittest import mock

import pulumi

from etcd_component import inventory as loading
from etcd_component.model import resource_names, resource_types
from etcd_component.model.errors import InvalidInventory
from etcd_component.plan.types import StackPlan
from etcd_component.remote_agent import mock_run
from etcd_component.resources.components.program import ReviewedStack
from etcd_component.resources.messages import display
from etcd_component.resources.review.reporter import Reporter
from etcd_component.resources.testing import mock_outputs
from etcd_component.state.last_update import parse
from etcd_component.state.values import as_secret, replace_secrets, reveal
from etcd_component.testing import EtcdMocks
from tests.unit.helpers.program.main_file import run_main_file
from tests.unit.helpers.program.recording import SECRET, Recording, record
from tests.unit.helpers.state import destroying, half_done
from tests.unit.helpers.state.exported import export
from tests.unit.helpers.state.transports import real_export
from tests.unit.plan.histories.inventories import as_setting

_CLUSTER = resource_types.CLUSTER, "etcd"


def resources(state):
    """Return the resources of an export by type and name."""
    found = state["deployment"]["resources"]
    return {(each["type"], resource_names.of_urn(each["urn"])): each for each in found}


def _state(found):
    return {"deployment": {"resources": [*found]}}


def _configured(transport, inventory):
    settings = {"etcd:inventory": as_setting(inventory), "etcd:sshTransport": transport}
    return mock.patch("pulumi.runtime.get_config", settings.get)


@functools.lru_cache
def _loaded(transport, setting):
    values = {"inventory": json.loads(setting), "sshTransport": transport}
    return loading.load(values.get, {}, offline=True)


def model(transport, inventory):
    return _loaded(transport, as_setting(inventory)).clusters[0]


def mistakes(transport, inventory):
    """Return the errors that an inventory has whatever the state is."""
    try:
        model(transport, inventory)
    except InvalidInventory as invalid:
        return invalid.errors
    return ()


@dataclass(frozen=True)
class Preview:
    plan: StackPlan
    summary: str


def preview(transport, inventory, state):
    """Run the review with which `pulumi up` begins. The plan has its refusals."""
    plans, summaries, report = [], [], Reporter.show_problems

    def problems(reporter, plan, stage):
        plans.append(plan)
        report(reporter, plan, stage)

    def review():
        try:
            ReviewedStack()
        except pulumi.RunError:
            if not (plans and plans[-1].refusals):
                raise

    with (
        _configured(transport, inventory),
        mock.patch.object(Reporter, "show_problems", problems),
        mock.patch.object(display, "show", lambda e: e.is_summary and summaries.append(str(e))),
    ):
        record(program=review, preview=True, before=parse(state), now=time.time())
    return Preview(plans[-1], " ".join(summaries))


class _Provider(EtcdMocks):
    def __init__(self, recording, old):
        super().__init__()
        self._recording, self._old, self.answers = recording, old, {}

    def new_resource(self, args):
        key = args.typ, args.name
        if args.typ.startswith(resource_types.PACKAGE):
            return "", {}
        self.answers[key] = answer = self._answer(
            self._recording.resources[key], self._old.get(key)
        )
        return answer["id"], replace_secrets(
            answer["outputs"], lambda each: {SECRET: each[SECRET], "value": reveal(each)}
        )

    def _answer(self, registered, old):
        (new,) = resources(export(Recording({(): registered}), revealed=True)).values()
        inputs, ignored = new["inputs"], registered.ignore_changes
        if old:
            inputs = {name: each for name, each in inputs.items() if name not in ignored}
            inputs |= {name: each for name, each in old["inputs"].items() if name in ignored}
            if "*" in ignored or reveal(inputs) == reveal(old["inputs"]):
                return {name: old[name] for name in ("id", "inputs", "outputs")}
        outputs = _outputs(registered.type, inputs, old["outputs"] if old else {})
        id_ = outputs.pop("id", registered.name)
        return {"id": id_, "inputs": inputs, "outputs": inputs | outputs}


def _outputs(kind, inputs, former):
    if kind == resource_types.STASH:
        return {"output": inputs["input"]}
    plain = reveal(inputs)
    if former and half_done.is_step({"type": kind, "inputs": inputs}):
        runs = "update" in plain or "create" in plain
        return {"stdout": mock_run.output(plain) if runs else former["stdout"], "stderr": ""}
    if kind != resource_types.LOCAL_COMMAND or "interpreter" in plain:
        return mock_outputs.for_resource(kind, plain, is_preview=False)
    if "environment" in plain:  # The clock must not print one time twice.
        return {"stdout": str(max(int(time.time()), int(former.get("stdout", 0)) + 1))}
    serials = former.get("stdout", ""), plain.get("create", "").removeprefix("echo ")
    return {"stdout": " ".join(serials).strip()}


class Update:
    """A whole update. `old` and `new` are the resources before and after it."""

    def __init__(self, transport, inventory, state):
        self._recording = recording = Recording()
        self.old = resources(state)
        provider = _Provider(recording, self.old)
        with _configured(transport, inventory):
            record(
                program=run_main_file,
                before=parse(state),
                recording=recording,
                provider=provider,
                waits=False,
                now=time.time(),
            )
        self.new = resources(real_export(recording))
        for key, answer in provider.answers.items():
            self.new[key].update(answer)
        self._renamed = {
            (each.type, former): key
            for key, each in recording.resources.items()
            for former in each.aliases
        }
        self.hold = self._end_rotations()
        """What the update keeps valid until its delivery, as pairs such as `("users", "pg")`."""
        self.state = _state(self.new.values())
        self.deleted = {
            key: each
            for key, each in self.old.items()
            if key not in self.new and key not in self._renamed
        }
        self.changed = {
            key: each
            for key, each in self.new.items()
            if each["inputs"] != self.old.get(key, {}).get("inputs")
        }

    @property
    def saved(self):
        """The names of the resources for which Pulumi saves the state."""
        return [
            key[1]
            for key in self.old | self.new
            if any(
                self.old.get(key, {}).get(part) != self.new.get(key, {}).get(part)
                for part in ("inputs", "dependencies", "protect")
            )
        ]

    def _end_rotations(self):
        """Under mocks the program visits no server. Its delivery succeeds, as the steps do."""
        outputs = self.new[_CLUSTER]["outputs"]
        if unfinished := outputs.get("handovers", {}).get("unfinished", ()):
            outputs["handovers"]["unfinished"], outputs["held_passwords"] = [], as_secret({})
        parts = (part for each in unfinished for part in each["hold"].items())
        return {(kind, name) for kind, names in parts for name in names}

    def has_delivered(self, state):
        """Return whether `state` has the cluster's new outputs, which wait for a hold's release."""
        return resources(state)[_CLUSTER] is self.new[_CLUSTER]

    def interrupted(self, percent):
        """Return the name and the state of a point so far through the update."""
        before = _state(self.old.values())
        points = [("before any step", half_done.begun(before, self.state))]
        if any(map(half_done.is_step, (self.changed | self.deleted).values())):
            points += half_done.interrupted_exports(before, self.state)
        point, state = points[percent * len(points) // 100]
        saved = resources(state)
        pending = {key[1] for key, each in self.new.items() if saved.get(key) is not each}
        # The cluster's outputs wait for its users, and for the end of their rotations.
        if "etcd-declared" in pending or (pending and self.hold):
            former = self.old.get(_CLUSTER, {}).get("outputs", {})
            saved[_CLUSTER] = saved[_CLUSTER] | {"outputs": former}
        return point, _state(saved[key] for key in saved if self._renamed.get(key) not in saved)

    def half_destroyed(self, percent):
        """The same for a destroy after this update, which ends before it erases a node."""
        left, points = dict(self.new), []
        for key in (key for layer in destroying.layers(self._recording) for key in layer):
            if key[1].endswith("-node"):
                break
            if half_done.is_step(left.pop(key)):
                points.append((f"without {key[1]}", _state(left.values())))
        return points[percent * len(points) // 100]
