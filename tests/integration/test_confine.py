"""Code without its guards cannot reach the machine that runs it."""

import subprocess

import pytest

pytestmark = pytest.mark.slow

LOOK = """
for path in /etc /var/lib /proc/sys/kernel/hostname "$0" /tmp; do
    test -w "$path" && echo "$path"
done
test -e /run/systemd && echo systemd
ip -brief link show up | cut -d ' ' -f 1
echo $PPID
touch "$0/kept" lost && exit 3
"""


@pytest.mark.root
def test_command_has_its_own_files_network_and_processes(tmp_path, pytestconfig, lab_or_fail):
    (results := tmp_path / "results").mkdir()
    argv = [pytestconfig.rootpath / "dev/guards/confine", results, "sh", "-c", LOOK, results]
    done = subprocess.run(argv, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.stdout.split() == [str(results), "/tmp", "lo", "1"], done.stderr
    assert done.returncode == 3
    assert sorted(path.name for path in tmp_path.rglob("*")) == ["kept", "results"]
