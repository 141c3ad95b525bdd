"""Every page can be read with `etcd-cluster help`, and messages name pages in that way."""

import re
import subprocess

import pytest

from dev.released import COMMITS
from etcd_component.cli import explanations
from etcd_component.cli.command_table import COMMANDS
from etcd_component.cli.suggestions import TASKS
from etcd_component.manual import index, pages, plain_text, topics
from etcd_component.manual.pages import ROOT
from etcd_component.manual.search import definitions
from tests.docs.pages import sources, strings

RUNBOOK = {"model/monitor.py", "inventory/stack_config.py"}
"""The modules that have the address to which alerts link, and describe the setting for it."""


def opens(topic):
    return topics.find_attachment(topic) or ((place := topics.find(topic)) and place.text)


def test_no_message_names_a_page_by_its_file():
    found = []
    for file in ROOT.glob("etcd_component/**/*.py"):
        name, source = str(file.relative_to(ROOT / "etcd_component")), file.read_text()
        if name.startswith("manual/") or not re.search(r"\.md\b|README", source):
            continue
        # Links in the descriptions of parameters are for the generated reference.
        text = pages.without_links("\n".join(strings(source)))
        if name in RUNBOOK:
            text = text.replace("docs/alerts.md", "")
        found += [f"{name}: {page}" for page in re.findall(r"\S+\.md\b|README", text)]
    assert not found, "write `etcd-cluster help TOPIC` or `etcd-cluster help TOPIC/SECTION`"


def test_every_topic_that_a_message_or_a_page_names_opens():
    texts = sources() + "".join(page.text for page in pages.by_path().values())
    named = set(re.findall(r"`etcd-cluster help ([a-z][^`\s]*)`", texts)) - COMMANDS.keys()
    assert "certificates" in named
    named -= {each.name for each in explanations.read()}
    assert [topic for topic in named if not opens(topic) and not definitions(topic)] == []


def test_messages_name_topics_and_not_paths():
    named = {*re.findall(r"etcd-cluster\s+help\s+([a-z][\w/-]*)", sources()), *TASKS}
    assert [each for each in named if not opens(each) or topics.find(each).topic != each] == []


@pytest.mark.parametrize("page", pages.by_path().values(), ids=pages.by_path())
def test_a_page_has_its_own_topic_fits_80_columns_and_has_links_that_open(page):
    assert topics.find(page.topic) == topics.find(page.path) == topics.ManualPlace(page)
    prose = re.sub(r"(?ms)^```.*?^```$", "", plain_text.render(page.text, page, 80))
    assert [line for line in prose.splitlines() if len(line) > 80 and " " in line.strip()] == []
    links = set(re.findall(r"(?<!`)\[help\s+(\S+?)\]", prose))
    assert [topic for topic in links if not opens(topic)] == []


def test_the_index_lists_each_page_once_in_the_part_of_its_folder():
    listed = [(part.topic, page.path) for part in index.parts() for page in part.pages]
    others = {*pages.by_path().values()} - {*pages.general_pages()}
    expected = [(page.part, page.path) for page in others if page.part != "contributing"]
    assert sorted(listed) == sorted([*expected, ("contributing", "CONTRIBUTING.md")])


def test_the_guide_lists_each_page_for_contributors_once():
    text = topics.find("contribute/pages-for-contributors").text
    expected = [page.path for page in pages.by_path().values() if page.part == "contributing"]
    assert sorted(re.findall(r"(?m)\]\((\S+)\) \|$", text)) == sorted(expected)


def test_the_index_begins_with_the_pages_for_a_user_of_patroni():
    first = pages.by_path()[pages.INDEX].sections[1].text
    assert " ".join(re.findall(r"([\w-]+)\.md\)", first)) == (
        "new-project nodes patroni under-patroni members backup on-call dead-machine restore"
    )


@pytest.mark.parametrize("commit", COMMITS.values(), ids=COMMITS)
def test_the_alert_rules_that_a_release_installed_link_to_their_runbooks(commit):
    search = ["grep", "-hoE", r"docs/alerts\.md#\w+", commit, "--", "etcd_component/monitoring"]
    links = subprocess.check_output(["git", "-C", ROOT, *search], text=True).split()
    assert len(links) > 40
    assert [link for link in links if not opens(link)] == []
