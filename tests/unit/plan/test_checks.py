"""Every check is on the one list, and a review runs every stage of it."""

import ast
from dataclasses import fields, replace

import pytest

from etcd_component import InvalidInventory
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Edit, Remedy, steps
from etcd_component.advice.text import render_for_arguments
from etcd_component.inventory import Configuration
from etcd_component.plan.checks import (
    BEFORE_CORRECTION,
    CHECKS,
    OF_MACHINES,
    PREFLIGHT,
    CheckStage,
    run_stages,
)
from etcd_component.plan.observations import Observations
from etcd_component.resources.review import phases
from etcd_component.resources.review.phases import UpdateReview
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import cluster
from tests.unit.helpers.source_code import called, sources, walk

MESSAGE, LIST = f"{Message.__module__}.Message", f"{run_stages.__module__}.CHECKS"
PROBLEMS = {f"{MESSAGE}.refusal", f"{MESSAGE}.warning"}
NOT_LISTED = {
    "root_password.unchanged_warning": "compares generated passwords, which only an output has",
    "reachability_problems.refuse_removal": "needs the servers' probes after the joins",
    "reachability_problems.warn_of_new_voters": "needs the servers' probes after the joins",
}
MAY_RAISE = {
    "types.StackPlan": "converts the refusals of the list",
    "reporter.Reporter": "shows the refusals of the list",
    "preflight._review": "shows the refusals of the list",
    "cluster.EtcdCluster": "validates its arguments against those of the program's other clusters",
    "machines._ask": "cannot observe without OpenSSH's client",
    "adoption._inspect_new": "cannot complete the cluster from its running members",
    "adoption._refuse": "cannot complete the cluster from its running members",
    "restore_source.locate": "cannot complete the restore without its backup",
}
OBSERVED_BEFORE = {
    CheckStage.MACHINES: {"machines"},
    CheckStage.ABSENT: {"beside_absent"},
    CheckStage.UNDO_DESTROY: {"outdated_logins"},
    CheckStage.CONNECTIONS: {"silent_ports", "uploads"},
    CheckStage.OBSERVED: {"to_adopt", "not_restored", "other_etcd"},
    CheckStage.STORED_LOGINS: {"logins", "restart_pending"},
    CheckStage.STATE: {"state_shortage"},
    CheckStage.CORRECTED_LOGINS: {"damaged_data", "sound_data"},
    CheckStage.LOGINS: {"refused_logins", "unanswered_logins"},
}
"""A review fills these fields of `Observations` only then. `observe.edit` fills the others."""
LOST = Edit("etcd_lost", True)
REFUSAL = Message.refusal("etcd-1", "it is gone", Remedy("set {lost}", lost=LOST))
WARNING = replace(REFUSAL, is_refusal=False)


def definitions(trees):
    """Return each function, class and constant by its full name, with the names of its module."""
    found = {}
    for path, tree in trees.items():
        module = f"etcd_component/{path[:-3]}".removesuffix("/__init__").replace("/", ".")
        names = {
            each.asname or each.name: f"{node.module}.{each.name}"
            for node in walk(tree)
            if isinstance(node, ast.ImportFrom)
            for each in node.names
        }
        for node in tree.body:
            target = getattr(node, "targets", [getattr(node, "target", None)])[0]
            if name := getattr(node, "name", None) or getattr(target, "id", None):
                names[name] = f"{module}.{name}"
                found[names[name]] = node, names
    return found


def references(node, names):
    """Yield the full names that the code refers to. A local variable hides a name of the module."""
    parts = [each for each in walk(node) if type(each) in {ast.arg, ast.Name, ast.Attribute}]
    local = {each.arg for each in parts if isinstance(each, ast.arg)} | {
        each.id for each in parts if isinstance(each, ast.Name) and isinstance(each.ctx, ast.Store)
    }
    for each in parts:
        match each:
            case ast.Attribute(ast.Name(name), attribute) if name in names and name not in local:
                yield f"{names[name]}.{attribute}"
            case ast.Name(name) if name in names and name not in local:
                yield names[name]


def short(name):
    return ".".join(name.split(".")[-2:])


def reachable(defined, roots):
    """Return the full names of the roots, and of all that they refer to, also indirectly."""
    reached, queue = set(), [*roots]
    while queue:
        if (name := queue.pop()) in defined and name not in reached:
            reached.add(name)
            queue += references(*defined[name])
    return reached


