"""Picks this program's variables from a group or host, and reports likely mistakes.

An inventory may hold variables of other programs, so an unknown name can be an error only if it
begins with `etcd_` or looks like a misspelt parameter. Wrong indentation is reported too: a
parameter inside another program's variable, or a parameter's field outside the parameter.
"""

import functools
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, Final, get_args

from etcd_component.debug_log.errors import expecting
from etcd_component.inventory import stack_config
from etcd_component.inventory.building import defrag
from etcd_component.inventory.reading import logins, typos
from etcd_component.inventory.schema import backup_fields, former_variables, parameters
from etcd_component.inventory.schema.parameters import (
    ANSIBLE_ALIASES,
    IGNORED,
    PARAMETERS,
    RENAMED,
    RETIRED,
)
from etcd_component.inventory.values import Located
from etcd_component.model import Kind
from etcd_component.model.errors import ConfigurationError, Diagnostics, InvalidValue, redact_key
from etcd_component.text.words import join_words
from etcd_component.text.yaml_nodes import Uncut

Vars = Mapping[str, Located]
"""Variables by name, with their locations."""

SECTIONS: Final = ("hosts", "vars", "children")
"""The keys of a group."""
GROUP_PRIORITY: Final = "ansible_group_priority"
NAMES: Final = frozenset([*PARAMETERS, *ANSIBLE_ALIASES, *RENAMED])
"""The names of all parameters, including Ansible's aliases and former names."""
_PROTECTING_DATA = frozenset({"etcd_safeguard", "etcd_rm_data"})
"""The parameters for which any resemblance counts as a typo, whatever the value."""
_SETTINGS: Final = frozenset(key for key in stack_config.KEYS if not key.islower())
_IN_KEY: Final = re.compile(r"[^A-Za-z0-9_]*([a-z0-9_]+)(?:[^A-Za-z0-9_.-].*)?", re.DOTALL)
"""A name with pasted quotes or invisible characters, or with its value: `ansible_user=admin`."""
_IN_TEXT: Final = re.compile(r"^ *((?:etcd|ansible)_\w+): ", re.MULTILINE)


def _has(value: Any, key: str) -> bool:
    return isinstance(value, Mapping) and key in value


_BACKUP: Final = frozenset(field.name for field in backup_fields.BACKUP_FIELDS)
_RESTORE: Final = frozenset(field.name for field in backup_fields.RESTORE_FIELDS)
_BELONGS_TO: Final[Mapping[str, Callable[[str, Any], bool]]] = {
    "etcd_clients": lambda _, value: _has(value, "kind") and value["kind"] in get_args(Kind),
    "etcd_users": lambda _, value: _has(value, "roles"),
    "etcd_roles": lambda _, value: isinstance(value, list) and _has([*value, 0][0], "permission"),
    "etcd_backup": lambda name, value: name in _BACKUP or _has(value, "kind"),
    "etcd_defrag": lambda name, _: any(name == field.name for field in defrag.FIELDS),
    "etcd_restore": lambda name, _: name in _RESTORE,
    "etcd_options": lambda name, _: "-" in name,  # Ansible's variables have no hyphens.
}
"""For each parameter, a test of whether a sibling variable looks like one of its entries."""


