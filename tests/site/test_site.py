"""The site, served on loopback and read with Chromium."""

import functools
import re
import subprocess
import sys
import threading
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer

import pytest

from etcd_component.cli import explanations
from etcd_component.manual import entries, index, pages
from etcd_component.manual.aliases import ALIASES
from etcd_component.manual.pages import ROOT
from etcd_component.manual.search import search
from tests.support.instructions.questions import FIRST, LOG_LINES, TYPOS, json_line

pytestmark = pytest.mark.slow

PHONE = {"width": 375, "height": 700}
BUILD_OTHER_PAGES = """\
import pathlib, runpy, sys
from etcd_component.manual import pages
from etcd_component.manual.aliases import ALIASES
pages.ROOT = pathlib.Path(sys.argv.pop())
runpy.run_module("dev.site")
"""


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("site")
    subprocess.run([sys.executable, "-m", "dev.site", folder], cwd=ROOT, check=True)
    return folder


@pytest.fixture(scope="module")
def address(site):
    handler = functools.partial(SimpleHTTPRequestHandler, directory=site)
    with ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}/"
        server.shutdown()


@pytest.fixture(scope="module")
def browser():
    from playwright.sync_api import sync_playwright  # Only installed when this part runs.

    chromium = subprocess.check_output([ROOT / "dev/get-chromium"], text=True).strip()
    only_loopback = [
        "--no-proxy-server",
        "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
    ]
    with sync_playwright() as playwright:
        yield playwright.chromium.launch(executable_path=chromium, args=only_loopback)


@pytest.fixture
def tab(browser, address):
    """Open a tab that fails the test for a request to another host, or an error of a script."""
    tab, requests, errors = browser.new_page(base_url=address), [], []
    tab.set_default_timeout(120_000)
    tab.on("request", lambda request: requests.append(request.url))
    tab.on("pageerror", lambda error: errors.append(error.message))
    yield tab
    tab.close()
    assert [url for url in requests if not url.startswith((address, "file:"))] == []
    assert errors == []


def html(link):
    return link.replace(".md", ".html")


@pytest.mark.parametrize("opened", ["from a server", "as a file"])
def test_a_search_for_the_error_of_a_full_database_leads_to_the_cure(tab, site, opened):
    tab.goto((site / "index.html").as_uri() if opened == "as a file" else "/")
    tab.get_by_placeholder("Search").fill("database space exceeded")
    tab.keyboard.press("Enter")
    tab.locator("ul.search a").first.click()
    tab.wait_for_url(re.compile("/docs/"))
    assert "/defrag.html#cure-database-space-exceeded-nospace" in tab.url
    assert "etcd-cluster defrag" in tab.locator(":target").inner_text()


def link_of(hit):
    return f"{html(hit.place.page.path)}#{hit.place.anchor}".removesuffix("#")


def test_the_site_and_the_command_give_the_same_results(tab):
    searched = entries.read(explanations.read())
    questions = [
        *FIRST,
        *LOG_LINES,
        *TYPOS,
        *(subject for subject, _ in index.subjects()),
        *ALIASES.values(),
        *(page.topic for page in pages.by_path().values()),
        *map(json_line, searched.messages[::3]),
        *(word[0] + word[2] + word[1] + word[3:] for word in searched.vocabulary[::60] if word[2:]),
        *("", "the", "(*", "constructor", "__proto__", "xyzzy", "Größe café", "can\u2019t connect"),
    ]
    tab.goto("search.html")
    on_site = tab.evaluate("questions => questions.map(search)", questions)
    for question, found in zip(questions, on_site, strict=True):
        hits = search(question, searched)
        expected = [
            {"link": link_of(hit), "title": hit.title, "passage": hit.passage} for hit in hits
        ]
        assert found == expected, question
    assert sum(map(bool, on_site)) > 200


