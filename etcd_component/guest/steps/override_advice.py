"""Advice on removing the variables, flags or files that override the settings from an update.

An update writes no file with which the running program could not log in. So while a variable
overrides the program's file, that file may still be wrong, and the program would exit if it
restarted without the variable. The advice therefore has the user correct the file before any
restart.
"""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from etcd_component.advice.database_servers import AFTER_LEADER, PatroniCommands
from etcd_component.guest.programs.configuration import ProgramConfiguration

_WORKING_VALUES = (
    "the overriding values if they still work, else those of `etcd-cluster outputs --show-secrets`"
)


def advise(found: ProgramConfiguration, overrides: Sequence[str]) -> str:
    """Return a message that names the overriding sources, and the steps to remove them.

    `overrides` are the names of files, variables and flags.
    """
    steps = _list_steps(found, overrides)
    if not found.texts:
        steps.insert(0, "give it a configuration file")
    return (
        f"{found.installation.title} takes settings for etcd from {', '.join(overrides)}, which"
        f" beat the delivered ones. Fix: {'; '.join(steps)}"
    )


def _list_steps(found: ProgramConfiguration, overrides: Sequence[str]) -> list[str]:
    installation = found.installation
    files = [name for name in overrides if Path(name) in found.texts]
    variables = [name for name in overrides if name not in files]
    if not variables:
        return ["delete them there"]
    delete = f"delete {', '.join(variables)}"
    if files:
        delete += f" and those settings in {', '.join(files)}"
    if installation.unit:
        delete += ", and run `systemctl daemon-reload`"
    # A variable that was added to the unit after the start is not in the process.
    if not (installation.process and found.layers.keys() & variables):
        return [delete, "then update again before its next start, because its file may be wrong"]
    config = str(installation.config or "FILE")
    if not found.is_patroni:
        correct = f"first put working settings for etcd into {config} ({_WORKING_VALUES})"
        return [correct, f"then {delete}", f"then restart it, but {AFTER_LEADER}"]
    unit, user = installation.unit_name, installation.account.name
    commands = PatroniCommands(config, unit, user, found.scope_variables)
    correct = (
        f"first correct `etcd3` in {config} until `{commands.trial}` prints its table, because"
        f" Patroni exits if it starts with a wrong file (take {_WORKING_VALUES})"
    )
    return [correct, f"then {delete}", f"then {commands.restart_in_pause}"]
