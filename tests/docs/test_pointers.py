"""A message or a finding points to the section for its case, and not to the top of a long page."""

import re

from etcd_component.cli.command_table import COMMANDS
from etcd_component.manual import topics
from etcd_component.manual.pages import ROOT

SHORT = 800
"""The most words of a page that is read whole."""
PROCEDURES = {"full-disk", "lost-state", "move-patroni", "reboot", "upgrading"}
"""The pages that are one procedure, which begins at the top."""
WITHOUT_A_CASE = {
    "cli/arguments.py": {"restore", "on-call"},
    "cli/commands/help.py": {"command-line"},
    "inventory/arguments/tree.py": {"configuration"},
    "monitoring/dashboards/panels.py": {"alerts"},
}
"""The texts that know nothing of the reader's case, and so name the page that lists the cases."""
WITH_FINDINGS = ("status/", "shared/diagnosis/")


def whole_pages_named_in(name, source):
    text = re.sub(r'"\s*\n\s*f?"', "", source)
    found = {*re.findall(r"`etcd-cluster help ([a-z][\w-]*)`", text)} - COMMANDS.keys()
    if name.startswith(WITH_FINDINGS):
        found |= {*re.findall(r"\]\([./\w-]*/([\w-]+)\.md\)", text)}
    return found


def test_no_message_or_finding_points_to_the_top_of_a_long_page():
    found = []
    for file in ROOT.glob("etcd_component/**/*.py"):
        name = str(file.relative_to(ROOT / "etcd_component"))
        named = whole_pages_named_in(name, file.read_text())
        found += [
            f"{name}: {topic}"
            for topic in named - PROCEDURES - WITHOUT_A_CASE.get(name, set())
            if (place := topics.find(topic)) and len(place.text.split()) > SHORT
        ]
    assert not found, "write `etcd-cluster help PAGE/SECTION`, or link to the section"
