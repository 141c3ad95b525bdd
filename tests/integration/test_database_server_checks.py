"""A printed check judges the files that Patroni uses, whatever lies beside them."""

import re
import subprocess
from dataclasses import replace

import pytest

from dev.clients.patroni_layouts import LAYOUTS
from etcd_component.advice import database_servers
from tests.docs.pages import ROOT
from tests.support.instructions.database_servers import is_as_demanded
from tests.unit.helpers.model.models import with_all
from tests.unit.helpers.plan.demotions import PG, SECOND, planned, said, used

EDITS = {
    "login": (used(clients=(PG, SECOND)), used(clients=(replace(PG, password="new"), SECOND))),
    "removal": (used(clients=(PG, SECOND)), used(clients=(SECOND,))),
    "signer": (used(ca_trusted=(1, 2), ca_signing=1), used(ca_trusted=(1, 2), ca_signing=2)),
    "issuer": (used(ca_trusted=(1, 2), ca_signing=2), used(ca_trusted=(2,), ca_signing=2)),
    "serial": (used(), used(revoked=("1f",))),
    "hosts": (with_all(used(), cert_names=("lb.example",)), used()),
}
SECTIONS = {
    "Debian": 'etcd3:\n  hosts:\n    - "{host}"\n  cacert: "{crt}"\n  cert: "{crt}"\n'
    '  username: "{user}"\n',
    "Pigsty": "etcd3:\n  hosts: '{host}'\n  cacert: {crt}\n  cert:   {crt}  # its own\n"
    "  username: '{user}'\n",
    "Autobase": "etcd3:\n  hosts: {host}\n\n  cacert: {crt}\n  cert: {crt}\n  username: {user}\n",
    "directory": "etcd3:\n    username: {user}\n# note\n    cacert: {crt}\n    cert: {crt}\n"
    "    hosts:\n    - {host}\n",
}
AFTER = """\
#  hosts: {host}
#  username: {user}
{indent}password: hush
ctl:
  cacert: {crt}
restapi:
  authentication:
    username: {user}
"""


@pytest.fixture(scope="module")
def values(tmp_path_factory):
    """Return the right values, and the wrong ones."""

    def certificate(name, serial):
        path = tmp_path_factory.mktemp("cert") / "server.crt"
        request = f"openssl req -x509 -newkey ed25519 -nodes -set_serial {serial}".split()
        files = ["-keyout", path.with_suffix(".key"), "-out", path]
        subprocess.run([*request, *files, "-subj", f"/CN={name}"], check=True, capture_output=True)
        return path

    return (
        {"user": "pg2", "host": used().endpoints[0], "crt": certificate("etcd CA 2", "0x20")},
        {"user": "pg", "host": "lb.example:2379", "crt": certificate("etcd CA 1", "0x1f")},
    )


def install(root, layout, in_effect, unused):
    """Each server also has the link `etcd.yml`, which earlier manuals asked for."""
    given, file = (root / each[1:] for each in (LAYOUTS[layout].argument, LAYOUTS[layout].file))
    (root / "etc/patroni/etcd").mkdir(parents=True)
    for name in ("etcd/patroni.yml", "dcs.yml", "patroni.yml.old"):
        (root / "etc/patroni" / name).write_text(SECTIONS["Debian"].format(**unused))
    (root / "etc/patroni/etcd.yml").symlink_to("etcd/patroni.yml")
    file.parent.mkdir(parents=True, exist_ok=True)
    after = AFTER.format(**unused, indent="    " if layout == "directory" else "  ")
    file.write_text(SECTIONS[layout].format(**in_effect) + after)
    if not given.exists():
        given.symlink_to(file)
    return given


def passes(advice, path):
    unit = f"ExecStart={{ path=/bin/patroni ; argv[]=/bin/patroni {path} ; ignore_errors=no }}"
    prepare = re.search("begin as root with `([^`]+)`", advice)[1]
    check = re.search("`([^`]+)` must ", advice)[1]
    script = f"systemctl() {{ echo '{unit}'; }}; {prepare}; {check}"
    output = subprocess.run(
        ["sh", "-c", script], capture_output=True, text=True, check=False
    ).stdout
    assert "hush" not in output
    return is_as_demanded(advice, output)


@pytest.mark.parametrize("edit", EDITS)
def test_a_check_passes_only_for_the_right_files(edit, values, tmp_path):
    advice, (right, wrong) = said(planned(*EDITS[edit])), values
    for layout in LAYOUTS:
        assert passes(advice, install(tmp_path / layout / "a", layout, right, wrong)), layout
        assert not passes(advice, install(tmp_path / layout / "b", layout, wrong, right)), layout
    assert not passes(advice, tmp_path / "missing")


@pytest.mark.parametrize(
    ("text", "is_readable"),
    [
        ("etcd3:\r\n  username: USER\r\n  cert: CRT\r\n  hosts: HOST\r\n", True),
        ("\"etcd3\":\n  'username': USER\n  'cert': CRT\n  'hosts': HOST\n", True),
        ("etcd3:\n  username : USER\n  cert : CRT\n  hosts: HOST\n  password : hush\n", True),
        ("etcd3:\n  username: USER\n  cert: CRT\n  hosts:\n  #new:\n  - HOST\n", True),
        ("etcd3: {username: USER, cert: CRT,\n  hosts: HOST, password: hush}\n", False),
        ('{"etcd3":{"username":"USER","cert":"CRT","hosts":"HOST"}}\n', False),
    ],
)
def test_the_last_file_counts_in_any_style_of_yaml(text, is_readable, values, tmp_path):
    def directory(name, earlier, last):
        path = install(tmp_path / name, "directory", earlier, earlier)
        filled = re.sub("USER|CRT|HOST", lambda word: str(last[word[0].lower()]), text)
        (path / "zz.yml").write_text(filled)
        return path

    right, wrong = values
    spoilt, mended = directory("a", right, wrong), directory("b", wrong, right)
    for edit in ("hosts", "login", "issuer"):
        advice = said(planned(*EDITS[edit]))
        assert not passes(advice, spoilt), edit
        assert passes(advice, mended) == is_readable, edit


def test_the_manuals_link_wins_in_a_directory(values, tmp_path):
    advice, (right, wrong) = said(planned(*EDITS["login"])), values
    directory = install(tmp_path, "directory", wrong, right)
    link = re.search("`(ln -sf [^`]+)`", (ROOT / "docs/clients/copy-files.md").read_text())[1]
    subprocess.run(link.replace("/etc/patroni", str(directory)).split(), check=True)
    assert passes(advice, directory)


def test_the_manual_checks_a_login_as_the_messages_do():
    page = (ROOT / "docs/clients/copy-files.md").read_text()
    assert f" {database_servers.TRY_LOGIN} && systemctl reload patroni\n" in page
