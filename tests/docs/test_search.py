"""Questions in the words of operators find their answers with `etcd-cluster help`."""

import re

import pytest

from etcd_component.cli import explanations
from etcd_component.manual import entries, log_lines, pages, passages, topics, typos, words
from etcd_component.manual.aliases import ALIASES
from etcd_component.manual.search import WEIGHTS, definitions, search
from tests.support.instructions.questions import FIRST, LOG_LINES, TYPOS, json_line


@pytest.fixture(scope="module")
def sections():
    return entries.read(explanations.read())


def places(question, sections):
    return [hit.place.topic for hit in search(question, sections)]


@pytest.mark.parametrize("question", FIRST)
def test_the_section_with_the_answer_comes_first(question, sections):
    assert places(question, sections)[0] == FIRST[question]


def test_each_alias_belongs_to_a_searched_section(sections):
    assert ALIASES.keys() - {each.place.topic for each in sections.entries} == set()


def test_no_page_fills_all_hits(sections):
    for question in ("remove member from cluster", "restore backup", "change a password"):
        assert len({hit.place.page for hit in search(question, sections)}) > 1


def test_a_rare_section_is_found_by_its_title(sections):
    """The preference for everyday tasks must not bury a heading that says enough."""
    entries = [each for each in sections.entries if len(each.names[0].phrase.split()) > 3]
    assert [e.title for e in entries if e.place.topic not in places(e.title, sections)] == []


def test_each_parameter_is_found(sections):
    """The command shows a name's row above the hits, and the site has only the hits."""
    names = set(re.findall(r"(?m)^\| `(\w+[-_][\w-]+)` \|", topics.find("configuration").text))
    assert len(names) > 50
    for name in names:
        assert definitions(name)
        assert any(name in hit.place.text for hit in search(name, sections)), name


def test_each_finding_and_rule_is_found_by_its_name_and_by_its_words(sections):
    for each in explanations.read():
        title = f"{each.place.page.title}: {each.group}"
        meaning = pages.without_links(each.meaning)
        # A few common words, such as "A hand-back was interrupted", rightly find the guides.
        is_long = len(words.words(meaning)) >= WEIGHTS.quote
        questions = [meaning if is_long else f"{each.name} {meaning}"]
        if "-" in each.name:
            questions.append(each.name)
        for question in questions:
            assert title in [hit.title for hit in search(question, sections)], question


@pytest.mark.parametrize(
    ("question", "key"),
    [("local-clock", "local-clock"), ("drop-in has given the unit a start limit", "start-limit")],
)
def test_a_hit_on_a_finding_shows_its_key_and_meaning(question, key, sections):
    """The site has no other place for them."""
    assert search(question, sections)[0].passage.startswith(f"`{key}`: ")


@pytest.mark.parametrize("name", ["keys", "endpoints", "etcdctl_env"])
def test_a_field_has_its_row_also_outside_the_reference(name):
    assert "copy-files" in [page.topic for page, _ in definitions(name)]


def test_each_excerpt_is_whole_sentences_of_its_section():
    sections = entries.read([])
    excerpts = [(e, each.excerpt) for e in sections.entries for each in e.body if each.excerpt]
    assert len(excerpts) > 1000
    for entry, excerpt in excerpts:
        prose = re.sub(r'`[^`]+`|"[^"]+"', "X", excerpt)
        assert re.fullmatch(r"[^][|*<`\"\n]+[.?]", prose), excerpt
        assert prose.count("(") == prose.count(")"), excerpt
        source = re.sub(r"(?s)```.*?```|\*|<a id.*?/a>", "", pages.without_links(entry.place.text))
        last = excerpt.replace("*", "").rpartition(": ")[2][:-1]
        assert re.search(rf"{re.escape(last)}[.?:](?!\S)", " ".join(source.split())), excerpt


