"""The former location of `observe.pulumi_arguments`, which the program of release 0.2 imports."""

from etcd_component.observe.pulumi_arguments import config_file, pulumi_arguments, to_replace

__all__ = ["config_file", "pulumi_arguments", "to_replace"]
