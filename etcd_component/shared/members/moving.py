"""The peer URLs of members whose machines have new addresses."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text
from etcd_component.etcd_api import minors
from etcd_component.etcd_api.versions import first_secure, forgets_learner_in_update
from etcd_component.shared.machine.finding import MachineFinding

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from etcd_component.etcd_api.members import Member
    from etcd_component.shared.members.peer import Peer


def list_url_updates(members: Sequence[Member], moved: Iterable[Peer]) -> list[Member]:
    """Return the `member update` requests, in order, that give `moved` members their new URLs.

    etcd refuses a URL that another member has, so members that exchange addresses first get a
    placeholder URL that cannot be resolved. Their peers still reach them through the agent's relay,
    which finds the new URL by the member's name.
    """
    urls = {peer.name: peer.url for peer in moved}
    outdated = [each for each in members if urls.get(each.name, each.peer_url) != each.peer_url]
    wanted = {urls[each.name] for each in outdated}
    return [
        *(
            replace(each, peer_urls=(f"https://{each.id:x}.invalid:2380",))
            for each in outdated
            if each.is_at(wanted)
        ),
        *(replace(each, peer_urls=(urls[each.name],)) for each in outdated),
    ]


def learner_objection(name: str, versions: Iterable[str]) -> MachineFinding | None:
    """Return why a learner cannot get another peer URL under these versions; None if it can."""
    affected = next(filter(forgets_learner_in_update, versions), "")
    if not affected:
        return None
    fixed = (
        first_secure(minor.name)
        for minor in minors.SUPPORTED.values()
        if forgets_learner_in_update(minor.first_supported)
    )
    return MachineFinding(
        Coded(
            "learner-peer-url-change",
            "the learner {name} cannot get another peer URL: etcd {version} would list it as a"
            " voter from then on, although it does not vote",
            name=name,
            version=affected,
        ),
        by_hand(
            Action.UNDO_EDIT,
            Text(
                "undo this edit, and first upgrade to {fixed} or later, or promote the learner by"
                " deleting {etcd_learner}. If its former address is gone, set {etcd_lost:true} on"
                " its {host}, and add the machine with a new {etcd_seq} in a later update",
                fixed=" or ".join(fixed),
            ),
        ),
    )


def destination(authority: str, listed: Iterable[Peer], moved: Iterable[Peer]) -> str:
    """Return the current peer URL of the member listed at `host:port`, or "" if none is."""
    urls = {peer.name: peer.url for peer in moved}
    at_authority = (peer for peer in listed if urlsplit(peer.url).netloc == authority)
    return next((urls.get(peer.name, peer.url) for peer in at_authority), "")


def endpoints(members: Iterable[Member], moved: Iterable[Peer]) -> list[str]:
    """Return the client URLs of the started voters, except those that list an outdated address.

    A moved member announces its new client URL only once it is ready, so until then the member list
    has the old one.
    """
    hosts = {peer.name: urlsplit(peer.url).hostname for peer in moved}
    return [
        each.client_url
        for each in members
        if each.is_voter and each.started
        if hosts.get(each.name) in {None, urlsplit(each.client_url).hostname}
    ]
