"""Hiding a learner's client URL from Patroni until its promotion.

`etcd_api/hidden_urls.py` explains why. If the inventory declares the instance as a learner, its
settings file already has the hidden URL. A new voter also joins as a learner, but has the settings
of a voter, so a marker file makes `config_file` hide its URL. Each change takes effect at the next
start of etcd, which then announces its URL to the cluster.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.member.installation import software
from etcd_component.agent.runtime import markers, node_state
from etcd_component.etcd_api import hidden_urls
from etcd_component.etcd_api.hidden_urls import UrlForm
from etcd_component.shared.io import files
from etcd_component.shared.members.configuration import hides_client_url, url_form_in, with_url_form

if TYPE_CHECKING:
    from etcd_component.shared.machine.paths import Paths


def hide(paths: Paths) -> None:
    """Hide the URL at every start until the member is promoted. Raises Refusal."""
    markers.begin_hiding(paths)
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
    form = hidden_form(paths) if is_hidden else UrlForm.REAL
    if (desired := with_url_form(present, form)) != present:
        files.atomic_write(paths.configuration, desired)


def hidden_form(paths: Paths) -> UrlForm:
    """Return the form in which the member hides its URL at its next start.

    The linked version decides, because the settings may be for a later one, with a form that the
    linked one rejects. Every version accepts `HIDDEN_AS_HOST`, so settings with that form keep it.
    """
    if url_form_in(files.read_text(paths.settings)) is UrlForm.HIDDEN_AS_HOST:
        return UrlForm.HIDDEN_AS_HOST
    return hidden_urls.hidden_form(software.linked_version(paths))