def unlisted(trees):
    """Return the checks that the list does not lead to. In `plan`, any `Message` makes one."""
    defined = definitions(trees)
    reached = reachable(defined, [LIST])
    return {
        short(name)
        for name, (node, names) in defined.items()
        if name not in reached
        for each in walk(node)
        if (part := getattr(each, "func", None) or getattr(each, "returns", None))
        if {*references(part, names)} & (PROBLEMS | {MESSAGE} if ".plan." in name else PROBLEMS)
    }


def test_a_refusal_ends_the_stages_and_a_warning_does_not(monkeypatch):
    monkeypatch.setitem(CHECKS, CheckStage.PRECONDITION, [lambda _: [WARNING]])
    monkeypatch.setitem(CHECKS, CheckStage.EDIT, [lambda _: [REFUSAL]])
    monkeypatch.setitem(CHECKS, CheckStage.PREDICTION, [lambda _: pytest.fail("it ran")])
    plan = run_stages(stack_plan_of(None, cluster(1)), *PREFLIGHT)
    assert (plan.refusals, plan.warnings) == ((REFUSAL,), (WARNING,))


def test_every_check_is_listed():
    assert unlisted(sources()) == {*NOT_LISTED}, "add it to CHECKS in plan/checks.py"


@pytest.mark.parametrize("folder", ["plan", "plan/new/subject", "observe"])
@pytest.mark.parametrize(
    "code",
    [
        "def _any(plan): yield Message.refusal('', '')",
        "def _any(plan): return [Message.warning('', '')]",
        "def _any(plan) -> Iterator[Message]: yield from other(plan)",
        "class _any:\n def __call__(self, plan): yield Message.refusal('', '')",
        "_any = lambda plan: [Message.refusal('', '')]",
    ],
)
def test_a_check_is_missed_until_it_has_an_entry(folder, code):
    def with_entries(entries):
        head = f"from etcd_component.{folder.replace('/', '.')} import own"
        return {
            f"{folder}/own.py": ast.parse(f"from {Message.__module__} import Message\n{code}"),
            "plan/checks.py": ast.parse(f"{head}\nCHECKS = [{entries}]"),
        }

    is_check = folder != "observe" or "Message." in code
    assert unlisted(with_entries("")) == ({"own._any"} if is_check else set())
    assert unlisted(with_entries("own._any")) == set()


def test_a_variable_with_the_name_of_a_check_is_no_entry():
    code = f"""from {Message.__module__} import Message
def protected(plan): yield Message.refusal('', '')
def listed(plan): return [protected for protected in plan]
CHECKS = [listed]"""
    assert unlisted({"plan/checks.py": ast.parse(code)}) == {"checks.protected"}


def test_no_check_drops_the_problems_of_another():
    defined = definitions(sources())
    checks = {
        name
        for name, (node, names) in defined.items()
        if getattr(node, "returns", None) and MESSAGE in references(node.returns, names)
    }
    dropping = {
        short(name)
        for name in checks
        for each in walk(defined[name][0])
        if isinstance(each, ast.Expr) and isinstance(each.value, ast.Call)
        if {*PROBLEMS, *checks} & {*references(each.value.func, defined[name][1])}
    }
    assert not dropping, "add `yield` or `yield from`"


def test_each_function_of_the_plan_has_a_caller():
    """Find an unlisted check that yields a text or a finding instead of a `Message`."""
    defined = definitions(sources())
    own = {name for name in defined if name.startswith("etcd_component.plan.")}
    functions = {name for name in own if isinstance(defined[name][0], ast.FunctionDef)}
    unused = functions - reachable(defined, defined.keys() - own)
    assert not unused, "delete it, or have it yield a Message and add it to CHECKS"


def test_no_check_reads_an_observation_that_is_made_after_its_stage():
    defined = definitions(sources())
    node, names = defined[LIST]
    assert [*map(ast.unparse, node.value.keys)] == [*map(str, CheckStage)], "list each stage once"
    later = set().union(*OBSERVED_BEFORE.values())
    assert later <= {each.name for each in fields(Observations)}
    for stage, entries in zip(CheckStage, node.value.values, strict=True):
        later -= OBSERVED_BEFORE.get(stage, set())
        early = {
            (short(name), each.attr)
            for name in reachable(defined, references(entries, names))
            for each in walk(defined[name][0])
            if isinstance(each, ast.Attribute) and each.attr in later
            if getattr(each.value, "attr", None) == "observed"
        }
        assert not early, f"that field is still empty in {stage}"


