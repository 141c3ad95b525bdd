"""The rules for when a cluster can allow logins by certificate.

With `etcd_cert_logins`, etcd takes the common name of every trusted certificate for a user name. An
*ordinary* CA is one that was not made for such logins. It has put a common name into all its
certificates, former generations included, and each of them would log in without a password. So no
member may ever allow these logins and trust an ordinary CA at the same time, wherever an update is
interrupted.
"""

from collections.abc import Iterable, Iterator
from typing import Final

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import UP, Action, Edit, EditKind, Remedy, by_hand
from etcd_component.advice.text import Text, join
from etcd_component.etcd_api.auth import CERT_SUFFIX, declared_name
from etcd_component.model import EXTERNAL, Authority, Cluster
from etcd_component.model.settings import PREPARE
from etcd_component.plan.access.client_commands import recipients
from etcd_component.plan.access.types import CertLoginsPlan
from etcd_component.plan.pki import ca_renewal
from etcd_component.plan.pki.types import TrustPlan
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.shared.pki.certificates import LOGIN_UNIT, are_for_logins
from etcd_component.state.records.cluster import ClusterRecord

_ROTATION: Final = "`etcd-cluster help certificate-logins/on-an-existing-cluster`"
_OWN_CA: Final = "`etcd-cluster help certificate-logins/with-your-own-ca`"
_RISK: Final = "every certificate with a name would log in without a password"


def build_plan(previous: ClusterRecord, cluster: Cluster, trust: TrustPlan) -> CertLoginsPlan:
    """Compare `etcd_cert_logins` with the members' setting, and clients with recorded users."""
    is_wanted = cluster.settings.allows_cert_logins
    is_applied = any(each.allows_cert_logins for each in previous.installed)
    users = {*previous.declared.get("users", ())}
    clients = (each for each in cluster.settings.clients if each.login == "certificate")
    gone = sorted(users - {user.name for user in cluster.all_users})
    return CertLoginsPlan(
        turns_on=is_wanted and not is_applied,
        turns_off=is_applied and not is_wanted,
        unfit_cas=trust.ordinary if is_applied else (),
        beginning=tuple(each.name for each in clients if each.user.name not in users),
        ending=tuple(declared_name(name) for name in gone if name.endswith(CERT_SUFFIX)),
    )


def refuse_ordinary_ca(plan: ClusterPlan) -> Iterator[Message]:
    """Refuse an update in which a member could take an ordinary certificate for a login."""
    settings, ordinary = plan.cluster.settings, plan.pki.trust.ordinary
    runs = bool(plan.previous.members or settings.adopt)
    if plan.access.cert_logins.turns_on and runs:
        if ordinary or not all(map(are_for_logins, _installed_cas(plan))):
            yield _rotate_first_problem(plan)
    elif ordinary and settings.allows_cert_logins:
        yield _unfit_ca_problem(plan, ordinary[0])


def refuse_shared_ca(stack: StackPlan) -> Iterator[Message]:
    """Refuse a CA with which another cluster of the configuration issues logins."""
    for plan in stack.clusters:
        yield from _refuse_ca_shared_with(plan, stack.configuration.clusters)


def refuse_ca_of_other_calls(stack: StackPlan) -> Iterator[Message]:
    """Refuse a CA that also issues logins for a separately loaded cluster of the program."""
    for plan in stack.clusters:
        yield from _refuse_ca_shared_with(plan, stack.run.declared)


def _refuse_ca_shared_with(plan: ClusterPlan, clusters: Iterable[Cluster]) -> Iterator[Message]:
    settings = plan.cluster.settings
    if not (settings.allows_cert_logins and EXTERNAL in settings.authorities):
        return
    for other in clusters:
        theirs = other.settings
        issues = (
            other.name != plan.cluster.name
            and theirs.allows_cert_logins
            and theirs.issuer == EXTERNAL
        )
        if issues and ca_renewal.is_renewal(theirs.ca_cert or "", settings.ca_cert or ""):
            yield Message.refusal(
                plan.place,
                Coded(
                    "login-ca-shared",
                    "cluster {other} has the same CA, so its clients could log in here",
                    other=other.name,
                ),
                by_hand(Action.OTHER, Text("give each cluster its own {etcd_ca_cert}, or none")),
            )


