"""Reads what a preview or an update says about Patroni."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Self

from dev.walk.advice import UPDATE

UNCHECKED_LOGIN = "it was not checked that each Patroni in `hosts` can log in again"
_DEMOTION = r"(demotes?|loses?) (its|the) primary"
_IN_RECOVERY = (
    "A recovery comes first|this update goes on, although|a recovery waits for no database server"
    "|cannot be paused while"
)
"""The words of the warnings with which a recovery goes on. The walk's servers are all in `hosts`
and use no proxy, so outside a recovery the product sees each danger, and has to refuse."""
_QUOTA = "etcd_quota|quota-backend-bytes"
_DEFERRED = "this update fails after"
_GUARDED = "the update will fail before it removes"
"""The walk goes on despite this warning, because that is how the update's own guard is tested."""


@dataclass(frozen=True)
class Advice:
    """The warnings and the steps in the output of one command."""

    demotions: tuple[str, ...] = ()
    """The warnings that say that a recovery puts the primary at risk."""
    pause: bool = False
    restart: bool = False
    """Patroni needs a restart after the update."""
    restart_if_cut_off: bool = False
    blocks_election: bool = False
    """A restore blocks the election, so a person may have to name the leader."""
    restart_first: bool = False
    """Patroni needs a restart in a pause, because it was not seen to load its files."""
    bring_back: bool = False
    """A database server must answer again."""
    correct_file: bool = False
    """A person must put the endpoints and the login back into Patroni's file."""
    deliver_first: bool = False
    """An update without the edit must reach all servers first."""
    update_again: bool = False
    is_deferred: bool = False
    """The update fails after its repairs, because its other steps are not safe for Patroni."""
    openings: tuple[tuple[str, str], ...] = ()
    """The ways to open in a firewall, each as the addresses of a server and of a member."""
    keeps_voter: bool = False
    """The update fails before a removal, because a Patroni may reach no voter that stays."""
    lost_primary: bool = False
    """The update is applied, but fails because the primary was lost or has changed."""
    keeps_access: bool = False
    """The update is applied, but fails because a revocation waits for a server."""

    @classmethod
    def read(cls, output: str) -> Self:
        """Read Pulumi's output, in which a warning ends at a line that is not indented further."""
        warnings = re.findall(r"^( *)warning: (.*(?:\n\1 +.*)*)", output, flags=re.MULTILINE)
        texts = dict.fromkeys(" ".join(text.split()) for _, text in warnings)

        def says(pattern: str) -> bool:
            return bool(re.search(pattern, " ".join(output.split()), flags=re.IGNORECASE))

        unguarded = " ".join(output.split())
        for text in texts:
            if _GUARDED in text:
                unguarded = unguarded.replace(text, "")

        def is_from_recovery(text: str) -> bool:
            if _DEFERRED in text:
                return False  # The steps that it warns of do not run.
            # The cure for NOSPACE goes on without a silent server, and does not say why.
            return bool(re.search(_IN_RECOVERY, text)) or (UNCHECKED_LOGIN in text and says(_QUOTA))

        return cls(
            tuple(each for each in texts if re.search(_DEMOTION, each) and is_from_recovery(each)),
            pause=says("run `patronictl pause --wait`|pause it first"),
            restart=says("`systemctl restart patroni`|restart it after the"),
            restart_if_cut_off=says("If Patroni is cut off, restart it"),
            blocks_election=says("its election is blocked"),
            restart_first=says("not seen to load its current files"),
            bring_back=says("could not be (tried|asked)"),
            correct_file=says("back into its `etcd3` section"),
            deliver_first=says(f"take back this edit.*?{UPDATE}|which delivers the login"),
            update_again=says(f"run {UPDATE} (again|until)"),
            is_deferred=says(_DEFERRED),
            openings=_read_openings(unguarded),
            keeps_voter=says("not removed, and nothing was deleted"),
            lost_primary=says("(has lost or changed|may have lost) its primary during this update"),
            keeps_access=says("access that was to end still works"),
        )


def _read_openings(text: str) -> tuple[tuple[str, str], ...]:
    advised = re.findall(r"open ((?:[\d.]+:\d+(?:, | and | ))+)for ([\d.]+) in each firewall", text)
    return tuple(
        (server, member)
        for endpoints, server in advised
        for member in re.findall(r"([\d.]+):\d+", endpoints)
    )
