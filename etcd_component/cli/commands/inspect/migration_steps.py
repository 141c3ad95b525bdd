"""What `inspect` says about the move to a new cluster: its findings and the order of steps."""

import json
import shlex
from collections.abc import Iterator, Sequence

from etcd_component.advice.database_servers import SHOW_ADDRESS
from etcd_component.advice.text import Text, join
from etcd_component.cli.commands.inspect.new_cluster_proposal import Proposal
from etcd_component.shared.patroni.scope import V2, V3, slot_name
from etcd_component.status.discovery.patroni_scopes import report_failed_reads

_STEPS = """\
Take these steps in this order; `etcd-cluster help move-patroni` has the commands:
  1. Check that Patroni is new enough for the new cluster, as that page says.
  2. Put the inventory into a stack, and run {pulumi:up}. The old etcd keeps running.
  3. Run `patronictl pause --wait` in each scope and Citus group, or you get TWO PRIMARIES.
  4. If other programs need their keys, stop them, and restore a snapshot as that page says.
  5. Give Patroni its client's files, and restart it: the primary first, then each replica.
     Once `patronictl list` shows the Leader, do the same for vip-manager and other programs.
  6. Repeat this until it succeeds, with the number of each scope's servers, stopped ones too:
{checks}
     With vip-manager, `{address}` must print a line on the primary alone.
  7. Only then run `patronictl resume` wherever you have paused.
  8. Stop and disable the old etcd, once no unit depends on it: systemd would stop that too.
"""


def steps(proposals: Sequence[Proposal], installed: Sequence[str], *, has_login: bool) -> str:
    """Return the findings and the steps of the move, for standard error.

    `installed` names the clusters that a stack has installed on the same machines.
    """
    lines = []
    for proposal in proposals:
        lines.append(f"The inventory creates the new cluster {proposal.name} beside the old etcd:")
        lines += [f"  - {note}" for note in (*gaps(proposal), *_describe_old_clients(proposal))]
    if installed:
        lines.append(
            f"A stack already has a cluster on these machines ({', '.join(installed)}). If that is"
            " your new cluster, keep its inventory, and skip step 2."
        )
    checks = (
        _arrived_command(each, is_alone=len(proposals) == 1, has_login=has_login)
        for each in proposals
    )
    return join("\n", [*lines, "", Text(_STEPS, checks="\n".join(checks), address=SHOW_ADDRESS)])


def gaps(proposal: Proposal) -> Iterator[str]:
    """Yield a warning for each thing that the proposed inventory may lack."""
    for each in report_failed_reads([member.store for member in proposal.old]):
        yield (
            "INCOMPLETE: clients may be missing, because Patroni's scopes were not read:"
            f" {each.problem}. Fix: {each.fix}."
        )
    for member in proposal.lacking:
        yield (
            f"INCOMPLETE: the machine of {member.label} at {member.peer_url} was not inspected."
            " Fix: start that member and name its machine, or add another host."
        )
    declared = tuple(each["prefix"] for each in proposal.vars.get("etcd_clients", {}).values())
    for scope in proposal.scopes:
        if not scope.prefix.startswith(declared):
            yield f"INCOMPLETE: no client can have the prefix {json.dumps(scope.prefix)}."


def _describe_old_clients(proposal: Proposal) -> Iterator[str]:
    stores = [member.store for member in proposal.old]
    for scope in proposal.scopes:
        names = [server.name for server in scope.servers]
        absent = ", ".join(sorted(scope.known - {*map(slot_name, names)}))
        members = (", ".join(names) or "no member runs") + (absent and f"; not running: {absent}")
        yield f"Patroni has {scope.prefix} by the API {scope.api}: {members}."
    if not (proposal.scopes or report_failed_reads(stores)):
        yield "The old etcd has no keys of Patroni, so no client is declared."
    for api, fate in ((V3, "A snapshot carries them over"), (V2, "No snapshot carries them over")):
        if count := max(store.others.get(api, 0) for store in stores):
            yield f"Keys of other programs in the API {api}: {count}. {fate}."
    if not (report_failed_reads(stores) or any(V3 in store.others for store in stores)):
        yield "The gRPC gateway is off, so keys of other programs in the API v3 are not counted."


def _arrived_command(proposal: Proposal, *, is_alone: bool, has_login: bool) -> str:
    words = [] if is_alone else ["--cluster", proposal.name]
    if not is_alone:
        for client in proposal.vars.get("etcd_clients", {}).values():
            words += ["--scope", client["prefix"]]
    # Omit scopes without a running member: only the user knows whether they are still in use.
    for scope in (each for each in proposal.scopes if each.servers):
        # If etcd holds no list of the scope's members, our count would miss a stopped Patroni. So
        # print a placeholder that the user must fill in.
        count = len(scope.known) if scope.roster else "NUMBER"
        words += ["--members", f"{scope.prefix}={count}"]
    words += ["--ask-root-password"] if has_login else []
    return " " * 7 + shlex.join(["etcd-cluster", "arrived", *words])