@pytest.mark.parametrize(
    ("markdown", "excerpts"),
    [
        ("Do **not**\n[do it](a.md). etcd is up.", ["Do not do it.", "etcd is up."]),
        ("The cause is clear: Raft waits.", ["The cause is clear: Raft waits."]),
        ('It logs "A. B" or `c. D`.', ['It logs "A. B" or `c. D`.']),
        ("A node is down. It is back.", ["A node is down. It is back."]),
        ("**1. Stop the node.**\n2. Start the node.", ["Stop the node.", "Start the node."]),
        ("It fails if:\n- a node is down;\n- a disk is full.", []),
        ("Run this as root:\n\n```shell\nA line of code.\n\nAnd one more.\n```", []),
        ("![A picture of it.](a.svg)\n\n<!-- Not for a reader. -->", []),
        ("| a | b |\n|---|---|\n| `c` | a piece |\n| `d` | It is full. |", ["`d`: It is full."]),
    ],
)
def test_only_sentences_become_excerpts(markdown, excerpts):
    found = passages.split(f"## A heading\n\n{markdown}\n")
    assert [each.excerpt for each in found if each.excerpt] == excerpts


def test_a_hit_shows_its_opening_or_the_pasted_message(sections):
    assert "learner" in search("add a member", sections)[0].passage
    assert "rpc not supported" in search("rpc not supported for learner", sections)[0].passage


@pytest.mark.parametrize("line", LOG_LINES, ids=LOG_LINES.values())
def test_a_log_line_finds_its_section(line, sections):
    assert search(line, sections)[0].place.topic == f"troubleshooting/{LOG_LINES[line]}"


def test_each_explained_message_is_found_in_a_line_of_json(sections):
    assert len(sections.messages) > 100
    for message in sections.messages:
        best = search(json_line(message), sections)[0]
        (entry,) = (e for e in sections.entries if (e.place, e.title) == (best.place, best.title))
        assert any(f" {message} " in each.phrase for each in (*entry.names, *entry.body)), message


def test_of_an_unknown_line_of_json_only_the_message_and_the_error_count(sections):
    line = json_line("lease of 10.10.10.10:2379", error="expired", stacktrace="restore backup")
    assert search(line, sections) == search("lease of expired", sections) != []


@pytest.mark.parametrize("typed", TYPOS)
def test_a_typo_changes_no_result(typed, sections):
    assert search(typed, sections) == search(TYPOS[typed], sections) != []


@pytest.mark.parametrize(
    "text", ["doesn't", "pool", "bumping", "restoring", "xyzzy", "node10", "tear down"]
)
def test_a_word_that_is_no_typo_stays(text, sections):
    assert typos.correct_text(text, sections.terms, sections.vocabulary) == text


def test_a_topic_is_the_first_hit_for_its_name(sections):
    """The command shows a topic without a search, and the site must agree with it."""
    searched = {each.place for each in sections.entries}
    places = {name: place for name in topics.names() if (place := topics.find(name)) in searched}
    assert "restore" in places
    assert {name: search(name, sections)[0].place for name in places} == places


@pytest.mark.parametrize(
    ("typed", "message"),
    [
        ("Request to server https://db-1:2379 failed: Connection refused", "connection refused"),
        ("warn: apply request took too long, 310ms", "apply request took too long"),
        ("certificate is valid for db-1, not db-2", "certificate is valid for"),
        ("etcdserver: permission denied", "permission denied"),
        ("ssh permission denied", None),
        ("etcd-cluster up prod hangs", None),
        ("why does nothing listen on 127.0.0.1:2379 of my node", None),
    ],
)
def test_a_log_line_is_reduced_to_its_last_known_message(typed, message):
    is_log_line = bool(log_lines.LOG_LINE.search(typed.lower()))
    assert log_lines.known_message(typed, log_lines.messages(), is_log_line=is_log_line) == message


def test_the_name_of_an_alert_finds_its_runbook(sections):
    alerts = [each for each in sections.entries if each.place.topic.startswith("alerts/etcd")]
    assert alerts
    for alert in alerts:
        for typed in (alert.names[0].text, f"alert {alert.names[0].text} is firing"):
            assert search(typed, sections)[0].place == alert.place


def test_the_changelog_and_the_pages_for_contributors_are_not_searched(sections):
    searched = {section.place.page.topic for section in sections.entries}
    assert searched.isdisjoint({"changelog", "contribute", "architecture", "tested", "index"})


@pytest.mark.parametrize(
    "forms",
    [
        "rotate rotation rotating rotated",
        "expire expires expiry expiration",
        "replace replacement replacing",
        "address addresses",
        "proxy proxies",
        "stop stopped",
        "automatic automatically automated",
        "add added adding",
        "can't cannot doesn't not",
    ],
)
def test_the_forms_of_a_word_are_one_term(forms):
    assert len(set(words.terms(forms))) == 1
