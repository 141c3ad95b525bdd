"""The Pulumi program: the clusters and the monitor of the stack's inventory."""

import atexit
import gc

import pulumi

import etcd_component

# Nearly all objects live until the end, and searching them for garbage takes a tenth of a run.
gc.set_threshold(200_000)
atexit.register(gc.freeze)
try:
    etcd_component.run_stack()
except pulumi.RunError as refusal:
    pulumi.error(str(refusal))
    raise SystemExit(32) from None  # With this code, Pulumi adds no error of its own.
