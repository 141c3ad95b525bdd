"""The plugin that Pulumi starts for programs in other languages."""

import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent))

from etcd_component.toolchain import workstation  # noqa: E402 - it is not installed

if refusal := workstation.refusal():
    sys.exit(refusal)

from etcd_component.resources.provider import serve  # noqa: E402 - it is not installed

serve(HERE, sys.argv[1:])
