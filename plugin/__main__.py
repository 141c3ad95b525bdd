"""The plugin that Pulumi starts for programs in other languages."""

import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent))

from etcd_component.resources.provider import serve  # noqa: E402 - it is not installed

serve((HERE / "schema.json").read_text(encoding="utf-8"), sys.argv[1:])
