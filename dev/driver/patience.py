"""Longer time limits for the previews and status reports of which a test needs every answer.

The product gives a node or a member a few seconds, and then reports without it. On a busy machine
that happens by chance. A copy of this module runs in the product's own process.
"""

import importlib
import inspect
import os
import sys
from pathlib import Path

VARIABLE = "ETCD_TEST_PATIENT"
PATIENT = {VARIABLE: "1"}
"""The environment that asks for the longer limits, in a quick project."""
SECONDS = 60

_CONSTANTS = {
    "observe.drift": ("SECONDS", "_CONNECT_SECONDS", "_REQUEST_SECONDS"),
    "observe.clients.client_servers": ("_PREVIEW_SECONDS",),
    "observe.connections.logins": ("SECONDS",),
    "observe.connections.ssh_banner": ("SECONDS",),
    "ssh.dial": ("_OFFER_SECONDS", "_SCAN_SECONDS"),
    "status.collect.members": ("SECONDS",),
    "status.collect.relay": ("_LOGIN_SECONDS",),
    "status.collect.signs_of_life": ("_LOGIN_SECONDS",),
}
_PARAMETERS = (
    ("ssh.client", "prepare", "dial_seconds"),
    ("status.survey", "query_members", "seconds"),
)
"""Limits that are the default of a function's parameter."""


def apply() -> None:
    """Lengthen the limits, if asked to and if this process is the program or `etcd-cluster`."""
    command = " ".join(sys.orig_argv[1:3])
    is_product = command == "-m etcd_component" or "pulumi-language-python-exec" in command
    if VARIABLE in os.environ and is_product:
        sys.path.insert(0, str(Path.cwd()))
        lengthen()
        del sys.path[0]


def lengthen() -> None:
    """Set each limit to SECONDS. Fails if the product no longer has one of them."""
    for path, names in _CONSTANTS.items():
        values = vars(importlib.import_module(f"etcd_component.{path}"))
        values.update({name: max(values[name], SECONDS) for name in names})
    for path, name, parameter in _PARAMETERS:
        function = getattr(importlib.import_module(f"etcd_component.{path}"), name)
        if parameter in (function.__kwdefaults__ or {}):
            function.__kwdefaults__[parameter] = SECONDS
        else:
            defaults, positional = [*function.__defaults__], inspect.getfullargspec(function).args
            defaults[positional.index(parameter) - len(positional)] = SECONDS
            function.__defaults__ = tuple(defaults)
