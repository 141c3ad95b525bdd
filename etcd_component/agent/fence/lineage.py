"""The lineage of the instance on this machine, from its files."""

from __future__ import annotations

import secrets
from typing import TYPE_CHECKING

from etcd_component.agent.decide.lineage import VARIANTS, Lineage
from etcd_component.agent.runtime import claim_file
from etcd_component.agent.system import files

if TYPE_CHECKING:
    from etcd_component.agent.system.paths import Paths


def load(paths: Paths) -> Lineage:
    """Its owner is empty if the claim is lost."""
    restored = files.as_number(files.read_text(paths.restored))
    return Lineage(paths.cluster, claim_file.held(paths).owner, restored)


def new_token(paths: Paths, number: int) -> str:
    """A cluster token by which former members recognise this restore."""
    return load(paths).token(number, secrets.randbelow(VARIANTS))