def warn_if_only_prepared(plan: ClusterPlan) -> Iterator[Message]:
    """Name the next step while the setting is `prepare`, which by itself changes nothing."""
    if plan.cluster.settings.cert_logins == PREPARE:
        step = by_hand(Action.OTHER, _next_step(plan))
        remedy = Remedy("after this update, {step} (see {page})", step=step, page=_ROTATION)
        text = Coded("cert-logins-only-prepared", "no client can log in by certificate yet")
        yield Message.warning(plan.place, text, remedy)


def _next_step(plan: ClusterPlan) -> str:
    settings, ordinary = plan.cluster.settings, plan.pki.trust.ordinary
    new = [each for each in settings.authorities if each not in ordinary]
    if not ordinary:
        return Coded("next-enable-cert-logins", "you can set {etcd_cert_logins:true}")
    if not new:
        return Coded("next-add-ca", "add a new CA to {etcd_ca_trusted}")
    files = f"give {whom} their files, and " if (whom := recipients(plan)) else ""
    if settings.signer in ordinary:
        return Coded(
            "next-change-signer", "{files}set {etcd_ca_signing:{ca}}", files=files, ca=new[0]
        )
    return Coded(
        "next-remove-ca", "{files}remove {ca} from {etcd_ca_trusted}", files=files, ca=ordinary[0]
    )


def _installed_cas(plan: ClusterPlan) -> set[str]:
    """Return the PEM of the CAs that a member may have on its disk before the update."""
    previous = plan.previous
    on_nodes = {previous.instance(each.name).pki.get("ca.crt", "") for each in plan.present}
    return {*on_nodes, previous.pki.bundle, *previous.pki.signers} - {""}


def _rotate_first_problem(plan: ClusterPlan) -> Message:
    problem = Coded(
        "cert-logins-before-ca-rotation",
        "{etcd_cert_logins} cannot be true while members trust a CA that was made without it:"
        " {risk}, and any Patroni would be cut off",
        risk=_RISK,
    )
    signers = plan.previous.pki.signers
    if all(map(are_for_logins, signers)) and not plan.pki.trust.ordinary:
        step = Remedy("run {up} to remove that CA", up=UP)
    else:
        step = by_hand(Action.OTHER, f"rotate to a new CA with the steps of {_ROTATION}")
    left_out = (
        Remedy("", edit=Edit(f"etcd_clients.{each.name}", EditKind.DELETE))
        for each in plan.cluster.settings.clients
        if each.login == "certificate"
    )
    fix = Remedy(
        "set {cert_logins}, leave out the clients that log in by certificate, and {step};"
        " then repeat this edit",
        cert_logins=Edit("etcd_cert_logins", "prepare"),
        clients=join("", left_out),
        step=step,
    )
    return Message.refusal(plan.place, problem, fix)


def _unfit_ca_problem(plan: ClusterPlan, authority: Authority) -> Message:
    if authority == EXTERNAL:
        return Message.refusal(
            plan.place,
            Coded(
                "external-ca-not-for-logins",
                "{etcd_cert_logins} cannot be true with the CA of {etcd_ca_cert}: {risk}, and one"
                " that is named root would be root",
                risk=_RISK,
            ),
            by_hand(
                Action.OTHER,
                Text(
                    "do without {etcd_ca_cert}, or make a CA for this cluster alone, with"
                    ' "OU={unit}" in its subject (see {page})',
                    unit=LOGIN_UNIT,
                    page=_OWN_CA,
                ),
            ),
        )
    settings = plan.cluster.settings
    unused = max(each for each in settings.authorities if isinstance(each, int)) + 1
    trusted = tuple(unused if each == authority else each for each in settings.authorities)
    signing = Remedy(" and {etcd_ca_signing}", edit=Edit("etcd_ca_signing", unused))
    return Message.refusal(
        plan.place,
        Coded(
            "generated-ca-not-for-logins",
            "CA {ca} was made without {etcd_cert_logins}, so {risk}",
            ca=authority,
            risk=_RISK,
        ),
        Remedy(
            "put {unused} in its place in {etcd_ca_trusted}{signing}, which generates another",
            edit=Edit("etcd_ca_trusted", trusted),
            signing=signing if settings.ca_signing == authority else "",
            unused=unused,
        ),
    )
