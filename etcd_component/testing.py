"""Mocks for the unit tests of a program with `EtcdCluster`: see `docs/programs/own-program.md`."""

from etcd_component.resources.testing.mocks import EtcdMocks

__all__ = ["EtcdMocks"]
