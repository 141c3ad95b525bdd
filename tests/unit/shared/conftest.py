"""The shared layer runs on nodes too, so its tests are kept from this machine like the agent's."""

from tests.unit.agent.conftest import machine, no_scratch_in_run, only_own_processes

__all__ = ["machine", "no_scratch_in_run", "only_own_processes"]
