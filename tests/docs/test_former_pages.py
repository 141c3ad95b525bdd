"""The links that releases have printed, or written into the files of users, lead somewhere."""

import functools
import re
import subprocess

import pytest

from dev.released import COMMITS
from etcd_component.manual import former_pages, topics
from etcd_component.manual.pages import ROOT, Page, by_path

RELEASES = [*COMMITS.values(), "49c3dde0", "36437f67"]
"""With the last commit that had the pages in one folder, and one with an index in each folder."""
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


def shows(topic):
    return (place := topics.find(topic)) and place.text


def opens(link):
    path, _, anchor = link.partition("#")
    return (ROOT / path).exists() and (not anchor or Page(path).excerpt(anchor))


def test_the_table_has_the_released_links_of_pages_that_have_moved():
    named = {link for commit in RELEASES for link in links(commit)}
    released = {link for link in named if link.partition("#")[0] not in by_path()}
    pages = {link.partition("#")[0] for link in released}
    assert released | pages <= {f"docs/{link}" for link in former_pages.LINKS}


def test_only_a_released_path_has_a_file_that_points_elsewhere():
    named = {link.partition("#")[0] for commit in RELEASES for link in links(commit)}
    assert set(former_pages.moved()) - named == set(), "a row in TOPICS is enough"


@pytest.mark.parametrize("commit", WITH_HELP)
def test_help_shows_each_topic_that_a_released_message_names(commit):
    text = re.sub(r'"\s*\n\s*f?"', "", grep(commit, "-A1", "etcd-cluster"))
    named = set(re.findall(r"etcd-cluster\s+help\s+([a-z][\w/-]*)", text))
    assert len(named) > 30
    assert [topic for topic in named if not shows(topic)] == []


@pytest.mark.parametrize("commit", WITH_HELP)
def test_help_shows_each_released_page_by_its_path_and_its_topic(commit):
    paths = re.findall(r"docs/\S+\.md", git("ls-tree", "-r", "--name-only", commit, "docs"))
    names = [re.search(r"([\w-]+)(/README)?\.md", path.removeprefix("docs/"))[1] for path in paths]
    assert [each for each in (*paths, *names) if not shows(each)] == []


@pytest.mark.parametrize(("topic", "present"), former_pages.TOPICS.items())
def test_a_former_topic_shows_its_present_place(topic, present):
    assert opens(present), "correct its row in etcd_component/manual/former_pages.py"
    assert topics.find(topic).topic == topics.of_link(present)


@pytest.mark.parametrize(("former", "present"), former_pages.LINKS.items())
def test_help_shows_the_present_place(former, present):
    assert opens(present), "correct its row in etcd_component/manual/former_pages.py"
    assert topics.find(f"docs/{former}").topic == topics.of_link(present)


@pytest.mark.parametrize("commit", RELEASES)
def test_a_released_link_opens_in_a_checkout(commit):
    broken = [link for link in links(commit) if not opens(link)]
    assert not broken, "run `make docs`; a page that stays must keep the heading"


@pytest.mark.parametrize("commit", RELEASES)
def test_the_alerts_keep_their_anchors(commit):
    names = re.findall(r"^#+ (Etcd\w+)$", git("show", f"{commit}:docs/alerts.md"), re.MULTILINE)
    assert names
    assert [name for name in names if not topics.find(f"docs/alerts.md#{name}").text] == []


def test_the_schemas_keep_their_paths():
    listed = (git("ls-tree", "-r", "--name-only", commit, "docs/schema") for commit in RELEASES)
    paths = "".join(listed).split()
    assert paths
    assert [topics.attachment(path) for path in paths] == paths
