"""The guard that checks root's current and previous password, as their Stashes return them.

It works even in a program that skips the checks before an update. A generation is the number that
the user increments to replace the password, and each generation has its own Stash.
"""

from collections.abc import Mapping

from etcd_component.advice.text import render
from etcd_component.model import Cluster
from etcd_component.plan.access.root_password import (
    check_against_current,
    unchanged_warning,
    unknown_former_problem,
)
from etcd_component.resources.messages import display


def check_passwords(
    cluster: Cluster,
    current: Mapping[str, str],
    before: Mapping[str, str],
    owner: str,
    *,
    is_recorded: bool,
) -> list[str]:
    """Return root's new password, and then the previous one if it differs. Raises RunError.

    `current` and `before` are the records of this generation and of the previous generation. A
    cluster's first generation has no previous record. `is_recorded` says whether the state has the
    current record after this run.
    """
    passwords = [current["password"], before.get("password", "")]
    is_first = cluster.settings.root_password_generation == 1 or current["begun"] == owner
    is_known = passwords[0] and (passwords[1] or is_first)
    error = (
        check_against_current(cluster, passwords[0])
        if is_known
        else unknown_former_problem(cluster)
    )
    if error:
        raise display.run_error(
            render(str(error) + ". Root's password stays as it is", cluster.terms)
        )
    if passwords[0] == passwords[1]:
        display.warn(
            render(str(unchanged_warning(cluster, is_recorded=is_recorded)), cluster.terms)
        )
    return [password for password in dict.fromkeys(passwords) if password]
