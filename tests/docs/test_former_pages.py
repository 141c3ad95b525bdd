"""The links that releases have printed, or written into the files of users, lead somewhere."""

import functools
import re
import subprocess

import pytest

from dev.released import COMMITS
from etcd_component.manual import former_pages, topics
from etcd_component.manual.pages import ROOT, Page, anchor_of, by_path, without_links

RELEASES = [*COMMITS.values(), "49c3dde0", "36437f67", "b0e19841"]
"""With a commit that had the pages in one folder, one with an index in each, and one of 0.8."""
WITH_HELP = [commit for commit in RELEASES[4:] if commit != "49c3dde0"]
SHIPPED = "etcd_component scripts stacks examples plugin Pulumi.yaml __main__.py Makefile"


@functools.cache
def git(*arguments):
    return subprocess.check_output(["git", "-C", ROOT, *arguments], text=True)


def grep(commit, *options):
    return git("grep", "-h", *options, commit, "--", *SHIPPED.split(), ":!etcd_component/manual")


def links(commit):
    pattern = r"docs/[a-z0-9/-]+\.md(#[a-z0-9_-]+)?"
    return set(grep(commit, "-oE", pattern).split())


@functools.cache
def shows(topic):
    return (place := topics.find(topic)) and place.text


def sections(commit):
    found = git("grep", "^##", commit, "--", "docs", "README.md", "SECURITY.md")
    headings = re.findall(r"(?m)^\w+:(\S+\.md):#+ (.*)", found)
    return {f"{Page(path).topic}/{anchor_of(without_links(title))}" for path, title in headings}


def test_the_top_of_docs_has_only_the_index_and_the_alerts():
    assert {file.name for file in ROOT.glob("docs/*.*")} == {"README.md", "alerts.md"}


def test_the_site_forwards_the_released_paths_of_pages_that_have_moved():
    named = {link.partition("#")[0] for commit in RELEASES for link in links(commit)}
    assert named - by_path().keys() <= set(former_pages.PATHS)
    assert [path for path in former_pages.PATHS if path in by_path() or not shows(path)] == []


@pytest.mark.parametrize("commit", WITH_HELP)
def test_help_shows_each_topic_that_a_released_message_names(commit):
    text = re.sub(r'"\s*\n\s*f?"', "", grep(commit, "-A1", "etcd-cluster"))
    named = set(re.findall(r"etcd-cluster\s+help\s+([a-z][\w/-]*)", text))
    assert len(named) > 30
    # Some messages take their topic from a table or a constant.
    named |= set(grep(commit, "-oE", "[a-z-]+/[a-z0-9_-]+").split()) & sections(commit)
    assert [topic for topic in named if not shows(topic)] == []


@pytest.mark.parametrize("commit", COMMITS.values())
def test_help_shows_each_released_section(commit):
    assert len(sections(commit)) > 50
    lost = sorted(topic for topic in sections(commit) if not shows(topic))
    assert lost == [], "add them to etcd_component/manual/former_topics.toml"


@pytest.mark.parametrize("commit", RELEASES)
def test_help_shows_each_released_page_by_its_path_and_its_topic(commit):
    paths = re.findall(r"docs/\S+\.md", git("ls-tree", "-r", "--name-only", commit, "docs"))
    names = [re.search(r"([\w-]+)(/README)?\.md", path.removeprefix("docs/"))[1] for path in paths]
    assert [each for each in (*paths, *names) if not shows(each)] == []


@pytest.mark.parametrize(("topic", "present"), former_pages.TOPICS.items())
def test_a_former_topic_shows_its_present_place(topic, present):
    assert shows(topic), "correct its row in etcd_component/manual/former_topics.toml"
    assert topics.find(topic).topic == present


def test_no_former_topic_hides_a_present_one():
    pages = by_path().values()
    present = {f"{page.topic}/{section.anchor}" for page in pages for section in page.sections}
    assert former_pages.TOPICS.keys() & (present | {page.topic for page in pages}) == set()


@pytest.mark.parametrize("commit", RELEASES)
def test_help_shows_each_link_that_a_released_message_gives(commit):
    assert [link for link in links(commit) if not shows(link)] == []


@pytest.mark.parametrize("commit", RELEASES)
def test_the_alerts_keep_their_anchors(commit):
    names = re.findall(r"^#+ (Etcd\w+)$", git("show", f"{commit}:docs/alerts.md"), re.MULTILINE)
    assert names
    assert [name for name in names if not topics.find(f"docs/alerts.md#{name}").text] == []


def test_the_schemas_keep_their_paths():
    listed = (git("ls-tree", "-r", "--name-only", commit, "docs/schema") for commit in RELEASES)
    paths = "".join(listed).split()
    assert paths
    assert [topics.find_attachment(path) for path in paths] == paths
