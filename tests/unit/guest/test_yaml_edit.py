"""An edit changes our keys, and no other byte."""

import pytest

from etcd_component.guest.files.yaml_edit import set_values
from etcd_component.shared.io.output import Refusal

KEY, HOSTS, NO_URL = {"key": "new"}, {"hosts": ["a", "b"]}, {"url": None}


@pytest.mark.parametrize("newline", ["\n", "\r\n"])
@pytest.mark.parametrize(
    ("before", "values", "after"),
    [
        (
            "# ä\netcd3:\n  key:   old  # why\nb: 1\n",
            KEY,
            '# ä\netcd3:\n  key:   "new"  # why\nb: 1\n',
        ),
        ("\ufeffetcd3:\n  key: old\n", KEY, '\ufeffetcd3:\n  key: "new"\n'),
        ("etcd3:\n  key: 'new'\n", KEY, "etcd3:\n  key: 'new'\n"),
        (
            "etcd3:\n    a: 1 # c\n\n# b\nb: 1",
            KEY,
            'etcd3:\n    a: 1 # c\n    key: "new"\n\n# b\nb: 1',
        ),
        ("etcd3:\n  key:\n  a: 1\n", KEY, 'etcd3:\n  key: "new"\n  a: 1\n'),
        ("etcd3:\n  key: >-\n    old\nb: 1\n", KEY, 'etcd3:\n  key: "new"\nb: 1\n'),
        ("---\nb: |\n  text\n...\n", KEY, '---\nb: |\n  text\netcd3:\n  key: "new"\n...\n'),
        ("etcd3:\nb: 1\n", KEY, 'etcd3: {"key": "new"}\nb: 1\n'),
        ("etcd3: {a: 1,}\n", KEY, 'etcd3: {a: 1, "key": "new",}\n'),
        ('{"b": 1}', KEY, '{"b": 1, "etcd3": {"key": "new"}}'),
        ("etcd3: {url: u, a: 1}", NO_URL, "etcd3: {a: 1}"),
        ("etcd3:\n  url: u\n  a: 1\n", NO_URL, "etcd3:\n  a: 1\n"),
        ("etcd3:\n  hosts: x,y # c\n", HOSTS, 'etcd3:\n  hosts: ["a", "b"] # c\n'),
        (
            "etcd3:\n  hosts:\n  - x\n  a: 1\n",
            HOSTS,
            'etcd3:\n  hosts:\n  - "a"\n  - "b"\n  a: 1\n',
        ),
        ("b: &k old\netcd3:\n  key: *k\n", KEY, 'b: &k old\netcd3:\n  key: "new"\n'),
        ("etcd3:\n  key: &k old\nb: *k\n", KEY, 'etcd3:\n  key: "new"\nb: "old"\n'),
        ("b: &e {key: old}\netcd3: *e\n", KEY, 'b: &e {key: old}\netcd3: {<<: *e, "key": "new"}\n'),
        ("etcd3:\n  url: u # c\n  a: 1\n", NO_URL, "etcd3:\n  # c\n  a: 1\n"),
        ("etcd3:\n  url: 'u # v'\n  a: 1\n  url:\n", NO_URL, "etcd3:\n  a: 1\n"),
        ('{"etcd3": {"a": 1, "url": 2}}', NO_URL, '{"etcd3": {"a": 1  }}'),
        (
            "etcd3:\n  hosts: # c\n  - a # rack 1\n  # - y\n  - x # rack 2\n",
            HOSTS,
            'etcd3:\n  # - y\n  # rack 2\n  hosts: # c\n  - a # rack 1\n  - "b"\n',
        ),
        ("etcd3:\n  hosts: [x, # c\n    y]\n", HOSTS, 'etcd3:\n  # c\n  hosts: ["a", "b"]\n'),
        ("etcd3:\n  key: | # c\n    #old\n", KEY, 'etcd3:\n  # c\n  key: "new"\n'),
        ("\ufeffetcd3: # c\n  ~\n", KEY, '\ufeff# c\netcd3: {"key": "new"}\n'),
        ("b: |\n  text", KEY, 'etcd3:\n  key: "new"\nb: |\n  text'),
        ("b: |+\n  text\n\n", KEY, 'etcd3:\n  key: "new"\nb: |+\n  text\n\n'),
        ("# c\n", KEY, '# c\n\netcd3: {"key": "new"}\n'),
    ],
)
def test_the_rest_of_the_text_stays(before, values, after, newline):
    text = set_values(before.replace("\n", newline), ["etcd3"], values, "file")
    assert text == after.replace("\n", newline)


def nested_aliases(form):
    lines = (f"a{n + 1}: &a{n + 1} " + form.replace("X", f"*a{n}," * 9) for n in range(30))
    return "\n".join(["a0: &a0 {k: hidden}", *lines])


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("etcd3: &e {key: hidden}\nb: *e\n", "without YAML anchors"),
        ("b: &e {url: hidden}\netcd3: {<<: *e}\n", "because url cannot .* without YAML anchors"),
        ("etcd3:\r  url: hidden\rb: 1\r", "ends with LF"),
        ("a: !!int hidden\n", "invalid date or number"),
        ("a: *hidden\n", "alias without an anchor near line 1"),
        ("a: !hidden\n", "unknown YAML tag"),
        ("a: {{ hidden }}\n", "the value itself"),
        ("a:\n\tb: hidden\n", "a tab near line 2"),
        ("a: hidden\n---\n", "second YAML document near line 2"),
        ("a: 1\nb: hidden\x1b\n", "control character near line 2"),
        ("a: hidden\n# Gr\udcf6\udcdfe\n", "not UTF-8 in line 2"),
        ("a: &hidden [*hidden]\n", "alias within its anchor"),
        pytest.param(nested_aliases("[X]"), "fewer aliases", id="lists"),
        pytest.param(nested_aliases("{<<: [X]}"), "fewer aliases", id="merges"),
        ("hidden", "no settings"),
    ],
)
def test_what_cannot_be_proved_is_refused_without_a_quote(text, cause):
    with pytest.raises(Refusal, match=cause) as refused:
        set_values(text, ["etcd3"], KEY | NO_URL, "file")
    assert "hidden" not in str(refused.value)
