"""The finding that the disk of a state in a local directory is nearly full."""

import math
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import Action, Remedy, by_hand

FREE_SPACE: Final = "free space and inodes there (see `df -h`, `df -i` and `quota`)"


@dataclass(frozen=True, slots=True)
class Shortage:
    """The finding that a state's directory has too little room."""

    directory: Path
    needed: int
    """The bytes that must be free."""

    @property
    def danger(self) -> Coded:
        """What is wrong, without a full stop."""
        return Coded(
            "no-room-for-state",
            "this machine has too little room for the state in {directory}, and a full disk would"
            " destroy the state",
            directory=str(self.directory),
        )

    @property
    def remedy(self) -> Remedy:
        """What to do about it."""
        mebibytes = math.ceil(self.needed / 2**20)
        return by_hand(Action.FREE_DISK, f"{FREE_SPACE}, at least {mebibytes} MiB")
