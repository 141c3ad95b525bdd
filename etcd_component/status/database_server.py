"""What the status has seen of one server of a Patroni scope, in etcd's keys and on its machine."""

from dataclasses import dataclass

from etcd_component.shared.patroni.scope import Server
from etcd_component.shared.protocol.delivery import ClientProgram


@dataclass(frozen=True, slots=True)
class DatabaseServer:
    """A server that a client's `hosts` lists, or that the scope's keys mention."""

    name: str = ""
    """Its member name; empty if neither its machine nor a key shows it."""
    address: str = ""
    """Its address in `hosts`, or else the one that its key advertises; empty without either."""
    answers: bool | None = None
    """Whether its machine was seen to be up; None if `hosts` does not list it."""
    program: ClientProgram | None = None
    """Its Patroni and its data directory; None if they could not be inspected."""
    member: Server | None = None
    """Its member key; None if it has none, or has missed the key's renewal."""
    led_last: bool = False
    """Whether the keys show that it leads, or was the last to lead."""

    @property
    def label(self) -> str:
        """What messages call it."""
        return self.name or self.address

    @property
    def is_stopped(self) -> bool:
        """Whether its Patroni was seen not to run."""
        return self.program is not None and not self.program.is_running

    @property
    def live_key(self) -> Server | None:
        """Its member key, unless that is a leftover of a stopped Patroni."""
        return None if self.is_stopped else self.member

    @property
    def is_absent(self) -> bool:
        """Whether it has no live key, or is listed and its Patroni could not be inspected."""
        return not self.live_key or (self.answers is not None and not self.program)

    @property
    def may_be_gone(self) -> bool:
        """Whether nothing shows that its machine still exists."""
        return not self.live_key if self.answers is None else not self.answers

    @property
    def has_data(self) -> bool:
        """Whether it may have a database. Only the role `uninitialized` shows that it has none.

        A paused Patroni keeps that role if the disk is mounted later, so the disk overrules it,
        except while it is being cloned.
        """
        key = self.live_key
        if not key or key.has_data:
            return True
        return key.state == "stopped" and bool(self.program and self.program.timeline)

    @property
    def has_just_stopped(self) -> bool:
        """Whether its key shows a running PostgreSQL, and its data directory shows none."""
        return bool(self.place) and self._disk_shows_no_postmaster

    @property
    def is_starting(self) -> bool:
        """Whether its PostgreSQL is on its way up.

        Patroni also reports `starting` while it tries in vain, but no postmaster runs then.
        """
        state = self.live_key.state if self.live_key else ""
        return state in {"starting", "restarting"} and not self._disk_shows_no_postmaster

    @property
    def _disk_shows_no_postmaster(self) -> bool:
        """Whether its data directory could be read, as a timeline shows, and has no postmaster."""
        return bool(self.program and self.program.timeline and not self.program.has_postmaster)

    @property
    def timeline(self) -> int:
        """The latest timeline that its key or its `pg_wal` shows; 0 if neither shows one."""
        on_disk = self.program.timeline if self.program else 0
        return max(on_disk, self.member.timeline if self.member else 0)

    @property
    def place(self) -> tuple[int, int] | None:
        """The timeline and the position that its running PostgreSQL has reached, if both are known.

        That timeline may be earlier than `timeline`, because a standby also fetches the history
        files of timelines that it cannot follow.
        """
        key = self.live_key
        if key and key.is_running and key.timeline and key.position:
            return key.timeline, key.position
        return None

    @property
    def is_standby(self) -> bool | None:
        """Whether its PostgreSQL runs or would start as a standby; None if that is unknown."""
        if self.program and self.program.is_standby is not None and self.program.timeline:
            return self.program.is_standby
        if self.member and (self.member.is_primary or self.member.was_primary):
            return False
        return True if self.member and self.member.role == "replica" else None

    @property
    def runs_as_primary(self) -> bool:
        """Whether its PostgreSQL runs and is no standby, with or without Patroni."""
        key = self.live_key
        has_postmaster = bool(self.program and self.program.has_postmaster)
        runs = has_postmaster or bool(key and key.is_primary and key.is_running)
        return runs and self.has_data and self.is_standby is False

    @property
    def streams(self) -> bool:
        """Whether it is a standby with a position, and streams as far as its key can tell."""
        key = self.live_key
        if not (key and key.is_running and key.position):
            return False
        return not key.is_primary and key.is_streaming is not False
