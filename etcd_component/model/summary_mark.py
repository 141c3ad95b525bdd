"""The program marks messages, so that `etcd-cluster` knows which ones belong in its closing lines.

A mark begins the text, because Pulumi's events pass on no field that a program could set.
"""

from typing import Final

VARIABLE: Final = "ETCD_MARK_SUMMARIES"
"""`etcd-cluster` sets this variable, and removes the marks again."""
ALL_MARKS: Final = "2"
"""The variable has this value. Up to release 0.5 it is 1, and the command knows only `MARK`."""
MARK: Final = "[summary] "
"""The message says what an update will do or has done."""
ON_SUCCESS: Final = " [on success] "
"""The rest replaces the message if the update succeeds, which the program never learns.

In a note or a warning, that rest is what the reader still has to do. It may be empty.
"""
STEPS_VARIABLE: Final = "ETCD_MARK_STEPS"
"""`etcd-cluster` sets this too. Up to release 0.6, it takes `ON_SUCCESS` only in a summary."""
UPDATE_FOLLOWS: Final = "ETCD_UPDATE_FOLLOWS"
"""This variable is set for the preview of `etcd-cluster up`, whose update shares its screen."""
CONFIRMED: Final = "confirmed"
"""`UPDATE_FOLLOWS` has this value if no question comes between the two."""
MINOR: Final = "[minor] "
"""The warning asks for no step after this update, so the closing lines do not repeat it."""
URGENT: Final = "[urgent] "
"""Clients fail until the reader follows the warning, so it comes last."""
