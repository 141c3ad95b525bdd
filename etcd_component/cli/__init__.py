"""The command line: what `python -m etcd_component` does besides Pulumi. It imports no Pulumi."""

from etcd_component.model import workstation

# Even the parser of the command line imports modules that Windows lacks.
if _refusal := workstation.refusal():
    raise SystemExit(_refusal)
