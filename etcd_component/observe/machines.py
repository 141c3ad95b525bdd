"""Asks machines before an update: have they booted, and do they still hold their members?"""

import shlex
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text, aside
from etcd_component.inventory import Configuration
from etcd_component.model import Instance, Node, resource_names
from etcd_component.model.errors import ConfigurationError, Diagnostics, InvalidInventory
from etcd_component.observe import moves
from etcd_component.plan import replaced_machines, restore
from etcd_component.remote_agent.command_line import with_sudo
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.machine.paths import Paths
from etcd_component.ssh import Login, key_format, probe
from etcd_component.ssh.errors import InspectionError
from etcd_component.ssh.probe import Answer
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.stack import StackRecord

_PAUSE_SECONDS = 2.0
_PAUSE_AFTER_DENIAL = 6.0
"""sshd blocks a client whose logins fail more often than every 5 s (PerSourcePenalties)."""
RUNS_CLOUD_INIT = "-e /run/cloud-init/status.json -a ! -e /run/cloud-init/result.json"
"""The arguments of `test` for a machine that cloud-init is still setting up."""
_CLOUD_INIT, _NO_CLAIM, _NO_DATA = "cloud-init-runs", "no-claim-here", "no-data-here"
"""What the script of `_ask` prints for each of its tests that is true."""


@dataclass(frozen=True, slots=True)
class Machine:
    """The machine of an instance, or else of the monitor."""

    name: str
    node: Node
    instance: Instance | None
    is_new: bool
    """The update installs it from scratch."""
    is_replaced: bool = False
    """Pulumi has replaced a resource that its address comes from."""
    moves: bool = False
    """Its member had another address."""

    def delay(self, answer: Answer) -> str:
        """What this machine is to be waited for; empty if for nothing."""
        may_boot = self.is_replaced or (self.moves and self.node.login.boot_seconds)
        if not (self.is_new or (may_boot and not answer.mismatch)):
            return ""
        is_booting = _CLOUD_INIT in answer.output
        return answer.problem or ("cloud-init has not finished" if is_booting else "")


def to_ask(configuration: Configuration, previous: StackRecord) -> list[Machine]:
    """The machines that may boot, have moved, are trusted on first use, or come from Pulumi."""
    instances = {
        each.name: each for cluster in configuration.clusters for each in cluster.instances
    }
    found = []
    for name, node in configuration.nodes.items():
        instance = instances.get(name)
        is_moving = instance is not None and previous.cluster(instance.cluster).moves(instance)
        if is_moving or node.login.boot_seconds or node.login.first_use or node.resource_ids:
            is_new = previous.history(node.address, instance).is_new and not is_moving
            is_replaced = instance is not None and replaced_machines.is_replaced(
                previous.cluster(instance.cluster), instance
            )
            found.append(Machine(name, node, instance, is_new, is_replaced, is_moving))
    return found


def ask(
    asked: Sequence[Machine], directory: Path, say: Callable[[str], None], stop: threading.Event
) -> dict[Machine, Answer]:
    """Ask all machines, and those that boot again until their time is over or `stop` is set."""
    began, answers = time.monotonic(), dict[Machine, Answer]()
    while True:
        answers |= zip(asked, for_each(partial(_ask, directory), asked), strict=True)
        waited = time.monotonic() - began
        delays = {each: each.delay(answers[each]) for each in asked}
        asked = [each for each in asked if delays[each] and waited < each.node.login.boot_seconds]
        if not asked or stop.is_set():
            return answers
        reasons = ", ".join(f"{each.name} ({delays[each]})" for each in asked)
        say(f"waiting for {reasons}: {waited:.0f} of {asked[0].node.login.boot_seconds} s")
        is_denied = any(answers[each].is_denied for each in asked)
        stop.wait(_PAUSE_AFTER_DENIAL if is_denied else _PAUSE_SECONDS)


def _ask(directory: Path, machine: Machine) -> Answer:
    # cloud-init may still install Python, or mount the data disk.
    tests = {_CLOUD_INIT: RUNS_CLOUD_INIT}
    if instance := machine.instance:
        tests[_NO_CLAIM] = f"! -e {Paths(instance.cluster).claim}"
        tests[_NO_DATA] = f"! -e {shlex.quote(instance.data_dir)}/member"
    script = "".join(f"if [ {test} ]; then echo {text}; fi\n" for text, test in tests.items())
    if instance and machine.moves:
        script += moves.script(instance)
    login = machine.node.login
    try:
        return probe.attempt(login, with_sudo("sh -s", sudo=login.sudo), script, directory)
    except InspectionError as error:
        problem = f"its machine cannot be checked: {error}"
        fix = "provide OpenSSH's client, and the agent if the login uses one"
        raise InvalidInventory([ConfigurationError(machine.name, problem, fix)]) from None


