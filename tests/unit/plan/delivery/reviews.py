"""Plans for a cluster whose clients have `hosts`, with what a review sees on their servers."""

from copy import deepcopy
from dataclasses import replace
from functools import cache

from dev.authority import Authority
from etcd_component.model import Permission
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.plan.delivery import early_edits
from etcd_component.shared.protocol.delivery import CERTIFICATE, TRUST
from etcd_component.state.last_update import parse
from tests.unit.helpers.plan.checking import having_seen
from tests.unit.helpers.plan.demotions import (
    PG,
    planned,
    used,
)
from tests.unit.helpers.state.exported import with_client_certificates
from tests.unit.helpers.state.half_done import exported
from tests.unit.plan.delivery.client_reports import (
    FIRST,
    GOOD,
    HOSTED,
    SECOND,
    running,
    served,
)

BOTH, SIGNED = ({"ca_trusted": (1, 2), "ca_signing": number} for number in (1, 2))
REMOVED = {"ca_trusted": (2,)}
CAS = {number: Authority(name=f"CA {number}") for number in (1, 2)}
LEAVES = {number: ca.issue_member(used().instances[0])[0] for number, ca in CAS.items()}
BUNDLE = CAS[1].pem + CAS[2].pem
READY = replace(GOOD, certificate=LEAVES[2], ca=BUNDLE, differs=(CERTIFICATE, TRUST))
BEHIND = replace(GOOD, certificate=LEAVES[1], ca=CAS[1].pem)
COPIED = replace(PG, name="other", permission=Permission("readwrite", "prefix", "/pg/other/"))


def hosted(*others, **settings):
    return used(clients=(HOSTED, *others), **settings)


def edited(**fields):
    return used(clients=(replace(HOSTED, **fields),))


@cache
def _export(clients, settings):
    return with_client_certificates(deepcopy(exported(used(clients=clients, **dict(settings)))))


def review(after, *scopes, second=None, clients=(HOSTED,), **before):
    previous = parse(_export(clients, tuple(before.items())))
    in_etcd = used(clients=clients, users=before.get("users", ()))
    stack = planned(in_etcd, after, *(scopes or [served()]), previous=previous)
    if not early_edits.needs_inspection(*stack.clusters) and second is None:
        return stack
    reports = {FIRST: running("db1", READY), SECOND: second or running("db2", READY)}
    return having_seen(stack, servers={"etcd": dict.fromkeys(after.settings.deliveries, reports)})


def rotation(before, after, *scopes, second=None, others=(), has_begun=False):
    """Mocks issue no real CAs, so this puts some into the plan."""
    second = second or running("db2", READY)
    stack = review(
        hosted(*others, **after), *scopes, second=second, clients=(HOSTED, *others), **before
    )
    (plan,) = stack.clusters
    plan.pki.trust.pems.update({each: CAS[each].pem for each in plan.pki.trust.pems})
    for each in plan.cluster.instances:
        step = after if has_begun and each.seq == 1 else before
        plan.previous.instance(each.name).pki.update(
            {
                "server.crt": CAS[step.get("ca_signing", 2)].issue_member(each)[0],
                "ca.crt": "".join(CAS[number].pem for number in step["ca_trusted"]),
            }
        )
    return stack


def refusals(stack):
    return run_stages(stack, CheckStage.EDIT).refusals


def refusal(stack):
    return "\n".join(map(str, refusals(stack)))


def proven(stack):
    return early_edits.Evidence(stack, *stack.clusters).proven_scopes()
