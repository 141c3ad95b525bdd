"""The name and peer URL of another member, and the parser of their `name=peer-url` form."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True)
class Peer:
    """The name and peer URL of a member."""

    name: str
    url: str


def parse_peers(text: str) -> list[Peer]:
    """Parse `name=peer-url` pairs, separated by newlines or commas."""
    pairs = (part.split("=", 1) for part in text.replace(",", "\n").split("\n") if "=" in part)
    return [Peer(name.strip(), url.strip()) for name, url in pairs]
