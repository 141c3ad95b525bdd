"""The Pulumi resources. Only this package and the program import Pulumi.

Released programs import `sdk`, and released plugins import `provider`, so those two cannot move.
"""

from etcd_component.model import workstation

# Every program imports this package first, so refuse here, before the imports that fail on Windows.
if _refusal := workstation.refusal():
    from etcd_component.resources.messages import display

    raise display.run_error(_refusal)
