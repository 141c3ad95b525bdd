"""Composing etcd's configuration file from the settings file and the membership file.

The membership file has the `initial-cluster` options, which etcd reads only when it starts without
data. Marker files on the node can override two settings for a while: they hide the client URL, or
turn off the check of the peers' host names.
"""

from __future__ import annotations

import re
from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import Edit, EditKind, Remedy
from etcd_component.agent.decide.node_state import JOINED
from etcd_component.agent.member.installation import client_url
from etcd_component.agent.runtime import markers, node_state
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse
from etcd_component.shared.members.configuration import with_url_form
from etcd_component.shared.values.parsing import value_in

if TYPE_CHECKING:
    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.shared.machine.paths import Paths

_PEER_NAMES = re.compile(r"^  allowed-hostname:\n(?:  - .*\n)+", re.MULTILINE)


def render(paths: Paths, state: NodeState, membership: str = "") -> str:
    """Return the content of etcd's configuration file, composed of the instance's files.

    `membership`, if given, is used instead of the membership file.
    """
    settings = files.read_text(paths.settings)
    if state.accepts_any_peer_name:
        settings = _PEER_NAMES.sub("", settings)
    if state.hides_client_url:
        settings = with_url_form(settings, client_url.hidden_form(paths))
    membership = membership or state.membership
    if membership:
        return settings + membership
    # Without a membership file, etcd must not start a cluster: with only itself in the list and the
    # state `existing`, it refuses to start.
    name = value_in(settings, "name")
    url = value_in(settings, "initial-advertise-peer-urls")
    return (
        f"{settings}# Not joined. Without data etcd refuses to start with this.\n"
        f"initial-cluster-state: existing\ninitial-cluster: {name}={url}\n"
    )


def compose(paths: Paths, membership: str = "") -> None:
    """Write etcd's configuration file. Raises Refusal."""
    if not files.has_content(paths.settings):
        refuse(
            Coded(
                "settings-file-missing",
                "{settings} is missing or empty, so {configuration} was not changed; {fix}",
                settings=paths.settings,
                configuration=paths.configuration,
                fix=Remedy(
                    "raise {repair} on the {host} to restore it",
                    repair=Edit("etcd_repair", EditKind.RAISE),
                ),
            )
        )
    files.atomic_write(paths.configuration, render(paths, node_state.read(paths), membership))


def compose_if_configured(paths: Paths) -> None:
    """Write etcd's configuration file, unless the settings file is missing or empty.

    Unlike `compose`, this does not refuse then, so a cleanup succeeds without the settings.
    """
    if files.has_content(paths.settings):
        compose(paths)


def is_composed(paths: Paths, state: NodeState) -> bool:
    """Return whether etcd's configuration file is what `compose` would write.

    The file differs during a version change, and after an edit by hand.
    """
    return files.read_text(paths.configuration).rstrip("\n") == render(paths, state).rstrip("\n")


def is_final(paths: Paths, state: NodeState) -> bool:
    """Return whether the configuration file is as composed, and no marker overrides a setting."""
    return would_be_final(files.read_text(paths.configuration), paths, state)


def would_be_final(text: str, paths: Paths, state: NodeState) -> bool:
    """Return what `is_final` would return if the configuration file contained `text`."""
    composed = render(paths, state)
    final = render(paths, replace(state, accepts_any_peer_name=False, hides_client_url=False))
    return text.rstrip("\n") == composed.rstrip("\n") and composed == final


def require_peer_names(paths: Paths, state: NodeState) -> None:
    """Make etcd check its peers' host names from its next start on. Raises Refusal.

    Call this once all members have been adopted.
    """
    if not state.accepts_any_peer_name:
        return
    if is_composed(paths, state):
        final = render(paths, replace(state, accepts_any_peer_name=False))
        files.atomic_write(paths.configuration, final)
    # Change the marker last. If the run were interrupted with the marker changed and the file not,
    # the next run would take the file for an edit by hand.
    markers.require_peer_names(paths)


def write_joining(paths: Paths, state: str, members: str, token: str) -> None:
    """Write how etcd bootstraps (`new`) or joins (`existing`) when it starts without data."""
    markers.note_membership(
        paths,
        "# Read by etcd only when its data directory is empty.\n"
        f"initial-cluster-state: {state}\n"
        f"initial-cluster: {members}\n"
        f"initial-cluster-token: {token or paths.cluster}\n",
    )
    compose(paths)


def write_joined(instance: Instance, state: NodeState) -> None:
    """Remove the other members from the configuration, once the member has joined.

    A machine that boots without its data disk would otherwise bootstrap its cluster again, or
    return as a member that has forgotten its votes; both can lose data. With only itself in the
    list, etcd refuses to start without data. Writes nothing if this was done before.
    """
    text = (
        f"{JOINED}. Without the member's data etcd refuses to start with this.\n"
        "initial-cluster-state: existing\n"
        f"initial-cluster: {instance.name}={instance.new_peer_url}\n"
    )
    if state.membership != text:
        # Write the membership file last: once it has this text, a repeated run skips both writes.
        compose(instance.paths, text)
        markers.note_membership(instance.paths, text)
