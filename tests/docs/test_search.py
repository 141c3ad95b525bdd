"""Questions in the words of operators find their answers with `etcd-cluster help`."""

import pytest

from etcd_component.manual import entries, log_lines, topics, typos, words
from etcd_component.manual.search import search
from tests.questions import FIRST, LOG_LINES, TYPOS, json_line


@pytest.fixture(scope="module")
def sections():
    return entries.read()


def answers(question, sections):
    """The pages that the command shows. It does not search for a topic."""
    if place := topics.find(question):
        return [place.page.topic]
    return [hit.place.page.topic for hit in search(question, sections)]


@pytest.mark.parametrize("question", FIRST)
def test_the_answer_comes_first(question, sections):
    assert answers(question, sections)[0] in FIRST[question].split()


@pytest.mark.parametrize("line", LOG_LINES, ids=LOG_LINES.values())
def test_a_log_line_finds_its_section(line, sections):
    assert search(line, sections)[0].place.topic == f"troubleshooting/{LOG_LINES[line]}"


def test_each_explained_message_is_found_in_a_line_of_json(sections):
    assert len(sections.messages) > 100
    for message in sections.messages:
        best = search(json_line(message), sections)[0]
        (entry,) = (each for each in sections.entries if each.place == best.place)
        assert any(f" {message} " in each.phrase for each in (*entry.names, *entry.body)), message


def test_of_an_unknown_line_of_json_only_the_message_and_the_error_count(sections):
    line = json_line("lease of 10.10.10.10:2379", error="expired", stacktrace="restore backup")
    assert search(line, sections) == search("lease of expired", sections) != []


@pytest.mark.parametrize("typed", TYPOS)
def test_a_typo_changes_no_result(typed, sections):
    assert search(typed, sections) == search(TYPOS[typed], sections) != []


@pytest.mark.parametrize("text", ["doesn't", "pool", "bumping", "restoring", "xyzzy", "node10"])
def test_a_word_that_is_no_typo_stays(text, sections):
    assert typos.corrected(text, sections.terms, sections.vocabulary) == text


def test_a_topic_is_the_first_hit_for_its_name(sections):
    """The command shows a topic without a search, and the site must agree with it."""
    searched = {each.place for each in sections.entries}
    places = {name: place for name in topics.names() if (place := topics.find(name)) in searched}
    assert {"restore", "glossary"} <= places.keys()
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
        assert search(alert.names[0].text, sections)[0].place == alert.place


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
        "add added adding",
        "can't cannot doesn't not",
    ],
)
def test_the_forms_of_a_word_are_one_term(forms):
    assert len(set(words.terms(forms))) == 1
