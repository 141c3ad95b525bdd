"""The rules that `table` reads: which operations must wait for another, or for a fault's fix.

The first row that applies decides, and an operation that no row names may run.
`etcd-cluster help RULE` and the manual's table of rollbacks are made from these rows.
tests/unit/table requires that each operation which a row refuses is really refused somewhere.

A *hand-back* returns an adopted cluster to the tool that ran it before (the former tool).
"""

from __future__ import annotations

from etcd_component.advice import remedy
from etcd_component.advice.remedy import UP, Action, Command, Edit, EditKind, Manual, Remedy
from etcd_component.advice.text import Text, aside
from etcd_component.shared.operations.operations import Operation as Op
from etcd_component.shared.operations.operations import Trouble
from etcd_component.shared.operations.row import OperationStage, Outcome, TableRow

_FINISH = Remedy("run {up} to finish it", up=UP)
_REMOVE_CLUSTER = Remedy(
    "run {destroy} if the stack has no other cluster, else delete this one from the {inventory}",
    destroy=remedy.DESTROY,
)
_GIVE_UP = Remedy("to give it up and keep the data, {remove}", remove=_REMOVE_CLUSTER)
_START = Remedy("{start}", start=Manual(Action.START_MACHINE, "start the members that are down"))
_MARK_LOST = Remedy(
    "if a machine is gone for good, set {lost} on it and run {up}",
    lost=Edit("etcd_lost", True),
    up=UP,
)
_RESTORE = Remedy(
    "if they are gone for good, restore the data of a survivor ({restore})",
    restore=Edit("etcd_restore", EditKind.RAISE),
    up=UP,
)
_DEFRAG = Remedy("run {defrag}", defrag=remedy.DEFRAG)
_RAISE_QUOTA = Remedy(
    "raise {quota}, run {up} and then {defrag}",
    quota=Edit("etcd_quota", EditKind.RAISE),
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
    adopt=Edit("etcd_adopt", EditKind.RAISE),
    inspect=Command("etcd-cluster inspect"),
)
_SET_CLOCK = Manual(Action.SET_CLOCK, "synchronise both clocks with chrony or systemd-timesyncd")
_FINISH_WITH_ROOM = Remedy(
    "under NOSPACE raise {quota}, and run {up}", quota=Edit("etcd_quota", EditKind.RAISE), up=UP
)
_REMOVE_LATER = Remedy(
    "{undo}, run {up}, and then repeat it",
    undo=Manual(Action.UNDO_EDIT, "undo the edit that removes them"),
    up=UP,
)
REPLACE_EXPIRED_CA = Remedy(
    "set {ca_cert} and {ca_key} to its renewal or to another CA, and run {up}",
    ca_cert=Edit("etcd_ca_cert", EditKind.SET),
    ca_key=Edit("etcd_ca_key", EditKind.SET),
    up=UP,
)

_MINOR = (Op.UPGRADE, Op.DOWNGRADE)
_NEED_PEERS = (Op.CREATE, Op.RESTART, Op.GROW, Op.REJOIN, Op.REPAIR, Op.CONTINUE)
"""Operations that may start a member, which is ready only once it has connected to its peers."""
_HALF_DONE_OR_BEGINNING = (OperationStage.PRESENT, OperationStage.BEGINNING)