class VariableReader:
    """Reads the variables of one load.

    Misspelt names are errors. Without `is_strict` only a recognised typo refuses an update, and
    other unknown names are warnings. Former names are always errors.
    """

    def __init__(self, diagnostics: Diagnostics, *, is_strict: bool = True) -> None:
        self._diagnostics, self._is_strict = diagnostics, is_strict
        # Cache the checks, because a large inventory repeats a few hundred names on thousands of
        # lines. The caches must not outlive the load: a mistyped key such as
        # `ansible_password:secret` can hold a secret.
        self._check_name = functools.cache(parameters.check_name)
        self._suggestion_for = functools.cache(parameters.suggestion_for)
        self._near = functools.cache(typos.near)

    def read(self, prefix: str, body: Mapping[Any, Any]) -> dict[str, Located]:
        """Return this program's variables. Locations begin with `prefix`."""
        diagnostics = self._diagnostics
        vars_: dict[str, Located] = {}
        of_others: list[str] = []
        for before, (key, value) in zip([None, *body], body.items(), strict=False):
            location = prefix + redact_key(key, value, _SETTINGS)
            name = ANSIBLE_ALIASES.get(str(key), str(key))
            if name in RETIRED:
                diagnostics.warn(f"{name} is ignored: {RETIRED[name]}")
            elif name in PARAMETERS or name in IGNORED or name == GROUP_PRIORITY:
                self._add(vars_, str(key), Located(value, location))
            elif not isinstance(body, Uncut) and _is_cut_off_value(
                name, value, before, body.get(before)
            ):
                diagnostics.warn(
                    f"{prefix}{before} is followed by a key without a value. In {{ }} a comma ends"
                    f" a value; if that has cut it short, write `{before}: VALUE` in quotes."
                    " Otherwise move or delete that key"
                )
            elif meant := self._meant_by_typo(name, value):
                diagnostics.refuse_update(location, "unknown parameter", f"did you mean {meant}?")
            elif self._is_of_another_role(name, body):
                of_others.append(location.removeprefix(prefix))
                _check_inside(name, Located(value, location), diagnostics)
            elif invalid := self._check_name(name):
                self._report_misspelt(name, Located(value, location), invalid)
            else:
                _check_inside(name, Located(value, location), diagnostics)
                if reason := _why_ignored(name, value, body):
                    diagnostics.warn(f"{location} is ignored: {reason}")
                elif name in former_variables.NAMES:
                    vars_[name] = Located(value, location)
        _report_other_roles(prefix, of_others, diagnostics)
        return vars_

    def _add(self, vars_: dict[str, Located], key: str, located: Located) -> None:
        """Add a variable, and report a conflict with the value under its other name."""
        name, shadow = ANSIBLE_ALIASES.get(key, key), logins.shadow_of(key)
        first = vars_.get(name, located)
        preferred, other = (located, first) if shadow else (first, located)
        if agree(name, first.value, located.value) or logins.may_differ(
            name, preferred.value, other.value
        ):
            vars_[name] = preferred
            if shadow:
                vars_[shadow] = located
        else:
            self._diagnostics.errors.append(_two_names_error(first, located))

    def _meant_by_typo(self, name: str, value: Any) -> str | None:
        """Return the parameter that a name stands for, if that is sure enough to refuse an update.

        Return None for a name that is an error anyway.
        """
        if self._check_name(name):
            if self._is_strict or name in RENAMED:
                return None
            if (suggestion := self._suggestion_for(name)) in _PROTECTING_DATA:
                return suggestion
        return next((each for each in self._near(name) if typos.may_be_for(each, value)), None)

    def _report_misspelt(self, name: str, located: Located, invalid: InvalidValue) -> None:
        location = located.location
        if self._is_strict or name in RENAMED:
            self._diagnostics.errors.append(invalid.at(location))
        else:
            self._diagnostics.warn(f"{location} is ignored: {invalid.problem}; {invalid.fix}")
            _check_inside(name, located, self._diagnostics)

    def _is_of_another_role(self, name: str, body: Mapping[Any, Any]) -> bool:
        """Return whether a variable belongs to another Ansible role.

        Without `is_strict`, the file may be shared with playbooks. An unknown `etcd_*` name that
        resembles no parameter then counts as another role's too.
        """
        if parameters.is_for_another_role(name, body):
            return True
        return bool(
            not self._is_strict and self._check_name(name) and not self._suggestion_for(name)
        )


def _two_names_error(first: Located, second: Located) -> ConfigurationError:
    problem = f"{first.location} has another value"
    return ConfigurationError(second.location, problem, "keep only one of them")


def login_corrections(vars_: Vars, diagnostics: Diagnostics) -> dict[str, Located]:
    """Return the login variables of a host that must be replaced to get Ansible's values.

    `vars_` are all variables of the host. If the replacement could change a login that already
    works, report an error instead.
    """
    corrections = {}
    if isinstance(port := vars_.get("ansible_port"), logins.LatePort):
        diagnostics.error(
            port.location,
            "Ansible ignores this port, because it takes one only from the first line of a host",
            f"write the host without it, and set `ansible_port: {port.value}`",
        )
    for shadow, name in logins.SHADOWS.items():
        if shadow not in vars_ or agree(name, vars_[shadow].value, vars_[name].value):
            continue
        if logins.may_differ(name, vars_[shadow].value, vars_[name].value):
            corrections[name] = vars_[shadow]
        else:
            error = _two_names_error(vars_[shadow], vars_[name])
            fix = "use one name in both places; Ansible prefers ansible_ssh_* wherever it is set"
            diagnostics.error(error.location, error.problem, fix)
    return corrections


def _report_other_roles(prefix: str, names: Sequence[str], diagnostics: Diagnostics) -> None:
    if names[1:]:
        listed = join_words(names)
        diagnostics.warn(f"{prefix}{listed} are ignored: they count as variables of another role")
    elif names:
        diagnostics.warn(f"{prefix}{names[0]} is ignored: it counts as a variable of another role")


