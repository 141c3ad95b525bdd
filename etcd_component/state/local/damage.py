"""The errors about a state that Pulumi could not save. They name this machine, and no member."""

import re
from typing import Final

from etcd_component.advice.text import Text
from etcd_component.debug_log.errors import ignoring
from etcd_component.state.local import truncation
from etcd_component.state.local.files import StackFiles
from etcd_component.state.records.shortage import FREE_SPACE

_NO_SPACE: Final = re.compile(r"no space left on device|dis[kc] quota exceeded")
_UNPARSABLE: Final = re.compile(r"unexpected end of JSON input|\bEOF\b|failed to load checkpoint")


def describe_failed_save(files: StackFiles, stack: str) -> str:
    """Return the error for a run that could not save the state, or its copy."""
    return Text(
        "this machine cannot save the state in {directory}, whose disk seems to be full. Fix:"
        " {free}, run {etcd-cluster:recover {stack}}, which puts the last whole state back, and"
        " repeat the command",
        directory=str(files.root.parent),
        free=FREE_SPACE,
        stack=stack,
    )


def explain(files: StackFiles, stack: str, error: str) -> str:
    """Return what replaces an error of Pulumi that follows from a full disk; else empty."""
    if str(files.root) in error and _NO_SPACE.search(error):
        return describe_failed_save(files, stack)
    if not (_UNPARSABLE.search(error) and (state := files.state())):
        return ""
    attributes = state.with_name(f"{state.name}.attrs")
    for file in (state, attributes, *files.locks()):
        with ignoring(OSError):
            if not truncation.is_whole(file):
                return Text(
                    "{file} is incomplete, as after a full disk. Fix: {free}, run"
                    " {etcd-cluster:recover {stack}}, and repeat the command",
                    file=str(file),
                    free=FREE_SPACE,
                    stack=stack,
                )
    return ""
