"""Rewording of Pulumi's errors that advise flags which `etcd-cluster` lacks or takes after `--`."""

from typing import Final

_OURS: Final = {
    "--yes or --skip-preview or --preview-only must be passed in to proceed when running in"
    " non-interactive mode": (
        "there is no terminal to ask for a confirmation, so no changes were made. To go on"
        " without one, add --yes"
    ),
    "or pass --target-dependents to proceed": "or add --target-dependents after the --",
    "You must run with the `--run-program` flag to use delete hooks during destroy": (
        "The stack has delete hooks, so run `pulumi destroy --run-program --stack {stack}`"
    ),
}


def reword(error: str, stack: str) -> str:
    """Return an error of Pulumi with advice that works for a user of `etcd-cluster`."""
    for theirs, ours in _OURS.items():
        error = error.replace(theirs, ours.format(stack=stack))
    return error
