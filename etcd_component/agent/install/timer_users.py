"""Deleting the etcd users of scheduled backups and defragmentations, in a hand-back.

A hand-back returns an adopted cluster to the tool that managed it before. That tool does not know
these users, which have the role root. No stack supplies root's password in a hand-back, so each
user deletes itself with the login that its systemd timer has on this node.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.adopt import installed
from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.runtime.instance import Instance
from etcd_component.etcd_api.errors import ApiError, NotFound, WrongPassword
from etcd_component.etcd_api.members import voter_urls
from etcd_component.shared.io.output import say, warn

if TYPE_CHECKING:
    from collections.abc import Mapping

    from etcd_component.shared.machine.paths import Paths


def remove(paths: Paths) -> None:
    """Delete the timers' users in etcd, or warn if that fails.

    The timers of the other members then fail until those members are handed back too.
    """
    for login in installed.timer_logins(paths):
        name = login["name"]
        try:
            _delete(paths, login)
        except (WrongPassword, NotFound):
            continue  # The hand-back of another member has deleted it.
        except ApiError as error:
            warn(
                f"the user {name}, which has the role root, was not removed: {error}. Run"
                f" `etcdctl --user root user delete {name}`"
            )
        else:
            say(f"the user {name} was removed")


def _delete(paths: Paths, login: Mapping[str, str]) -> None:
    """Have a user delete itself. Raises ApiError.

    A learner accepts no login, so the request goes to the first voter that serves.
    """
    instance, client = Instance.load(paths), EtcdClient(paths.pki)
    urls = voter_urls(client.members(instance.peer_url))
    voter = client.connection(next(filter(client.takes_part, urls), instance.client_url))
    voter.call("auth/user/delete", {"name": login["name"]}, voter.log_in(login))
