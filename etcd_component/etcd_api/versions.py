"""Comparing versions of etcd."""

from __future__ import annotations

import re


def minor_of(version: str) -> str:
    """The minor version, such as 3.6 for 3.6.16; empty if this is not a version."""
    match = re.match(r"(\d+\.\d+)\.", version)
    return match[1] if match else ""


def older(first: str, second: str) -> bool:
    """Whether the first version is older than the second. Accepts minor versions too."""
    return numbers(first) < numbers(second)


def numbers(version: str) -> list[int]:
    """The first three numbers of a version, for sorting releases."""
    return [int(number) for number in re.findall(r"\d+", version)[:3]]
