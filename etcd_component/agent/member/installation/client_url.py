"""Hiding a learner's client URL from Patroni until its promotion.

`etcd_api/hidden_urls.py` explains why. If the inventory declares the instance as a learner, its
settings file already has the hidden URL. A new voter also joins as a learner, but has the settings
of a voter, so a marker file makes `config_file` hide its URL. Each change takes effect at the next
start of etcd, which then announces its URL to the cluster.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.runtime import markers, node_state
from etcd_component.shared.io import files
from etcd_component.shared.members.configuration import hides_client_url, with_client_url

if TYPE_CHECKING:
    from etcd_component.shared.machine.paths import Paths


def hide(paths: Paths) -> None:
    """Hide the URL at every start until the member is promoted. Raises Refusal."""
    markers.begin_hiding(paths, awaits_promotion=True)
    update_configuration(paths)


def reveal_until_boot(paths: Paths) -> None:
    """Let the member start with the URL of its settings, until the next boot. Raises Refusal.

    If the machine loses power before the promotion, the learner therefore comes back hidden.
    """
    if node_state.read(paths).hides_client_url:
        # Before an update removes a member, it waits until Patroni has had time to discover a
        # remaining one. Patroni can discover this member only after its next start, so write the
        # marker that makes the wait count from that start.
        markers.begin_endpoint_change(paths)
        markers.reveal_until_boot(paths)
    update_configuration(paths)


def end_hiding(paths: Paths) -> None:
    """Let the member start with the URL of its settings from now on. Raises Refusal."""
    if node_state.read(paths).has_hiding_marker:
        reveal_until_boot(paths)
    markers.end_hiding(paths)


def update_configuration(paths: Paths) -> None:
    """Hide or reveal the client URL in etcd's configuration file, as the markers require.

    The rest of the file is not changed, because the settings may be for a version of etcd that the
    member does not run yet. Raises Refusal.
    """
    state, present = node_state.read(paths), files.read_text(paths.configuration)
    is_hidden = state.hides_client_url or hides_client_url(files.read_text(paths.settings))
    if (desired := with_client_url(present, hidden=is_hidden)) != present:
        files.atomic_write(paths.configuration, desired)
