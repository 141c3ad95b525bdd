"""No code decides by the words of our own messages, so that any of them can be reworded."""

import ast
import functools
import re

import pytest

from tests.unit.helpers.source_code import called, sources

NO_MESSAGES = {
    "agent/adopt/api.py:_access": "etcd's error",
    "agent/adopt/api.py:_with_health": "etcd's answer",
    "agent/defrag/at_start.py:clean_up": "a marker in a file",
    "agent/defrag/at_start.py:without_threshold": "a marker in a file",
    "agent/defrag/job.py:_compact": "etcd's error",
    "agent/install/etcdctl.py:install": "the content of a file",
    "agent/member/units/boot_drop_in.py:is_intact": "the content of a file",
    "agent/probes/last_exit.py:read": "systemd's log",
    "agent/probes/rejections.py:_rejection": "etcd's log",
    "agent/runtime/node_state.py:_before_version_change": "a marker in a file",
    "agent/system/systemd.py:_message": "etcd's log",
    "etcd_api/connection.py:_tls_reason": "OpenSSL's error",
    "etcd_api/errors.py:etcd_error": "etcd's error",
    "guest/identity.py:_rejects_ours": "OpenSSL's error",
    "guest/placement.py:_in_use": "PEM",
    "guest/yaml_load.py:_cause": "PyYAML's error",
    "inventory/reading/yaml_files.py:_not_yaml": "PyYAML's error",
    "render/systemd.py:": "the content of a unit",
    "shared/backups/stores/s3/__init__.py:_delete": "the server's error",
    "shared/backups/stores/s3/errors.py:_lacks_lock": "the server's error",
    "shared/members/version.py:survey_fault": "etcd's answer",
    "shared/pki/certificates.py:bodies": "PEM",
    "shared/restore/protobuf.py:decode": "bytes",
    "ssh/failures.py:_of_hop": "OpenSSH's log",
    "ssh/failures.py:_of_launcher": "OpenSSH's log",
    "ssh/failures.py:_of_builtin": "OpenSSH's log",
    "ssh/failures.py:_unusable_keys": "OpenSSH's log",
    "ssh/failures.py:with_hint": "OpenSSH's log",
    "ssh/trial.py:_is_refusal": "OpenSSH's log",
    "ssh/command_failures.py:_no_python": "the shell's error",
    "status/findings/nodes/units.py:_unit_down": "etcd's error",
}
"""Functions that only seem to read a message of ours, and what they do read."""
ANY_WORDING = {
    "agent/defrag/waiting.py:_repeat": "does not print the same line twice",
    "agent/etcd/membership.py:change": "does not print the same line twice",
    "preview/changes/certificates.py:_reissued": "does not print the same reason twice",
    "status/triage/situation.py:admitted": "does not print the same remedy twice",
    "model/errors.py:_without_secret": "hides a secret that the user has mistyped into a name",
    "model/errors.py:warn": "hides a secret that the user has mistyped into a name",
}
"""Functions that filter what is printed, whatever its words are."""
FORMATS = {
    "guest/texts.py:with_settings": "the first line of a delivered file",
    "remote_agent/transcript.py:warnings": "the annotation of an agent's warning",
    "ssh/launcher_log.py:lacks_python": "the error of installed agents",
    "ssh/launcher_log.py:starts_no_python": "the error of installed agents",
    "state/decoding/cluster.py:_left_behind": "the names of resources in released states",
    "advice/node_output.py:_read": "the output of installed agents and recorded launchers",
    "state/release_0_2.py:result": "the output that release 0.2 has stored",
}
"""Functions that read words of ours which are a fixed format, and so must not be reworded."""
EXCEPTIONS = NO_MESSAGES | ANY_WORDING | FORMATS

_READS = {
    *("split", "rsplit", "partition", "rpartition", "startswith", "endswith", "replace"),
    *("removeprefix", "removesuffix", "find", "rfind", "index", "count"),
    *("search", "match", "fullmatch", "findall", "finditer", "sub"),
}
_COMPARES = (ast.In, ast.NotIn, ast.Eq, ast.NotEq)
_MESSAGE = re.compile(
    r"(\w+[._])*(problem|fix|remedy|advice|message|reason|sentence|clause|objection|warning|why)"
    r"|reason_\w+|str\((error|refusal)\)"
)
_PROSE = re.compile(r"[A-Za-z] [A-Za-z]|^ [a-z]+$|^[.;] $")


