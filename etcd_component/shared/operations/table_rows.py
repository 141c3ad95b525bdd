"""The rows of the table: which operations wait for which, and for which cure. `table` reads them.

The first row that applies decides, and what no row names goes on. docs/half-done.md is generated
from these rows.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from itertools import permutations

from etcd_component.advice import remedy
from etcd_component.advice.remedy import UP, Action, Change, Command, Edit, Manual, Remedy
from etcd_component.advice.text import Text
from etcd_component.shared.operations.operations import Operation as Op
from etcd_component.shared.operations.operations import Trouble


class Outcome(Enum):
    """What becomes of an operation that is asked."""

    GO_ON = "go on"
    TAKE_BACK = "take that back"
    """It goes on, and undoes what is under way."""
    FINISH_FIRST = "finish that first"
    """It is refused until what is under way has finished."""
    REFUSE = "refuse"


@dataclass(frozen=True)
class Row:
    """A ruling on some operations while all of `when` are under way or ail the cluster."""

    when: tuple[Op | Trouble, ...]
    asked: tuple[Op, ...]
    outcome: Outcome
    reason: str = ""
    """The situation in words, to follow "while"."""
    ways: tuple[Remedy, ...] = ()
    """Alternative remedies. A ruling names those that the table admits."""
    unless: tuple[Op, ...] = ()
    """Operations that cure the trouble first if the same update has them."""
    if_irreversible: bool = False


_REPEAT = Remedy(
    "{undo}, run {up}, and then repeat it", undo=Manual(Action.UNDO_EDIT, "undo this edit"), up=UP
)
_FINISH = Remedy("run {up} to finish it", up=UP)
_GIVE_UP = Remedy(
    "to give it up and keep the data, run {destroy} if the stack has no other cluster, else delete"
    " this one from the {inventory}",
    destroy=remedy.DESTROY,
)
_START = Remedy("{start}", start=Manual(Action.START_MACHINE, "start the members that are down"))
_MARK_LOST = Remedy(
    "if a machine is gone for good, set {lost} on it and run {up}",
    lost=Edit("etcd_lost", True),
    up=UP,
)
_RESTORE = Remedy(
    "if they are gone for good, restore the data of a survivor ({restore})",
    restore=Edit("etcd_restore", Change.RAISE),
)
_DEFRAG = Remedy("run {defrag}", defrag=remedy.DEFRAG)
_RAISE_QUOTA = Remedy(
    "raise {quota}, run {up} and then {defrag}",
    quota=Edit("etcd_quota", Change.RAISE),
    up=UP,
    defrag=remedy.DEFRAG,
)
_DELETE_KEYS = Remedy(
    "{delete} and run {defrag}",
    delete=Manual(Action.DELETE_KEYS, "delete keys"),
    defrag=Command(f"{remedy.DEFRAG.line} --compact"),
)
_WITH_ETCDCTL = "run `etcdctl compact REVISION` and `etcdctl defrag --cluster`"
_MAKE_ROOM_FIRST = Remedy(
    "{free}",
    free=Manual(
        Action.MAKE_ROOM,
        f"make room first: {_WITH_ETCDCTL}, or restart the members with a higher"
        " quota-backend-bytes; then run `etcdctl alarm disarm`",
    ),
)
_MAKE_ROOM = Remedy(
    "{free}",
    free=Manual(
        Action.MAKE_ROOM,
        f"delete the keys that are not needed, {_WITH_ETCDCTL}, and then `etcdctl alarm disarm`",
    ),
)
_ADOPT = Remedy(
    "use that stack, or adopt the cluster with the {inventory} that {inspect} prints",
    adopt=Edit("etcd_adopt", Change.RAISE),
    inspect=Command("etcd-cluster inspect"),
)
_SET_CLOCK = Manual(Action.SET_CLOCK, "synchronise both clocks with chrony or systemd-timesyncd")

_MINOR = (Op.UPGRADE, Op.DOWNGRADE)
_RESTARTS = (Op.RESTART, Op.PATCH_RELEASE, *_MINOR, Op.CA_ROTATION, Op.CERT_LOGINS, Op.ADOPTION)
"""They stop one healthy voter after another."""
_NEED_A_QUORUM = (
    *_RESTARTS,
    *(Op.GROW, Op.SHRINK, Op.PASSWORD_ROTATION, Op.REJOIN, Op.DEFRAG),
    *(Op.RAISE_QUOTA, Op.REMOVE_LOST),
)
_NEED_THE_STATE = tuple(each for each in Op if each not in {Op.ADOPTION, Op.HAND_BACK})
_NOSPACE = "the alarm NOSPACE is raised"

_ALARMS = (Trouble.NOSPACE_LIVE, Trouble.NOSPACE_HISTORY)

_TROUBLES = (
    # These write to every disk. The cure of one member, or of one after another, does not.
    Row(
        (Trouble.DISK_FULL,),
        (*_RESTARTS, Op.CREATE, Op.RESTORE, Op.RAISE_QUOTA, Op.HAND_BACK),
        Outcome.REFUSE,
        "the data disk of a member is full",
        (Remedy("{free}", free=Manual(Action.FREE_DISK, "free space on that disk")),),
    ),
    Row(
        (Trouble.WRONG_CLOCK,),
        (Op.CREATE, Op.GROW, Op.CA_ROTATION, Op.ADOPTION),
        Outcome.REFUSE,
        "a clock is wrong, so new certificates would not be valid",
        (Remedy("{correct}", correct=_SET_CLOCK),),
    ),
    Row(
        (Trouble.LOST_STATE,),
        _NEED_THE_STATE,
        Outcome.REFUSE,
        "the members belong to a stack whose state is lost",
        (_ADOPT,),
    ),
    Row(
        (Trouble.NO_QUORUM,),
        _NEED_A_QUORUM,
        Outcome.REFUSE,
        "the cluster has no quorum",
        (_START, _RESTORE),
        unless=(Op.CREATE, Op.RESTORE, Op.MOVE),
    ),
    Row(
        (Trouble.NO_SPARE_VOTER,),
        (Op.DEFRAG, Op.RAISE_QUOTA),
        Outcome.REFUSE,
        "a voter is down, and the quorum needs all others",
        (_START, _MARK_LOST),
        unless=(Op.RESTORE, Op.MOVE, Op.REMOVE_LOST, Op.REJOIN),
    ),
    Row(
        (Trouble.VOTER_AWAY,),
        (*_RESTARTS, Op.GROW),
        Outcome.REFUSE,
        "a voter is down",
        (_START, _MARK_LOST),
        unless=(Op.CREATE, Op.RESTORE, Op.MOVE, Op.REMOVE_LOST, Op.REJOIN, Op.RAISE_QUOTA),
    ),
    # Our own cures need root's login from the state.
    *(
        Row(
            (Trouble.LOST_STATE, alarm),
            (Op.ADOPTION,),
            Outcome.REFUSE,
            _NOSPACE,
            (_MAKE_ROOM_FIRST,),
        )
        for alarm in _ALARMS
    ),
    # They also need the agent on every node.
    *(
        Row(
            (Op.HAND_BACK, alarm),
            (Op.DEFRAG, Op.RAISE_QUOTA),
            Outcome.REFUSE,
            "the database is full, and the former tool has a member again",
            (_MAKE_ROOM,),
            if_irreversible=True,
        )
        for alarm in _ALARMS
    ),
    Row(
        (Trouble.NOSPACE_LIVE,),
        (*_RESTARTS, Op.DEFRAG),
        Outcome.REFUSE,
        f"{_NOSPACE}, and live data fills the quota",
        (_RAISE_QUOTA, _DELETE_KEYS),
        unless=(Op.RESTORE, Op.RAISE_QUOTA),
    ),
    Row(
        (Trouble.NOSPACE_HISTORY,),
        _RESTARTS,
        Outcome.REFUSE,
        _NOSPACE,
        (_DEFRAG, _RAISE_QUOTA),
        unless=(Op.RESTORE, Op.RAISE_QUOTA),
    ),
)

_ADOPTING = "the adoption has not finished"
_RESTORING = "the restore has not finished"

_UNDER_WAY = (
    Row((Op.ADOPTION,), (Op.DESTROY, Op.HAND_BACK), Outcome.TAKE_BACK),
    Row(
        (Op.ADOPTION,),
        (Op.GROW, Op.SHRINK, Op.PATCH_RELEASE, *_MINOR, Op.MOVE, Op.RESTORE, Op.REVERT),
        Outcome.FINISH_FIRST,
        _ADOPTING,
        (_REPEAT, _GIVE_UP),
    ),
    Row(
        (Op.ADOPTION,),
        (Op.REMOVE_LOST,),
        Outcome.REFUSE,
        _ADOPTING,
        (
            Remedy(
                "remove the lost member with {remove}, run {destroy}, which keeps the data, and"
                " adopt the others",
                remove=Command("etcdctl member remove"),
                destroy=Command(f"{remedy.DESTROY.line} --skip-unreachable"),
            ),
        ),
    ),
    Row(
        (Op.RESTORE,),
        (Op.REVERT,),
        Outcome.FINISH_FIRST,
        f"{_RESTORING}, and a member serves the restored data already",
        (_REPEAT,),
        if_irreversible=True,
    ),
    # The others have yet to join that member, which needs its minor version.
    Row(
        (Op.RESTORE,),
        _MINOR,
        Outcome.FINISH_FIRST,
        f"{_RESTORING}, and a member serves the restored data already",
        (_REPEAT,),
        if_irreversible=True,
    ),
    # The revert would delete the only record of the new password.
    Row(
        (Op.PASSWORD_ROTATION,),
        (Op.REVERT,),
        Outcome.FINISH_FIRST,
        "etcd may have root's new password already",
        (
            Remedy(
                "{undo} and run {up}; a further generation then gives root another password",
                undo=Manual(Action.UNDO_EDIT, "undo this edit"),
                up=UP,
            ),
        ),
        if_irreversible=True,
    ),
    Row(
        (Op.RESTORE,),
        (Op.SHRINK, Op.MOVE),
        Outcome.FINISH_FIRST,
        _RESTORING,
        (
            _REPEAT + Text(", with {etcd_lost:true} meanwhile if its machine cannot be reached"),
            Remedy("to give it up, delete {restore}", restore=Edit("etcd_restore", Change.DELETE)),
        ),
    ),
    # Deletions come last in an update, and log in with the password that the state has.
    *(
        Row(
            (begun,),
            (other,),
            Outcome.FINISH_FIRST,
            f"the {begun.noun} has not finished",
            (_REPEAT,),
        )
        for begun, other in permutations((Op.SHRINK, Op.PASSWORD_ROTATION))
    ),
    # A member may still trust a CA whose certificates all have names.
    Row(
        (Op.CA_ROTATION,),
        (Op.CERT_LOGINS,),
        Outcome.FINISH_FIRST,
        "the CA rotation has not finished",
        (_REPEAT,),
    ),
    Row((Op.RESTORE,), (Op.DEFRAG,), Outcome.FINISH_FIRST, _RESTORING, (_FINISH,)),
    # The former unit has no relay to reach the others with.
    Row((Op.MOVE,), (Op.HAND_BACK,), Outcome.FINISH_FIRST, "the move has not finished", (_FINISH,)),
    Row((Op.UPGRADE,), (Op.DOWNGRADE,), Outcome.TAKE_BACK),
    Row((Op.DOWNGRADE,), (Op.UPGRADE,), Outcome.TAKE_BACK),
    # A new member must have the minor version of all voters.
    *(
        Row(
            (change,),
            (Op.GROW,),
            Outcome.FINISH_FIRST,
            f"the {change.noun} has not finished",
            (_REPEAT,),
            unless=(Op.RESTORE,),
        )
        for change in _MINOR
    ),
    # The version does not change while the cluster has a learner.
    Row(
        (Op.GROW,),
        _MINOR,
        Outcome.FINISH_FIRST,
        "a new member has not joined yet",
        (_REPEAT,),
        unless=(Op.RESTORE,),
    ),
    Row(
        (Op.CREATE,),
        _MINOR,
        Outcome.FINISH_FIRST,
        "some founding members run, and the creation has not finished",
        (_REPEAT,),
        unless=(Op.RESTORE,),
    ),
    Row((Op.CREATE,), (Op.DESTROY,), Outcome.TAKE_BACK),
    Row((Op.DESTROY,), (Op.REVERT,), Outcome.TAKE_BACK),
    Row(
        (Op.HAND_BACK,),
        (*_RESTARTS, Op.PASSWORD_ROTATION, Op.RESTORE, Op.DEFRAG, Op.RAISE_QUOTA, Op.REVERT),
        Outcome.FINISH_FIRST,
        "the hand-back has not finished, and the former tool has a member again",
        (
            Remedy(
                "{hand_back} and run {destroy}; the cluster can then be adopted again",
                hand_back=Manual(Action.OTHER, "hand the other members back"),
                destroy=remedy.DESTROY,
            ),
        ),
        if_irreversible=True,
    ),
    Row((Op.HAND_BACK,), (Op.ADOPTION, Op.REVERT), Outcome.TAKE_BACK),
    Row(
        (Op.HAND_BACK,),
        (Op.SHRINK,),
        Outcome.FINISH_FIRST,
        "the hand-back has not finished",
        (
            Remedy(
                "{undo}, raise {repair} on that {host} to adopt its member again, run {up}, and"
                " then repeat the edit",
                undo=Manual(Action.UNDO_EDIT, "undo this edit"),
                repair=Edit("etcd_repair", Change.RAISE),
                up=UP,
            ),
        ),
    ),
    *(
        Row((begun,), (Op.REVERT,), Outcome.TAKE_BACK)
        for begun in (Op.GROW, Op.SHRINK, Op.RESTART, *_MINOR, Op.CA_ROTATION, Op.MOVE, Op.RESTORE)
    ),
)

ROWS = (*_TROUBLES, *_UNDER_WAY)
"""Troubles come first: nothing under way can be finished before they are cured."""


@dataclass(frozen=True)
class Order:
    """Operations that one update cannot begin together, in the order in which they work."""

    first: Op
    then: tuple[Op, ...]
    note: str = ""
    """The end of the remedy."""
    unless: tuple[Op, ...] = ()


SEPARATE_UPDATES = (
    Order(Op.ADOPTION, (Op.RESTORE,)),
    Order(Op.MOVE, (Op.RESTORE,), ", even if that run finds no quorum"),
    Order(Op.MOVE, (Op.PATCH_RELEASE, *_MINOR)),
    # All members join a restored cluster with the declared version.
    *(Order(change, (Op.GROW,), unless=(Op.RESTORE,)) for change in _MINOR),
    Order(Op.CA_ROTATION, (Op.CERT_LOGINS,)),
    Order(Op.SHRINK, (Op.PASSWORD_ROTATION,)),
    # A member that leaves last would serve the former data until then.
    Order(Op.RESTORE, (Op.SHRINK,), "; a machine that is gone stays declared, as lost"),
)