def _is_cut_off_value(name: str, value: Any, before: Any, cut: Any) -> bool:
    """Return whether a variable may be the `y` of `{PARAMETER: x,y}`, split off by the comma.

    `before` is the preceding key, and `cut` is that key's value. YAML reads `y` as a key without a
    value, and Pulumi passes the missing value as "".
    """
    if value not in (None, "") or before not in PARAMETERS or isinstance(cut, bool):
        return False
    if not isinstance(cut, str | int) or _parameter_in_key(name) or parameters.check_name(name):
        return False
    is_secret = PARAMETERS[before].type.is_secret
    # A name like `prefix_name` is more likely another program's empty variable. Count it only if it
    # is null and follows a secret.
    return (is_secret and value is None) or not re.fullmatch(r"[a-z]+(_[a-z0-9]+)+", name)


def _parameter_in_key(name: str) -> str | None:
    """Return the parameter that a malformed key such as `ansible_user=admin` names."""
    match = _IN_KEY.fullmatch(name)
    return match[1] if match and match[1] in NAMES else None


def agree(name: str, first: Any, second: Any) -> bool:
    """Return whether two values of a variable mean the same, such as `2379` and `"2379"`."""
    if first is second or first == second or name in IGNORED or name in former_variables.NAMES:
        return True
    with expecting(KeyError, InvalidValue):
        parameter = PARAMETERS[logins.SHADOWS.get(name, name)]
        return bool(parameters.read(parameter, first) == parameters.read(parameter, second))
    return False


def is_foreign(keys: Sequence[str]) -> bool:
    """Return whether a key path is inside another program's variable.

    `keys` begins with the variable's name.
    """
    return bool(keys) and keys[0] not in NAMES and keys[0] != GROUP_PRIORITY


def parameters_in(value: Any) -> Iterator[str]:
    """Yield the names of the parameters that are set anywhere inside a value."""
    if isinstance(value, Mapping):
        for key, child in value.items():
            yield from [key] if key in NAMES else parameters_in(child)
    elif isinstance(value, list):
        for child in value:
            yield from parameters_in(child)
    elif isinstance(value, str) and ": " in value:
        yield from (name for name in _IN_TEXT.findall(value) if name in NAMES)


def report_misplaced(error: ConfigurationError, value: Any, diagnostics: Diagnostics) -> None:
    """Report `error`, but only as a warning if `value` has no parameter of etcd.

    A misplaced login variable may be meant for the hosts of other programs.
    """
    if any(name.startswith("etcd_") for name in parameters_in(value)):
        diagnostics.errors.append(error)
    else:
        diagnostics.warn(str(error))


def _check_inside(name: str, located: Located, diagnostics: Diagnostics) -> None:
    """Report parameters in a variable of another program, where they have no effect."""
    if not (inside := ", ".join(sorted({*parameters_in(located.value)}))):
        return
    fix = "indent it less"
    if name in SECTIONS:
        problem = f"{name} is below a host or among variables, so this does not set {inside}"
        fix += f": {name} belongs directly in a group"
        report_misplaced(
            ConfigurationError(located.location, problem, fix), located.value, diagnostics
        )
    elif _has(located.value, "etcd_seq"):
        problem = "this host is below another host or among variables, so it is no member"
        diagnostics.error(located.location, problem, f"{fix}: it belongs directly below hosts")
    else:
        diagnostics.warn(
            f"{located.location} is a variable of another program, so it does not set {inside};"
            " check the indentation"
        )


def _why_ignored(name: str, value: Any, siblings: Mapping[Any, Any]) -> str | None:
    """Return why a variable is ignored, if it seems to be meant for this program."""
    if name in _SETTINGS or name.startswith(f"{stack_config.NAMESPACE}:"):
        return "it is a setting of the stack; set it beside etcd:inventory, not inside"
    if meant := _parameter_in_key(name):
        return f"write `{meant}: VALUE`, with a space and without other characters"
    for parameter, belongs in _BELONGS_TO.items():
        if parameter in siblings and belongs(name, value):
            return f"if it belongs to {parameter}, indent it more"
    # Report a parameter that lacks `etcd_` only if it stands beside `etcd_*` variables.
    # `checks.former_settings` warns in the other cases. `no_proxy` is always left to that check,
    # because it is also the name of an environment variable.
    lacks_prefix = name in former_variables.WITHOUT_PREFIX and name != "no_proxy"
    is_among_ours = lacks_prefix and any(str(key).startswith("etcd_") for key in siblings)
    if is_among_ours or name in {"safeguard", "rm_data", "learner"}:
        return f"did you mean etcd_{name}?"
    return None
