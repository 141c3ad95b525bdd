"""The Pulumi resources. Only this package and the program import Pulumi."""

from etcd_component.toolchain import workstation

# Every program imports this package first, so refuse here, before the imports that fail on Windows.
if _refusal := workstation.refusal():
    from etcd_component.resources.messages import display

    raise display.run_error(_refusal)
