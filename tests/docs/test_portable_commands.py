"""The manual's commands also work on macOS, without GNU's tools, and with a password for sudo."""

import re

import pytest

from tests.docs.pages import PAGES, ROOT

_OPTIONS = r" (?:-\S+ )*"
NOT_PORTABLE = re.compile(
    r"(?<![\w/.-])(?:"
    rf"sed{_OPTIONS}(?:-[a-zA-Z]*[iz] |--\w)|grep{_OPTIONS}-\w*P|base64{_OPTIONS}-w"
    rf"|date{_OPTIONS}-d|stat{_OPTIONS}-c|(?:cp|mv|ln){_OPTIONS}-\w*T|install{_OPTIONS}-D"
    r"|head -[nc] ?-\d|find .* -printf|timeout \d|openssl storeutl"
    r"|(?:sha256sum|md5sum|shred|getent|tac|mapfile|readarray) )"
)
ON_A_SERVER = re.compile(r"^\s*ssh |\b(?:systemctl|journalctl|runuser) |/etc/etcd/")
FILES = [
    *(page for page in PAGES if "contributing" not in str(page.relative_to(ROOT)).lower()),
    *ROOT.glob("examples/*/README.md"),
    *ROOT.glob("examples/clients/*.sh"),
]


def test_no_command_for_the_workstation_needs_linux():
    found = [
        f"{file.relative_to(ROOT)}: {line}"
        for file in FILES
        for line in file.read_text().splitlines()
        if NOT_PORTABLE.search(line) and not ON_A_SERVER.search(line)
    ]
    assert found == []


@pytest.mark.parametrize(
    ("linux", "portable"),
    [
        ("sed -E -i 's/a/b/' file", "sed -i.bak 's/a/b/' file"),
        ("cat file | grep -oP x", "grep -oE x"),
        ("timeout 5 etcdctl", "etcdctl --command-timeout 5s"),
    ],
)
def test_the_pattern_tells_them_apart(linux, portable):
    assert NOT_PORTABLE.search(linux)
    assert not NOT_PORTABLE.search(portable)


@pytest.mark.parametrize("page", sorted(ROOT.glob("docs/emergencies/*.md")), ids=lambda p: p.stem)
def test_each_emergency_page_leads_to_the_advice_on_a_password_for_sudo(page):
    """A command that lacks the password names `-K` too; see `test_sudo_password.py`."""
    assert ("`-K`" if page.stem == "on-call" else "](on-call.md") in page.read_text()