def test_a_pasted_line_with_a_typo_shows_links_to_sections(tab):
    line = json_line("prober found high clokc drift")
    tab.goto("/")
    tab.get_by_placeholder("Search").fill(line)
    tab.keyboard.press("Enter")
    links = tab.locator("ul.search a")
    links.first.wait_for()
    shown = links.evaluate_all("links => links.map(link => link.getAttribute('href'))")
    assert shown == [*map(link_of, search(line, entries.read(explanations.read())))]
    links.first.click()
    tab.wait_for_url(re.compile("/docs/"))
    assert "timedatectl" in tab.locator("section:has(> :target)").inner_text()


def test_a_question_without_an_answer_is_repeated_as_plain_text(tab):
    tab.goto("search.html?q=<xyzzy>")
    assert 'nothing about "<xyzzy>"' in tab.locator("#search-summary").inner_text()


def test_the_site_has_no_other_search(site):
    assert [file.name for file in site.rglob("search*")] == ["search.html"]


def test_the_menu_of_a_phone_has_every_page_in_the_order_of_the_index(tab):
    tab.set_viewport_size(PHONE)
    tab.goto("/")
    tab.locator(".nav-overlay-icon").click()
    links = tab.locator(".sidebar-tree a")
    listed = links.evaluate_all("links => links.map(link => link.getAttribute('href'))")
    in_parts = [html(page.path) for part in index.parts() for page in part.pages]
    assert listed[1 : len(in_parts) + 1] == in_parts
    assert {"README.html", *listed} == {*map(html, pages.by_path())}
    links.nth(1).click()
    tab.wait_for_url(in_parts[0])


@pytest.mark.parametrize("name", sorted(file.name for file in ROOT.glob("docs/pictures/*.svg")))
def test_a_diagram_shows_and_its_page_fits_a_phone(tab, name):
    page = next(page for page in pages.by_path().values() if f"{name})" in page.text)
    tab.set_viewport_size(PHONE)
    tab.goto(html(page.path))
    assert tab.locator(f"img[src$='{name}']").evaluate("image => image.naturalWidth")
    assert tab.evaluate("document.documentElement.scrollWidth") <= PHONE["width"]


@pytest.mark.parametrize("anchor", ["etcdnoleader", "etcdseatlost"])
def test_the_link_of_an_alert_leads_to_its_runbook(tab, anchor):
    tab.goto(f"docs/alerts.md#{anchor}", wait_until="commit")
    tab.wait_for_url(f"docs/alerts.html#{anchor}")
    assert tab.locator(":target").count() == 1


def test_the_paths_and_anchors_of_the_repository_exist(site):
    for path in pages.by_path():
        found = set(re.findall(r' id="(.*?)"', (site / html(path)).read_text()))
        assert {section.anchor for section in pages.Page(path).sections} <= found, path
        assert (site / path / "index.html").exists()
    for schema in ROOT.glob("docs/schema/*.json"):
        assert (site / schema.relative_to(ROOT)).read_text() == schema.read_text()


def test_no_page_loads_anything_from_another_host(site):
    remote = re.compile(r"""(?: src=|<link [^>]*href=|url\(|@import )["']?(?:https?:)?//\S+""")
    files = (file for file in site.rglob("*") if file.suffix in {".html", ".css", ".svg"})
    assert [found for file in files for found in remote.findall(file.read_text())] == []


def test_the_build_fails_and_names_each_broken_link(tmp_path):
    (tmp_path / "docs/schema").mkdir(parents=True)
    (tmp_path / "docs/README.md").write_text("# Index\n\n## Here\n")
    (tmp_path / "README.md").write_text(
        "# Start\n\n[a](no-page.md) [b](docs/README.md#no-anchor) [c](#no-section)"
        " ![d](no-picture.svg) [e](no-file.py) [f](docs/README.md#here)\n"
    )
    command = [sys.executable, "-c", BUILD_OTHER_PAGES, tmp_path / "build", tmp_path]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == 1
    named = re.findall(r"WARNING.*no-(\w+)", done.stderr)
    assert sorted(named) == ["anchor", "file", "page", "picture", "section"], done.stderr
    assert done.stderr.count("WARNING") == len(named)
