"""All operations, by name."""

from __future__ import annotations

import re

from dev.walk.operations import (
    access,
    backups,
    certificates,
    combined,
    lifecycle,
    members,
    mistakes,
    options,
    settings,
    space,
)
from dev.walk.operations.base import Operation


def _named(*operations: Operation) -> dict[str, Operation]:
    """By their names in the file of a walk: `lose-data` for `LoseData`."""
    return {
        re.sub(r"(?<!^)(?=[A-Z])", "-", type(operation).__name__).lower(): operation
        for operation in operations
    }


_EDITS = _named(
    members.Grow(),
    members.Shrink(),
    members.Replace(),
    members.AddLearner(),
    members.EndLearner(),
    settings.ChangeSetting(),
    settings.ChangePorts(),
    settings.ChangeVersion(),
    access.AddUser(),
    access.RemoveUser(),
    access.ChangeClientPassword(),
    access.RevokeCertificate(),
    access.ChangeRootPassword(),
    certificates.RenewCertificates(),
    certificates.RenewCa(),
    certificates.RotateCa(),
    backups.SwitchBackups(),
)
"""Edits of a healthy cluster, of which people make several at once."""

SPACE = _named(space.ChangeDefrag(), space.Defragment(), space.FillUp())

BY_NAME = _EDITS | _named(
    combined.Both(_EDITS),
    combined.Undo(),
    members.Lose(),
    members.LoseMajority(),
    members.ForgetLost(),
    members.LoseData(),
    members.LoseWrites(),
    certificates.SkipCaStep(),
    backups.RestoreBackup(),
    backups.RestoreSurvivor(),
    backups.RestoreAgain(),
    backups.ReturnLost(),
    options.ReplaceResource(),
    options.UpdateTarget(),
    options.DestroyTarget(),
    options.ContinueOnError(),
    lifecycle.SwitchSafeguard(),
    lifecycle.SwitchMonitor(),
    lifecycle.ChangeNothing(),
    lifecycle.Repair(),
    lifecycle.RestoreState(),
    lifecycle.LoseState(),
    lifecycle.Destroy(),
    mistakes.Renumber(),
    mistakes.Move(),
    mistakes.Demote(),
    mistakes.DeclareLost(),
    mistakes.Rename(),
    mistakes.MoveData(),
    *SPACE.values(),
)