_TROUBLES = (
    # These operations write to every member's disk, so one full disk blocks them. Recovering
    # members one at a time does not need the other disks, and stays allowed.
    TableRow(
        "data-disk-full",
        (Trouble.DISK_FULL,),
        (Op.RESTART, Op.RAISE_QUOTA, Op.HAND_BACK),
        Outcome.REFUSE,
        "the data disk of a member is full",
        (Remedy("{free}", free=Manual(Action.FREE_DISK, "free space or inodes on that disk")),),
        not_advised=(Op.CREATE, Op.RESTORE),
    ),
    TableRow(
        "clock-is-wrong",
        (Trouble.WRONG_CLOCK,),
        (Op.CLAIM,),
        Outcome.REFUSE,
        "a clock is wrong, so new certificates would not be valid",
        (Remedy("{correct}", correct=_SET_CLOCK),),
    ),
    TableRow(
        "state-is-lost",
        (Trouble.LOST_STATE,),
        (Op.CLAIM,),
        Outcome.REFUSE,
        "the members belong to a stack whose state is lost",
        (_ADOPT,),
    ),
    # Refuse a version change until the CA is replaced. The change begins with a backup, which would
    # run before the members get the new CA, and so fail.
    TableRow(
        "version-with-expired-ca",
        (Trouble.EXPIRED_CA,),
        (Op.VERSION_CHANGE,),
        Outcome.REFUSE,
        "the CA has expired, so no backup can be taken",
        (remedy.by_hand(Action.OTHER, "keep the version until an update has replaced the CA"),),
    ),
    TableRow(
        "ca-has-expired",
        (Trouble.EXPIRED_CA,),
        (Op.RESTART, Op.GROW, Op.SHRINK, Op.RESTORE, Op.REPAIR, Op.REJOIN, Op.ACCESS_CHANGE),
        Outcome.REFUSE,
        "the CA has expired",
        (REPLACE_EXPIRED_CA,),
        unless=(Op.REPLACE_CA,),
        clause="so members, their settings and users cannot change",
    ),
    # The next three troubles can cause the loss of a quorum or a voter, so their rows come before
    # the rows about those losses.
    TableRow(
        "peer-port-is-closed",
        (Trouble.PEER_PORT_CLOSED,),
        (Op.RESTART,),
        Outcome.REFUSE,
        "new connections between members fail",
        (remedy.by_hand(Action.OPEN_PORT, "open the peer port between all members"),),
        not_advised=(
            *(each for each in _NEED_PEERS if each is not Op.RESTART),
            Op.RAISE_QUOTA,
            Op.RESTORE,
            Op.MOVE,
        ),
    ),
    TableRow(
        "member-is-cut-off",
        (Trouble.CUT_OFF,),
        (),
        Outcome.REFUSE,
        "a member is cut off from its peers",
        (remedy.by_hand(Action.MEND_NETWORK, "repair the network between the members"),),
        unless=(Op.RESTORE, Op.MOVE, Op.REMOVE_LOST, Op.RAISE_QUOTA),
        not_advised=_NEED_PEERS,
    ),
    TableRow(
        "disk-is-slow",
        (Trouble.SLOW_DISK,),
        (),
        Outcome.REFUSE,
        "the data disk of a member is too slow",
        (remedy.by_hand(Action.SPEED_UP_DISK, "take other load off that disk, or replace it"),),
        unless=(Op.RESTORE, Op.REMOVE_LOST, Op.RAISE_QUOTA),
        not_advised=(Op.RESTART, Op.GROW),
    ),
    TableRow(
        "quorum-is-lost",
        (Trouble.NO_QUORUM,),
        (Op.RESTART, Op.DEFRAG, Op.RAISE_QUOTA),
        Outcome.REFUSE,
        "the cluster has no quorum",
        (_START, _RESTORE),
        unless=(Op.CREATE, Op.RESTORE, Op.MOVE),
        not_advised=(Op.GROW, Op.SHRINK, Op.PASSWORD_ROTATION, Op.REJOIN, Op.REMOVE_LOST),
    ),
    TableRow(
        "no-voter-to-spare",
        (Trouble.NO_SPARE_VOTER,),
        (Op.DEFRAG, Op.RAISE_QUOTA),
        Outcome.REFUSE,
        "a voter is down, and the quorum needs all others",
        (_START, _MARK_LOST),
        unless=(Op.RESTORE, Op.MOVE, Op.REMOVE_LOST, Op.REJOIN),
    ),
    TableRow(
        "voter-is-down",
        (Trouble.VOTER_AWAY,),
        (Op.RESTART,),
        Outcome.REFUSE,
        "a voter is down",
        (_START, _MARK_LOST),
        unless=(Op.CREATE, Op.RESTORE, Op.MOVE, Op.REMOVE_LOST, Op.REJOIN, Op.RAISE_QUOTA),
        not_advised=(Op.GROW,),
    ),
    # This package's own fixes for NOSPACE need root's login from the state, so the remedy uses
    # etcdctl.
    TableRow(
        "nospace-without-state",
        (Trouble.LOST_STATE, Trouble.NOSPACE_HISTORY),
        (Op.ADOPTION,),
        Outcome.REFUSE,
        "the alarm NOSPACE is raised in another tool's cluster, which no state has yet",
        (_MAKE_ROOM_FIRST,),
    ),
    # The remedy uses etcdctl here too: this package's fixes for NOSPACE need the agent on every
    # node, and a hand-back removes the agent.
    TableRow(
        "nospace-during-hand-back",
        (Op.HAND_BACK, Trouble.NOSPACE_HISTORY),
        (),
        Outcome.REFUSE,
        "the database is full, and the former tool has a member again",
        (_MAKE_ROOM,),
        stages=(OperationStage.IRREVERSIBLE,),
        not_advised=(Op.DEFRAG, Op.RAISE_QUOTA),
    ),
    TableRow(
        "nospace-by-live-data",
        (Trouble.NOSPACE_LIVE,),
        (Op.DEFRAG,),
        Outcome.REFUSE,
        "the alarm NOSPACE is raised, and live data fills the quota",
        (_RAISE_QUOTA, _DELETE_KEYS),
    ),
    TableRow(
        "nospace-alarm",
        (Trouble.NOSPACE_HISTORY,),
        (Op.RESTART,),
        Outcome.REFUSE,
        "the alarm NOSPACE is raised",
        (_DEFRAG, _RAISE_QUOTA),
        unless=(Op.RESTORE, Op.RAISE_QUOTA),
    ),
)

