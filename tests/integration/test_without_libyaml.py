"""A Python environment whose PyYAML was built without libyaml."""

import os
import re
import shlex
import shutil
import subprocess
import sys
import sysconfig
import venv
import zipfile
from importlib import metadata
from pathlib import Path

import yaml


def pack_installed_wheel(folder):
    """Stand in for the package index."""
    package = metadata.distribution("pyyaml")
    tag = re.search(r"Tag: (.*)", package.read_text("WHEEL"))[1]
    with zipfile.ZipFile(folder / f"pyyaml-{package.version}-{tag}.whl", "w") as wheel:
        for file in package.files:
            if file.suffix != ".pyc":
                wheel.write(file.locate(), str(file))


def test_a_command_prints_one_error_whose_fix_works(tmp_path):
    venv.create(tmp_path / "venv", symlinks=True)
    (packages,) = tmp_path.glob("venv/lib/*/site-packages")
    without = shutil.ignore_patterns("_yaml*")
    shutil.copytree(Path(yaml.__file__).parent, packages / "yaml", ignore=without)
    (packages / "rest.pth").write_text(
        f"{Path(__file__).parents[2]}\n{sysconfig.get_path('purelib')}"
    )
    (tmp_path / "Pulumi.yaml").write_text("name: etcd\nbackend: {url: 'file://.'}\n")
    pack_installed_wheel(tmp_path)
    variables = {**os.environ, "PIP_NO_INDEX": "1", "PIP_FIND_LINKS": str(tmp_path)}

    def run(*line):
        done = subprocess.run(
            line, cwd=tmp_path, env=variables, capture_output=True, text=True, check=False
        )
        return done.stdout + done.stderr

    command = tmp_path / "venv/bin/python", "-m", "etcd_component", "recover", "prod"
    printed = run(*command)
    assert printed.count("without libyaml") == 1
    assert "Traceback" not in printed
    (advice,) = re.findall(r"`(pip .*?)`", printed)
    assert "Successfully installed" in run(sys.executable, "-m", *shlex.split(advice))
    assert "libyaml" not in run(*command).replace(str(tmp_path), "")
