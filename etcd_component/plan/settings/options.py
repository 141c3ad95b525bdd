"""The refusal of new or changed entries of `etcd_options` that cannot work."""

from collections.abc import Iterator

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import parameter
from etcd_component.etcd_api import minors
from etcd_component.etcd_api.versions import minor_of
from etcd_component.inventory.option_faults.fault import Config, OptionFault
from etcd_component.inventory.option_faults.search import find_faults
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.render import yaml_text
from etcd_component.text.suggestions import extend_fix


def refuse_unworkable(stack: StackPlan) -> Iterator[Message]:
    """Refuse each option with which etcd fails, or which it ignores.

    Only warn if a member already has the option with that fault, so that its stack stays
    updatable. An adoption and a restore into a rebuilt stack have no member to compare with. So
    both go on with an option that etcd merely ignores, and the restore whenever etcd may start.
    """
    for plan in stack.clusters:
        has_members = any(record.etcd_config for record in plan.previous.instances.values())
        is_rebuilt = bool(plan.restore) and not has_members
        for fault, config in _find_declared(plan).items():
            if fault.is_ignored:
                goes_on = bool(plan.cluster.settings.adopt) or is_rebuilt
            else:
                goes_on = is_rebuilt and fault.may_run
            is_warning = goes_on or _is_installed(plan, fault, config)
            fix = fault.fix or "delete it"
            if has_members and not is_warning:
                fix = extend_fix(fix, ", or undo that edit")
            yield Message.refusal(
                plan.place, _describe(fault), by_hand(Action.OTHER, fix), only_warns=is_warning
            )


def _describe(fault: OptionFault) -> Coded:
    option = parameter(f"etcd_options.{fault.key}")
    return Coded(fault.problem.code, "{option}: {problem}", option=option, problem=fault.problem)


def _find_declared(plan: ClusterPlan) -> dict[OptionFault, Config]:
    """Return each fault of the members' new configurations, with one configuration that has it."""
    settings = plan.cluster.settings
    if not settings.options:
        return {}
    # The only value of a member that the faults depend on is its data directory.
    texts = {member.instance.data_dir: member.files.config for member in plan.present}
    has_ecdsa_keys = not settings.keeps_certificates
    return {
        fault: config
        for config in map(yaml_text.load, texts.values())
        for fault in find_faults(config, settings.minor, has_ecdsa_keys=has_ecdsa_keys)
    }


def _is_installed(plan: ClusterPlan, fault: OptionFault, config: Config) -> bool:
    """Return whether a member has the same values, with the same fault in its version of etcd."""
    settings, previous = plan.cluster.settings, plan.previous
    # Adopted members may still have RSA keys, with which their cipher suites have worked so far.
    has_ecdsa_keys = not (settings.adopt or previous.adoption.found)
    wanted = _by_name(config)
    for record in previous.instances.values():
        installed = yaml_text.load(record.etcd_config) or {}
        values = _by_name(installed)
        if all(values.get(name) == wanted.get(name) for name in (fault.name, *fault.depends_on)):
            minor = minor_of(record.binary.version) if record.binary else settings.minor
            if any(
                map(fault.is_within, find_faults(installed, minor, has_ecdsa_keys=has_ecdsa_keys))
            ):
                return True
    return False


def _by_name(config: Config) -> Config:
    return {minors.plain_key(key): value for key, value in config.items()}