def operands(node):
    """What an expression splits, searches or compares, and by what."""
    if isinstance(node, ast.Compare) and isinstance(node.ops[0], _COMPARES):
        found = [node.left, *node.comparators]
    elif called(node) in _READS and isinstance(node.func, ast.Attribute):
        found = [node.func.value, *node.args]
    else:
        return []
    return [part for each in found for part in getattr(each, "elts", [each])]


def name_of(node):
    return getattr(node, "id", None) or getattr(node, "attr", None)


def is_string(node):
    return isinstance(node, ast.Constant) and isinstance(node.value, str)


def prose(node):
    """The words of a literal, an f-string or a text."""
    if called(node) in {"Text", "Coded", "Remedy", "by_hand"} or isinstance(node, ast.JoinedStr):
        return [words for child in ast.iter_child_nodes(node) for words in prose(child)]
    return [node.value] if is_string(node) and _PROSE.search(node.value) else []


def constants(tree):
    for node in tree.body:
        match node:
            case ast.Assign([ast.Tuple(names)], ast.Tuple(values)):
                yield from zip(map(name_of, names), map(prose, values), strict=True)
            case ast.Assign([name], value) | ast.AnnAssign(name, value=value):
                yield name_of(name), prose(value)


def readers(trees):
    """The functions that take a message apart, or look for words that the package also writes."""
    named = {path: dict(constants(tree)) for path, tree in trees.items()}
    for path, tree in trees.items():
        for node in tree.body:
            if isinstance(node, ast.ImportFrom):
                origin = named.get("/".join(node.module.split(".")[1:]) + ".py", {})
                named[path] |= {each.name: origin.get(each.name) for each in node.names}
    written, read = [], []

    def visit(node, path, function, *, is_read=False):
        name = node.id if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Load) else ""
        words = named[path].get(name) or prose(node)
        if is_read:
            read.append((f"{path}:{function}", node, words))
        elif function:
            written.extend(words)
        if isinstance(node, ast.Expr) and is_string(node.value):
            return
        within = function or (node.name if isinstance(node, ast.FunctionDef) else "")
        for each in (own := operands(node)):
            visit(each, path, within, is_read=True)
        is_field = is_read and isinstance(node, (ast.JoinedStr, ast.FormattedValue))
        for child in () if own else ast.iter_child_nodes(node):
            if not isinstance(child, ast.expr_context):
                visit(child, path, within, is_read=is_field)

    for path, tree in trees.items():
        visit(tree, path, "")
    ours = "\0".join(written)
    return {
        place: ast.unparse(node)
        for place, node, words in read
        if _MESSAGE.fullmatch(ast.unparse(node)) or any(each in ours for each in words)
    }


@functools.cache
def in_package():
    return readers(sources())


@pytest.mark.parametrize(
    ("expression", "is_found"),
    [
        ('words.partition(". ")', True),
        ("each.fix == other", True),
        ("text.startswith(NO_CHANGES)", True),
        ('text.partition(f"{NO_CHANGES}:")', True),
        ('text.endswith(" created")', True),
        ('re.search("user is", text)', True),
        ('text in {"a user is created", ""}', True),
        ('str(error).split(":")', True),
        ('"Permission denied" in log', False),
        ("UP in finding.remedy.steps", False),
    ],
)
def test_a_reader_is_found(expression, is_found):
    writer = 'NO_CHANGES = "No changes"\ndef a(): return f"a user is created. {NO_CHANGES}"'
    reader = f"from package.a import NO_CHANGES\ndef b(): return {expression}"
    trees = {"a.py": ast.parse(writer), "b.py": ast.parse(reader)}
    assert bool(readers(trees)) is is_found


def test_no_code_splits_searches_or_compares_a_message():
    """Pass a value beside the words: a field, the type of an error, or the steps of a remedy."""
    assert {place: what for place, what in in_package().items() if place not in EXCEPTIONS} == {}


def test_no_exception_is_needless():
    assert {*EXCEPTIONS} - {*in_package()} == set()
