"""The command line `etcd-cluster`. It does not import Pulumi's SDK."""

from etcd_component.toolchain import workstation

# Check the platform first: even the argument parser imports modules that Windows lacks.
if _refusal := workstation.refusal():
    raise SystemExit(_refusal)
