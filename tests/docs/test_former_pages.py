"""The links that releases have printed, or written into the files of users, lead somewhere."""

import functools
import re
import subprocess

import pytest

from dev.released import COMMITS
from etcd_component.manual import former_pages, topics
from etcd_component.manual.pages import ROOT, Page, by_path

RELEASES = [*COMMITS.values(), "49c3dde0"]
"""With the last commit that had the pages in one folder."""
SHIPPED = "etcd_component scripts stacks examples plugin Pulumi.yaml __main__.py Makefile"


@functools.cache
def git(*arguments):
    return subprocess.check_output(["git", "-C", ROOT, *arguments], text=True)


def links(commit):
    pattern = r"docs/[a-z0-9/-]+\.md(#[a-z0-9_-]+)?"
    return set(git("grep", "-ohE", pattern, commit, "--", *SHIPPED.split()).split())


def opens(link):
    path, _, anchor = link.partition("#")
    return (ROOT / path).exists() and (not anchor or Page(path).excerpt(anchor))


def test_the_table_has_the_released_links_of_pages_that_have_moved():
    named = {link for commit in RELEASES for link in links(commit)}
    released = {link for link in named if link.partition("#")[0] not in by_path()}
    pages = {link.partition("#")[0] for link in released}
    assert released | pages <= {f"docs/{link}" for link in former_pages.LINKS}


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