def test_no_other_code_refuses_an_update_with_a_configuration_error():
    folders = ("plan/", "observe/", "preview/", "resources/", "cli/", "status/")
    trees = {path: tree for path, tree in sources().items() if path.startswith(folders)}
    found = {
        short(name)
        for name, (node, _) in definitions(trees).items()
        if {"InvalidInventory", "ConfigurationError"} & {*map(called, walk(node))}
    }
    assert found == {*MAY_RAISE}, "yield a Message from a listed check instead"


def performed(monkeypatch, *, is_preview, has_machines):
    """Return the stages and the observations of a review before the registration, in order."""
    done = []

    class Observer:
        def __getattr__(self, name):
            return lambda plan, *_: done.append(name) or plan

    monkeypatch.setattr("pulumi.runtime.is_dry_run", lambda: is_preview)
    for module in ("machines", "observation", "state_disk", "login_correction"):
        monkeypatch.setattr(phases, module, Observer())
    for stage in CheckStage:
        monkeypatch.setitem(CHECKS, stage, [lambda _, stage=stage: done.append(stage) or ()])
    review = phases.UpdateReview(Configuration((cluster(1),), ()))
    review._has_machines = has_machines
    review.perform()
    return done


def test_a_review_runs_every_stage(monkeypatch):
    """The stages that wait for the engine must be the argument of a call that checks."""
    done = performed(monkeypatch, is_preview=True, has_machines=True)
    stages = [each for each in done if isinstance(each, CheckStage)]
    assert stages == [*CheckStage][: len(stages)]
    later = {
        ast.unparse(argument)
        for node in walk(sources()["resources/review/phases.py"])
        if called(node) in {"run_stages", "_check"}
        for argument in node.args
    }
    assert [*CHECKS] == [*CheckStage]
    assert [each for each in CheckStage if each not in stages and str(each) not in later] == []


def test_the_machines_are_asked_just_before_the_stage_that_judges_them(monkeypatch):
    done = performed(monkeypatch, is_preview=False, has_machines=True)
    before = {stage: done[done.index(stage) - 1] for stage in OBSERVED_BEFORE if stage in done}
    assert before == {
        CheckStage.MACHINES: "query_changed",
        CheckStage.ABSENT: "mark_absent_machines",
        CheckStage.UNDO_DESTROY: "try_leaving_logins",
        CheckStage.CONNECTIONS: "try_connections",
        CheckStage.OBSERVED: "find_other_etcd",
        CheckStage.STORED_LOGINS: "try_patroni_logins",
        CheckStage.STATE: "find_shortage",
        CheckStage.CORRECTED_LOGINS: "correct_logins",
    }
    assert done[-3:] == ["correct_logins", CheckStage.CORRECTED_LOGINS, CheckStage.ADVICE]


def test_an_update_predicts_nothing_and_asks_no_machine_that_it_lacks(monkeypatch):
    done = performed(monkeypatch, is_preview=False, has_machines=False)
    skipped = {*OF_MACHINES, CheckStage.PREDICTION}
    assert done == [*(each for each in BEFORE_CORRECTION if each not in skipped), CheckStage.ADVICE]


@pytest.mark.parametrize("is_preview", [True, False])
def test_an_entry_refuses_with_its_remedy_as_the_fix(monkeypatch, is_preview):
    monkeypatch.setattr("pulumi.runtime.is_dry_run", lambda: is_preview)
    monkeypatch.setitem(CHECKS, CheckStage.EDIT, [lambda _: [REFUSAL]])
    with pytest.raises(InvalidInventory) as raised:
        UpdateReview(Configuration((cluster(1),), ())).perform()
    (error,) = raised.value.errors
    assert (error.fix, steps(error.fix)) == ("set etcd_lost: true", (LOST,))
    assert str(error) == str(REFUSAL) == "etcd-1: it is gone; set etcd_lost: true"
    assert render_for_arguments(str(REFUSAL)).endswith("set `lost=True`")
