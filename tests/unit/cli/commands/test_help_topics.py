"""`etcd-cluster help`, with a small manual of its own."""

import re

import pytest

from etcd_component.cli.main import main
from etcd_component.manual import pages

COMMAND = "etcdctl " + "--long-flag " * 10 + "end"
FILES = {
    "README.md": "# The project\n",
    "private.md": "# Not a page\n",
    "CHANGELOG.md": "# Changelog\n\n## Novelties\n\nMy databases are full.\n",
    "docs/README.md": """\
# Index

## Start

| How do I begin? | [First](start/first.md) |

## Care

Not [this](care/disks.md).

| How do I tidy up? | [a](care/space.md) |
| Which drive? | [b](care/disks.md) |
""",
    "docs/start/first.md": "# First\n",
    "docs/contributing/inside.md": "# Inside\n\nMy databases are full.\n",
    "docs/care/disks.md": "# Disks\n\nA full database is no full disk.\n\n## Limits\n",
    "docs/care/space.md": f"""\
# Space

See [disks](disks.md#limits), [the schema](../schema/stack.json) and [etcd](https://etcd.io).

## A full database

<!-- run -->
```shell
# no heading
{COMMAND}
```

### Afterwards

| key | value |
|---|---|
| a | short |

## Limits

| limit | reason |
|---|---|
| quota | {"many words " * 10} |

3. third
   - inner
""",
    "docs/schema/stack.json": '{"type": "object"}\n',
}


@pytest.fixture
def shown(tmp_path, monkeypatch, capsys):
    for path, text in FILES.items():
        (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / path).write_text(text)
    monkeypatch.setattr(pages, "ROOT", tmp_path)
    monkeypatch.setattr(pages, "by_path", pages.by_path.__wrapped__)
    monkeypatch.setattr(pages, "attachments", pages.attachments.__wrapped__)
    monkeypatch.setenv("COLUMNS", "80")

    def run(*words, status=0):
        monkeypatch.setattr("sys.argv", ["etcd-cluster", "help", *words])
        assert main() == status
        return "".join(capsys.readouterr())

    return run


def test_topics_are_listed_in_the_order_of_the_index(shown):
    listed = re.findall(r"(?m)^ *([a-z]+)  +[A-Z]", shown())
    assert listed == ["first", "space", "disks", "readme", "index", "changelog"]


def test_a_part_is_its_section_of_the_index(shown):
    assert shown("care") == shown("index/care")


@pytest.mark.parametrize(
    "typed", ["Space", "space.md", "./docs/care/space.md", "(docs/care/space.md)."]
)
def test_a_page_by_its_names(shown, typed):
    assert shown(typed).startswith("Space\n=====\n")


@pytest.mark.parametrize(
    "typed",
    [
        "space/a-full-database",
        "space#a-full-database",
        "A full database",
        "docs/care/space.md#a-full-database",
        "https://git.example.com/etcd/blob/main/docs/care/space.md#a-full-database",
    ],
)
def test_a_section_comes_with_its_subsections_and_its_code_unchanged(shown, typed):
    assert shown(*typed.split()) == (
        f"A full database\n---------------\n\n```shell\n# no heading\n{COMMAND}\n```\n\n"
        "Afterwards\n..........\n\nkey  value\n---  -----\na    short\n\n"
        "The whole page: `etcd-cluster help space`\n"
    )


def test_a_wide_table_becomes_paragraphs_and_lists_keep_their_numbers(shown):
    assert "* limit: quota\n  reason: many words" in shown("space/limits")
    assert "3. third\n\n   - inner" in shown("space/limits")


def test_links_are_topics(shown):
    section, schema = re.findall(r"\[help ([a-z]\S+)\]", shown("space"))
    assert shown(section).startswith("Limits\n")
    assert shown(schema) == shown("stack.json") == FILES["docs/schema/stack.json"]
    assert "<https://etcd.io>" in shown("space")


def test_an_unknown_section_gives_the_whole_page(shown):
    assert shown("space/gone").startswith(shown("space") + "space has no section gone")


@pytest.mark.parametrize(
    ("words", "found"),
    [
        ("my databases are full", ["space/a-full-database", "disks", "space/afterwards"]),
        ("limits", ["disks/limits", "space/limits"]),
    ],
)
def test_other_words_are_searched_for(shown, words, found):
    topics = re.findall(r"etcd-cluster help (\S+)", shown(*words.split()))
    assert (sorted(topics) if words == "limits" else topics) == found


def test_a_long_sentence_of_a_hit_is_not_cut(shown, tmp_path):
    sentence = f"A drive has {'many words and ' * 20}an end."
    (tmp_path / "docs/care/disks.md").write_text(f"# Disks\n\n{sentence} Not this one.\n")
    assert " ".join(shown("drive").split()).startswith(f"Disks {sentence} etcd-cluster help disks")


def test_a_mistyped_topic_is_the_first_hit(shown):
    assert re.findall(r"etcd-cluster help (\S+)", shown("spcae"))[0] == "space"


def test_a_mistyped_topic_that_is_not_searched_gets_a_suggestion(shown):
    assert "`etcd-cluster help changelog`?" in shown("chnagelog", status=1)


@pytest.mark.parametrize(
    "typed", ["docs/../private.md", "private", "#", "/", "(*", "the", "novelties"]
)
def test_what_is_not_in_the_manual_is_not_shown(shown, typed):
    assert "nothing about" in shown(typed, status=1)


def test_a_command_without_a_page_shows_its_arguments(shown):
    assert "--ssh-key" in shown("relogin")


def test_the_row_of_a_parameter_comes_before_the_sections_that_mention_it(shown, tmp_path):
    (tmp_path / "docs/reference").mkdir()
    table = "| name | default |\n|---|---|\n| `ab` | 1 |\n| `ab_c` | 2 |\n"
    (tmp_path / "docs/reference/names.md").write_text(f"# Names\n\n{table}")
    assert shown("ab").startswith("name  default\n----  -------\n`ab`  1\n\nNames\n")


def test_only_a_text_that_is_longer_than_the_terminal_goes_to_the_pager(shown, monkeypatch):
    paged = []
    monkeypatch.setattr("pydoc.pager", paged.append)
    monkeypatch.setenv("LINES", "15")
    whole = shown("space")
    monkeypatch.setattr("sys.stdout.isatty", lambda: True)
    assert shown("space") + shown("first") == "First\n=====\n"
    assert paged == [whole]
