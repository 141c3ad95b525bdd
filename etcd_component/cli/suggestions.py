"""What to say about an unknown command or flag."""

import difflib
from collections.abc import Collection, Sequence
from typing import Final

from etcd_component.text.suggestions import closest

TASKS: Final = {
    "restore": ("restore a backup", "restore rollback"),
    "versions": ("change etcd's version", "upgrade downgrade"),
    "members": ("add or remove a member", "add remove rm scale join leave member promote learner"),
    "dead-machine": ("replace a machine", "replace rejoin"),
    "members/change-a-members-ip-address": ("change an address", "move address"),
    "certificates": ("renew certificates or rotate the CA", "renew rotate cert certificate ca"),
    "access/revoke-a-clients-access": ("revoke a client's access", "revoke"),
    "access": ("manage users, roles or passwords", "user role grant auth password passwd"),
    "change-a-setting": ("change a setting", "config configure set edit"),
    "adoption": ("adopt a running cluster", "adopt import"),
}
"""The tasks that have no command but need an edit of the configuration, by manual page.

Each has a description, and the command names that users may guess for it.
"""

_SYNONYMS: Final = {
    "init": "new create setup",
    "preflight": "check validate",
    "preview": "plan diff",
    "up": "apply deploy update install",
    "status": "health info list ls doctor",
    "backup": "snapshot save",
    "backup-verify": "verify",
    "defrag": "defragment compact alarm",
    "recover": "unlock cancel",
    "destroy": "down uninstall",
    "etcdctl": "env get put",
    "help": "docs man manual",
    "--version": "version -v",
}
"""The names that other tools have for each of our commands, separated by spaces."""
_FLAGS: Final = {"-y": "--yes", "--force": "--yes", "--format": "--json", "--host": "--node"}


def _find_nearest(typed: str, known: Collection[str]) -> str | None:
    longer = [name for name in known if typed and name.startswith(typed)]
    similar = longer if len(longer) == 1 else difflib.get_close_matches(typed, known, 1, 0.8)
    return closest(typed, known, typos_only=True) or next(iter(similar), None)


def explain_unknown_command(words: Sequence[str], commands: Collection[str]) -> list[str]:
    """Return the error and the advice for a command line that begins with no command."""
    typed = words[0].partition("=")[0]
    by_word = {
        word: f"Did you mean `etcd-cluster {name}`?"
        for name in (*commands, *_SYNONYMS)
        for word in (name, *_SYNONYMS.get(name, "").split())
    }
    for topic, (task, tried) in TASKS.items():
        text = (
            f"To {task}, edit the cluster's configuration and run `etcd-cluster up`."
            f" See `etcd-cluster help {topic}`."
        )
        by_word |= dict.fromkeys(tried.split(), text)
    # List `restart` and `reboot`, so that they are not taken for typos of `restore`.
    by_word |= dict.fromkeys(("restart", "reboot"), "See `etcd-cluster help reboot`.")
    by_word["logs"] = "See `etcd-cluster help set-up-monitoring/logs`."
    if command := next((word for word in words if word in commands), None):
        by_word["-v"] = f"The command comes first, as in `etcd-cluster {command} -v`."
    name = typed.lower()
    parts = (part for part in (name, *name.split("-")) if part in by_word)
    meant = name if name in by_word else closest(name, commands) or _find_nearest(name, by_word)
    if meant := meant or next(parts, None):
        fix = by_word[meant]
    elif command:
        fix = f"The command comes first, as in `etcd-cluster {command}`."
    else:
        fix = "`etcd-cluster --help` lists the commands."
    return [f"there is no command {typed!r}.", fix]


def explain_unknown_arguments(extra: Sequence[str], arguments: Sequence[str]) -> str:
    """Return the error for arguments that a command does not take.

    A flag's value is not repeated, because it may be a password.
    """
    flag = next((word.partition("=")[0] for word in extra if word.startswith("-")), None)
    if flag is None:
        return f"unrecognized arguments: {' '.join(extra)}."
    problem = f"unrecognized arguments: {flag}."
    if flag in {"-s", "--stack"} and "stack" in arguments:
        return f"{problem} Name the stack after the command, without a flag."
    if flag in {"--ask-become-pass", "--ask-sudo-pass"} and "-K" in arguments:
        return f"{problem} Did you mean -K?"
    if flag in {"--verbose", "--debug"}:
        return f"{problem} Did you mean -v?"
    names = [each[2:] for each in (*arguments, "--help") if each.startswith("--")]
    typed = _FLAGS.get(flag, flag).lstrip("-").lower()
    meant = _find_nearest(typed, names) or next((n for n in names if n.endswith(f"-{typed}")), None)
    return f"{problem} Did you mean --{meant}?" if meant else problem
