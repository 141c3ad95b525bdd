"""Helpers that check an edit of a cluster that a Patroni uses."""

from dataclasses import replace
from functools import cache

from etcd_component.model import Client, Permission, Role, User
from etcd_component.observe.clients import patroni
from etcd_component.plan.observations import PatroniView
from etcd_component.plan.patroni import demotions, logins, rule
from etcd_component.render.desired_state import cluster_document
from etcd_component.shared.patroni.scope import Scope, ScopesReading, Server
from etcd_component.status.collect import access
from tests.unit.helpers.plan.checking import having_seen
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.program.saved_plans import with_real_requests
from tests.unit.helpers.state.states import state

CERTAIN, POSSIBLE, HARMLESS = "certain", "possible", "harmless"
PG = Client("pg", "patroni", Permission("readwrite", "prefix", "/pg/main/"))
SECOND = replace(PG, name="pg2")


def scope(name="main", *, paused=False, version="4.1.5", **fields):
    servers = tuple(Server(each, is_paused=paused, version=version) for each in ("db1", "db2"))
    usual = Scope(f"/pg/{name}/", servers=servers, leader="db1", is_paused=paused, name=name)
    return replace(usual, **fields)


def used(size=3, **settings):
    return cluster(size, **{"clients": (PG,), **settings})


def of_members(*numbers, **settings):
    model = used(max(numbers), **settings)
    return replace(model, instances=tuple(model.instances[seq - 1] for seq in numbers))


@cache
def grown(founders):
    """Return the state of a cluster that has grown to three members."""
    return state(recorded(used(3), before=state(recorded(used(founders)))))


def user(*permissions, roles=("app",)):
    role = Role("app", tuple(Permission(*each) for each in permissions))
    return used(clients=(), roles=(role,), users=(User("app", roles),))


def client(**fields):
    return used(clients=(replace(PG, **fields),))


def planned(before, after, *scopes, in_etcd=None, previous=None, **reading):
    """Plan an edit, and observe only what a review would. etcd has the users of `in_etcd`."""
    stack = stack_plan_of(previous or with_real_requests(state(recorded(before))), after)
    (plan,) = stack.clusters
    if not (plan.adopting or patroni._needs_keys(stack, plan)):
        return stack
    view = PatroniView(ScopesReading(scopes or (scope(),), **reading))
    if logins.may_change(plan):
        actual = access.parse_declared(cluster_document(in_etcd or before))
        view = replace(view, users=actual.users, roles=actual.roles)
    return having_seen(stack, patroni={"etcd": view})


def problems(stack):
    """Return the refusals, or else the warnings."""
    return refusals(stack) or [*demotions.warn_of_possible(stack), *rule.warnings(stack)]


def refusals(stack):
    return [*demotions.refuse_certain(stack)] or [*rule.refusals(stack)]


def said(stack):
    return "\n".join(map(str, problems(stack)))


def verdict(stack):
    if refusals(stack):
        return CERTAIN
    return POSSIBLE if said(stack) else HARMLESS
