"""Runs the test tools of Prometheus and VictoriaMetrics."""

from __future__ import annotations

import os
import subprocess
from pathlib import Path


def run(*argv: str | Path, **environment: str) -> None:
    result = subprocess.run(
        argv, capture_output=True, text=True, check=False, env={**os.environ, **environment}
    )
    assert result.returncode == 0, (result.stdout + result.stderr)[-20000:]