_UNDER_WAY = (
    TableRow("give-up-adoption", (Op.ADOPTION,), (Op.DESTROY, Op.HAND_BACK), Outcome.TAKE_BACK),
    TableRow(
        "edit-during-adoption",
        (Op.ADOPTION,),
        (Op.GROW, Op.SHRINK, Op.PATCH_RELEASE, *_MINOR, Op.MOVE, Op.RESTORE, Op.REVERT),
        Outcome.FINISH_FIRST,
        "the adoption has not finished",
        (remedy.REPEAT_LATER, _GIVE_UP),
    ),
    TableRow(
        "lost-during-adoption",
        (Op.ADOPTION,),
        (Op.REMOVE_LOST,),
        Outcome.REFUSE,
        "the adoption has not finished",
        (
            Remedy(
                "remove the lost member with {remove}, run {destroy}, which keeps the data, and"
                " adopt the others",
                remove=Command("etcdctl member remove"),
                destroy=Command(f"{remedy.DESTROY.line} --skip-unreachable"),
            ),
        ),
    ),
    TableRow(
        "revert-of-serving-restore",
        (Op.RESTORE,),
        (Op.REVERT,),
        Outcome.FINISH_FIRST,
        "the restore has not finished, and a member serves the restored data already",
        (remedy.REPEAT_LATER,),
        stages=(OperationStage.IRREVERSIBLE,),
    ),
    # The other members have yet to join the restored member, and need its minor version for that.
    # So the version must not change until the restore has finished.
    TableRow(
        "version-during-restore",
        (Op.RESTORE,),
        _MINOR,
        Outcome.FINISH_FIRST,
        "the restore has not finished, and a member serves the restored data already",
        (remedy.REPEAT_LATER,),
        stages=(OperationStage.IRREVERSIBLE,),
    ),
    # Refuse to revert a password change that etcd may have applied, because that would delete the
    # only record of root's new password.
    TableRow(
        "revert-of-new-password",
        (Op.PASSWORD_ROTATION,),
        (Op.REVERT,),
        Outcome.FINISH_FIRST,
        "etcd may have root's new password already",
        (
            Remedy(
                "{undo} and run {up}; a further generation then gives root another password",
                undo=remedy.UNDO,
                up=UP,
            ),
        ),
        stages=(OperationStage.IRREVERSIBLE,),
    ),
    TableRow(
        "members-during-restore",
        (Op.RESTORE,),
        (Op.SHRINK, Op.MOVE),
        Outcome.FINISH_FIRST,
        "the restore has not finished",
        (
            Remedy(
                "{repeat}, with {etcd_lost:true} meanwhile if its machine cannot be reached",
                repeat=remedy.REPEAT_LATER,
            ),
            Remedy(
                "to give it up, delete {restore}",
                restore=Edit("etcd_restore", EditKind.DELETE),
                up=UP,
            ),
        ),
    ),
    # A member is removed at the end of an update, with the root password that the state recorded
    # earlier. A new password would make that login fail, so each of the two operations waits for
    # the other to finish.
    TableRow(
        "password-during-removal",
        (Op.SHRINK,),
        (Op.PASSWORD_ROTATION,),
        Outcome.FINISH_FIRST,
        "the removal of a member has not finished",
        (remedy.REPEAT_LATER,),
        stages=_HALF_DONE_OR_BEGINNING,
    ),
    TableRow(
        "removal-during-password-change",
        (Op.PASSWORD_ROTATION,),
        (Op.SHRINK,),
        Outcome.FINISH_FIRST,
        "the password change has not finished",
        (remedy.REPEAT_LATER,),
    ),
    # Logins by certificate wait for the end of a CA rotation. Until then a member may still trust a
    # CA that puts a common name into every certificate, and each of those certificates would be a
    # login.
    TableRow(
        "logins-during-ca-rotation",
        (Op.CA_ROTATION,),
        (Op.CERT_LOGINS,),
        Outcome.FINISH_FIRST,
        "the CA rotation has not finished",
        (remedy.REPEAT_LATER,),
        stages=_HALF_DONE_OR_BEGINNING,
    ),
    TableRow(
        "defrag-during-restore",
        (Op.RESTORE,),
        (Op.DEFRAG,),
        Outcome.FINISH_FIRST,
        "the restore has not finished",
        (_FINISH,),
    ),
    # The next three rows refuse a defragmentation by a restart, because that restart would also
    # apply the pending change of the unfinished operation.
    TableRow(
        "defrag-during-move",
        (Op.MOVE,),
        (Op.DEFRAG_BY_RESTART,),
        Outcome.FINISH_FIRST,
        "the move of that member has not finished",
        (_FINISH_WITH_ROOM,),
        clause="while its peer URL changes",
    ),
    TableRow(
        "defrag-during-port-change",
        (Op.PORT_CHANGE,),
        (Op.DEFRAG_BY_RESTART,),
        Outcome.FINISH_FIRST,
        "that member has not announced its new peer port",
        (_FINISH_WITH_ROOM,),
        clause="while its peer URL changes",
    ),
    TableRow(
        "defrag-during-adoption",
        (Op.ADOPTION,),
        (Op.DEFRAG_BY_RESTART,),
        Outcome.FINISH_FIRST,
        "that member still runs under its former unit",
        (_FINISH_WITH_ROOM,),
        clause="before it is adopted",
    ),
    # During a move to new addresses, a member reaches its peers through a relay that the agent
    # runs. The former tool's unit does not run that relay, so a hand-back waits for the move.
    TableRow(
        "hand-back-during-move",
        (Op.MOVE,),
        (Op.HAND_BACK,),
        Outcome.FINISH_FIRST,
        "the move has not finished",
        (_FINISH,),
    ),
    TableRow("undo-upgrade", (Op.UPGRADE,), (Op.DOWNGRADE,), Outcome.TAKE_BACK),
    TableRow("undo-downgrade", (Op.DOWNGRADE,), (Op.UPGRADE,), Outcome.TAKE_BACK),
    # A new member must run the same minor version as all voters, so a join waits for the version
    # change. A restore is exempt, because all members join the restored cluster with the declared
    # version.
    TableRow(
        "join-during-upgrade",
        (Op.UPGRADE,),
        (Op.GROW,),
        Outcome.FINISH_FIRST,
        "the upgrade has not finished",
        (remedy.REPEAT_LATER,),
        stages=_HALF_DONE_OR_BEGINNING,
        unless=(Op.RESTORE,),
    ),
    TableRow(
        "join-during-downgrade",
        (Op.DOWNGRADE,),
        (Op.GROW,),
        Outcome.FINISH_FIRST,
        "the downgrade has not finished",
        (remedy.REPEAT_LATER,),
        stages=_HALF_DONE_OR_BEGINNING,
        unless=(Op.RESTORE,),
    ),
    # A version change waits for a join: etcd lets a member join only with the minor version that
    # the others run.
    TableRow(
        "version-during-join",
        (Op.GROW,),
        _MINOR,
        Outcome.FINISH_FIRST,
        "a new member has not joined yet",
        (remedy.REPEAT_LATER,),
        unless=(Op.RESTORE,),
    ),
    TableRow(
        "version-during-creation",
        (Op.CREATE,),
        _MINOR,
        Outcome.FINISH_FIRST,
        "some founding members run, and the creation has not finished",
        (remedy.REPEAT_LATER,),
        unless=(Op.RESTORE,),
    ),
    TableRow("give-up-creation", (Op.CREATE,), (Op.DESTROY,), Outcome.TAKE_BACK),
    TableRow(
        "update-after-late-destroy",
        (Op.DESTROY,),
        (Op.REVERT,),
        Outcome.FINISH_FIRST,
        "a destroy has deleted root's password from the state",
        (
            Remedy(
                "to finish it, run {destroy}; to keep a cluster that has all its members, adopt it"
                " with a new stack, as after the loss of a state",
                destroy=remedy.DESTROY,
            ),
        ),
        stages=(OperationStage.IRREVERSIBLE,),
    ),
    TableRow("revert-destroy", (Op.DESTROY,), (Op.REVERT,), Outcome.TAKE_BACK),
    TableRow(
        "access-during-destroy",
        (Op.DESTROY,),
        (Op.REMOVE_ACCESS,),
        Outcome.FINISH_FIRST,
        "the destroy has not finished",
        (_REMOVE_LATER,),
        clause="in an update that takes back an unfinished destroy, which has deleted the steps"
        " that remove them",
    ),
    # Pulumi deletes a resource with the script that its state has recorded. A state that was
    # converted from release 0.1 has no such scripts yet, so removals wait until an update has
    # recorded them.
    TableRow(
        "removal-during-migration",
        (Op.MIGRATION,),
        (Op.SHRINK, Op.REMOVE_ACCESS, Op.DESTROY),
        Outcome.FINISH_FIRST,
        "the migration from release 0.1 is not finished",
        (_REMOVE_LATER,),
    ),
    TableRow(
        "edit-during-hand-back",
        (Op.HAND_BACK,),
        (Op.RESTART, Op.PASSWORD_ROTATION, Op.RESTORE, Op.DEFRAG, Op.RAISE_QUOTA),
        Outcome.FINISH_FIRST,
        "the hand-back has not finished, and the former tool has a member again",
        (
            Remedy(
                "if the cluster is protected, undo any new edit, {lift}; then {hand_back}, and"
                " {remove}; the cluster can then be adopted again",
                # The table does not know whether the safeguard is on, so these steps do not count.
                lift=aside(remedy.advise_lifting_safeguard("a handed-back member")),
                hand_back=Manual(Action.OTHER, "hand the other members back"),
                remove=_REMOVE_CLUSTER,
            ),
        ),
        stages=(OperationStage.IRREVERSIBLE,),
        not_advised=(Op.REVERT,),
    ),
    TableRow("undo-hand-back", (Op.HAND_BACK,), (Op.ADOPTION, Op.REVERT), Outcome.TAKE_BACK),
    TableRow(
        "removal-during-hand-back",
        (Op.HAND_BACK,),
        (Op.SHRINK,),
        Outcome.FINISH_FIRST,
        "the hand-back has not finished",
        (
            Remedy(
                "{undo}, raise {repair} on that {host} to adopt its member again, run {up}, and"
                " then repeat the edit",
                undo=remedy.UNDO,
                repair=Edit("etcd_repair", EditKind.RAISE),
                up=UP,
            ),
        ),
    ),
    TableRow("revert-join", (Op.GROW,), (Op.REVERT,), Outcome.TAKE_BACK),
    TableRow("revert-removal", (Op.SHRINK,), (Op.REVERT,), Outcome.TAKE_BACK),
    TableRow("revert-restart", (Op.RESTART,), (Op.REVERT,), Outcome.TAKE_BACK),
    TableRow("revert-upgrade", (Op.UPGRADE,), (Op.REVERT,), Outcome.TAKE_BACK),
    TableRow("revert-downgrade", (Op.DOWNGRADE,), (Op.REVERT,), Outcome.TAKE_BACK),
    TableRow("revert-ca-rotation", (Op.CA_ROTATION,), (Op.REVERT,), Outcome.TAKE_BACK),
    TableRow("revert-move", (Op.MOVE,), (Op.REVERT,), Outcome.TAKE_BACK),
    TableRow("revert-restore", (Op.RESTORE,), (Op.REVERT,), Outcome.TAKE_BACK),
)