def judge(
    configuration: Configuration,
    previous: StackRecord,
    answers: Mapping[Machine, Answer],
    *,
    is_preview: bool,
) -> Diagnostics:
    """The refusals and warnings that follow from the answers. Pure."""
    found, gone, empty = Diagnostics(), dict[str, str](), set[str]()
    restored = {
        cluster.name
        for cluster in configuration.clusters
        if restore.pending(previous.cluster(cluster.name), cluster)
    }
    for machine, answer in answers.items():
        login, instance = machine.node.login, machine.instance
        if instance and machine.moves:
            record = previous.cluster(instance.cluster)
            found.errors += filter(None, [moves.refusal(record, instance, answer)])
        elif answer.mismatch and not machine.is_new:
            if instance and answer.mismatch is login:
                gone[machine.name] = Text(
                    "{problem} (if only its key is new, {cure})",
                    problem=answer.problem,
                    cure=aside(answer.remedy),
                )
            else:
                found.errors.append(_unusable(machine, answer))
        elif answer.problem and (machine.delay(answer) or login.lacks_host_key):
            if is_preview:
                found.warn(
                    Text(
                        "{name} is not ready yet ({problem}){cure}",
                        cure=answer.remedy and "; if that lasts, " + answer.remedy,
                        name=machine.name,
                        problem=answer.problem,
                    )
                )
            else:
                found.errors.append(_unusable(machine, answer))
        elif answer.problem and instance and machine.node.resource_ids:
            # Some clouds give a new machine the ID of the old one.
            found.warn(
                Text(
                    "{name} cannot be checked ({problem}); if its machine was replaced, its member"
                    " is gone: set {etcd_rejoin:{number}} on its node",
                    name=machine.name,
                    problem=answer.problem,
                    number=instance.rejoin + 1,
                )
            )
        elif instance and instance.cluster not in restored:
            if _NO_DATA in answer.output and not (is_preview and machine.delay(answer)):
                empty.add(machine.name)
            record = previous.cluster(instance.cluster)
            if not machine.is_new and (loss := _loss(record, instance, answer)):
                gone[machine.name] = loss
        found.warnings += _first_uses(login, answer.login, is_preview=is_preview)
    found.errors += (
        error
        for cluster in configuration.clusters
        for error in replaced_machines.refusals(
            previous.cluster(cluster.name), cluster, gone, empty
        )
    )
    return found


def _loss(previous: ClusterRecord, instance: Instance, answer: Answer) -> str:
    """What the machine has lost, unless this update brings it back."""
    member = previous.instances[instance.name]
    has_data = member.is_present
    if _NO_DATA in answer.output and has_data and not previous.rejoins(instance):
        return f"its machine has no data in {instance.data_dir} (is its disk mounted?)"
    if _NO_CLAIM in answer.output and not previous.repairs(instance):
        return "it is no longer installed on its machine"
    return ""


def _first_uses(before: Login, after: Login, *, is_preview: bool) -> list[str]:
    outcome = "the update pins the key that it finds" if is_preview else "it is pinned from now on"
    return [
        f"first use of {new.host} port {new.port}: its host key is {new.host_key.split()[0]}"
        f" {key_format.fingerprint(new.host_key)}; {outcome}"
        for old, new in ((before, after), (before.bastion, after.bastion))
        if old and new and new.host_key and not old.host_key
    ]


def _unusable(machine: Machine, answer: Answer) -> ConfigurationError:
    seconds = machine.node.login.boot_seconds
    fix = answer.remedy or by_hand(
        Action.LOOK,
        Text(
            "check its address, firewall and login; if it needs longer, raise {etcd:sshBootTimeout}"
        ),
    )
    if machine.instance and answer.mismatch is machine.node.login and answer.mismatch.first_use:
        fix += Text(
            "; {etcd_rejoin:{number}} drops a key pinned on first use",
            number=machine.instance.rejoin + 1,
        )
    waited = f" within {seconds} s" if seconds and machine.delay(answer) else ""
    return ConfigurationError(
        machine.name,
        Text("no SSH login{waited}: {problem}", waited=waited, problem=answer.problem),
        fix,
    )


def with_nodes(configuration: Configuration, nodes: Mapping[str, Node]) -> Configuration:
    """The configuration with other nodes, by the name of their instance or of the monitor."""

    def moved(instance: Instance) -> Instance:
        return replace(instance, node=nodes.get(instance.name, instance.node))

    if configuration.monitor and resource_names.MONITOR in nodes:
        configuration = replace(
            configuration,
            monitor=replace(configuration.monitor, node=nodes[resource_names.MONITOR]),
        )
    clusters = (
        replace(each, instances=(*map(moved, each.instances),)) for each in configuration.clusters
    )
    return replace(configuration, clusters=tuple(clusters))
