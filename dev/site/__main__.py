"""`python -m dev.site DIRECTORY`: build the site. Each warning of Sphinx makes it fail."""

import sys
import tempfile
from pathlib import Path

from sphinx.cmd.build import main

from etcd_component.manual.pages import ROOT

with tempfile.TemporaryDirectory() as cache:
    folders = ["--conf-dir", str(Path(__file__).parent), "--doctree-dir", cache]
    sys.exit(main(["--quiet", "--fail-on-warning", *folders, str(ROOT), sys.argv[1]]))