_IN_ONE_UPDATE = (
    TableRow(
        "restore-with-adoption", (Op.ADOPTION,), (Op.RESTORE,), stages=(OperationStage.BEGINNING,)
    ),
    TableRow(
        "restore-with-move",
        (Op.MOVE,),
        (Op.RESTORE,),
        stages=(OperationStage.BEGINNING,),
        note=", even if that run finds no quorum",
    ),
    TableRow(
        "version-with-move",
        (Op.MOVE,),
        (Op.PATCH_RELEASE, *_MINOR),
        stages=(OperationStage.BEGINNING,),
    ),
    # Refuse a removal in the update of a restore. A member leaves only at the end of the update,
    # and would serve the data from before the restore until then.
    TableRow(
        "removal-with-restore",
        (Op.RESTORE,),
        (Op.SHRINK,),
        stages=(OperationStage.BEGINNING,),
        note="; a machine that is gone stays declared, as lost",
    ),
    TableRow(
        "move-with-port-change",
        (Op.PORT_CHANGE,),
        (Op.MOVE,),
        stages=(OperationStage.SAME_UPDATE,),
        clause=Text("in the update that changes {etcd_peer_port}"),
        ways=(
            Remedy(
                "run {up} with the new addresses alone, then change {port}",
                port=Edit("etcd_peer_port", EditKind.REVERT),
                up=UP,
            ),
        ),
    ),
    TableRow(
        "access-with-password-change",
        (Op.PASSWORD_ROTATION,),
        (Op.REMOVE_ACCESS,),
        stages=(OperationStage.SAME_UPDATE,),
        clause="in an update that changes root's password, because their removal needs the"
        " previous one",
        ways=(_REMOVE_LATER,),
    ),
    TableRow(
        "ca-with-end-of-logins",
        (Op.END_CERT_LOGINS,),
        (Op.ORDINARY_CA,),
        stages=(OperationStage.SAME_UPDATE,),
        clause=Text(
            "in the update that turns {etcd_cert_logins} off: meanwhile, every certificate with a"
            " name would log in without a password"
        ),
        ways=(
            Remedy(
                "{undo}, run {up}, and then repeat it",
                undo=Manual(Action.UNDO_EDIT, "undo the edit of the CAs"),
                up=UP,
            ),
        ),
    ),
    # These rows have no `reason`. The node writes the refusal itself, so that it can name the
    # versions that it has found.
    TableRow(
        "version-with-port-change", (Op.PORT_CHANGE,), _MINOR, stages=(OperationStage.SAME_MEMBER,)
    ),
    TableRow("version-with-restore", (Op.RESTORE,), _MINOR, stages=(OperationStage.SAME_MEMBER,)),
    TableRow("version-with-rejoin", (Op.REJOIN,), _MINOR, stages=(OperationStage.SAME_MEMBER,)),
)

ROWS = (*_TROUBLES, *_UNDER_WAY, *_IN_ONE_UPDATE)
"""Troubles come first, because no operation under way can finish before they are fixed."""
