"""The messages in the package's source: a template is only checked at run time when it is used."""

import ast
import re
from string import Formatter

import pytest

from etcd_component.advice.terms import Terms, argument_name
from etcd_component.inventory.schema.parameters import PARAMETERS
from etcd_component.inventory.stack_config import KEYS
from tests.unit.advice.flow import CommandFlow, Flow
from tests.unit.helpers.source_code import PACKAGE, called, faults, sources, walk

DECLARED = {*PARAMETERS, *KEYS}
ONLY_INVENTORIES = (
    "advice/",
    "agent/first_contact/",
    "agent/runtime/options.py",
    "cli/arguments.py",
    "cli/command_table.py",
    "cli/commands/dashboards/__init__.py",
    "cli/commands/init/__init__.py",
    "cli/commands/inspect/",
    "cli/commands/migrate.py",
    "cli/commands/relogin.py",
    "cli/explanations.py",
    "inventory/plaintext_secrets.py",
    "inventory/reading/",
    "inventory/running/",
    "inventory/schema/parameter_table.py",
    "inventory/stack_file.py",
    "inventory/stack_secrets.py",
    "monitoring/",
    "render/",
    "resources/components/args.py",
    "state/release_0_1.py",
    "text/yaml_nodes.py",
)
"""Their strings are about inventories or for both kinds of reader, or they are no messages."""
FOR_ALL_READERS = {"settings, such as sshUser: admin"}
"""The site file has the same keys for every program."""
_RENAMED = {name for name in DECLARED if argument_name(name) != name}
_NAMES = "|".join(_RENAMED - {"etcd_init", "inventoryFile"})
TERM = re.compile(
    rf"(?<![\w/.-])({_NAMES})(?![\w/-]|\.(service|timer|socket))|\b[Tt]he inventory\b"
    r"|\b(on|from) (its|this) host\b|\b(its|their) lines?\b(?! break| from /etc| in /etc)"
)


def fields(template):
    """The name and the format of each field, those within a format included."""
    for _, name, written, _ in Formatter().parse(template):
        if name is not None:
            yield name.partition(".")[0].partition("[")[0], written
            yield from fields(written)


def is_declared(name):
    return name.removeprefix("etcd:").partition(".")[0] in DECLARED


def is_term(name, written):
    if name in {"pulumi", "etcd-cluster"}:
        return bool(written)
    if name == "etcd":
        return written in KEYS
    if name in DECLARED and (name.startswith(("etcd_", "ansible_")) or not name.islower()):
        return True
    try:
        return bool(Terms.ARGUMENTS.word(name))
    except KeyError:
        return False


def wrong_templates(tree):
    for node in filter(called, walk(tree)):
        arguments = node.args[called(node) == "Coded" :]
        first = arguments[0] if arguments else None
        template = first.value if isinstance(first, ast.Constant) else None
        if called(node) in {"Text", "Coded", "Remedy"} and isinstance(first, ast.JoinedStr):
            yield node, "the template is an f-string; pass its values as keywords"
        elif called(node) in {"Text", "Coded", "Remedy"} and template is not None:
            keywords = {keyword.arg for keyword in node.keywords}
            for name, written in fields(template) if None not in keywords else ():
                if name not in keywords and not is_term(name, written):
                    yield node, f"{{{name}}} is neither a keyword nor a term"
        elif called(node) == "Edit" and template is not None and not is_declared(template):
            yield node, f"{template} is not a parameter"


def test_every_field_of_a_template_is_a_value_or_a_term():
    assert faults(wrong_templates, sources()) == []


@pytest.mark.parametrize(
    "code",
    [
        'Text("{nmae}", name=name)',
        'Text("set {etcd_lsot:true}")',
        'Text("set {etcd_seq:{sqe}}", seq=2)',
        'Text("set {etcd:sshUsr}")',
        'Text(f"{name} is lost")',
        'Coded("lost", "{nmae} is lost", name=name)',
        'Edit("etcd_lsot", True)',
    ],
)
def test_a_wrong_template_is_found(code):
    assert len([*wrong_templates(ast.parse(code))]) == 1


def for_all_readers():
    return [path for path in sources() if not path.startswith(ONLY_INVENTORIES)]


def plain_terms(node):
    """The terms that would stay as they are for a program with arguments."""
    if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant):
        return
    children = [*ast.iter_child_nodes(node)]
    if called(node) in {"Declaration", "FindingType", "parameter"}:
        return
    if called(node) == "either":
        children = node.args[1:]
    elif isinstance(node, ast.Constant) and isinstance(node.value, str):
        # A name alone is a key or a location.
        is_message = " " in node.value and node.value not in FOR_ALL_READERS
        if is_message and (term := TERM.search(re.sub(r"\{[^{} ]*", "", node.value))):
            yield node, f"`{term[0]}` is not a field of a Text"
    for child in children:
        yield from plain_terms(child)


def test_a_message_names_parameters_only_as_fields_of_a_text():
    assert faults(plain_terms, for_all_readers()) == []


@pytest.mark.parametrize(
    ("code", "count"),
    [
        ('refuse("set etcd_data to another directory")', 1),
        ('refuse(f"{name}: raise etcd:sshBootTimeout")', 1),
        ('refuse(Text("{name} is not in the inventory", name=name))', 1),
        ('refuse(Text("set {etcd_lost:true} on its {host}"))', 0),
        ('refuse(either("delete its line", "omit it"))', 0),
    ],
)
def test_a_plain_term_is_found(code, count):
    assert len([*plain_terms(ast.parse(code))]) == count


def flattened(flow, module):
    """The f-strings and joins that turn a text into the words of an inventory."""
    for node, scope in flow.nodes[module]:
        value = None
        match node:
            case ast.FormattedValue(value) | ast.Call(
                ast.Attribute(ast.Constant(), "join"), [value]
            ):
                pass
        if value and flow.is_text(value, module, scope):
            yield f"{module}:{value.lineno}: {ast.unparse(value)[:60]}"


def module(path):
    return f"{PACKAGE.name}/{path}".removesuffix(".py").removesuffix("/__init__").replace("/", ".")


def test_no_text_loses_its_parts_before_it_is_rendered():
    """Use `Text`, `+` or `advice.text.join` there, or render the text first."""
    flow = Flow({module(path): tree for path, tree in sources().items()})
    assert [each for path in for_all_readers() for each in flattened(flow, module(path))] == []


@pytest.mark.parametrize(
    ("code", "count"),
    [
        ('FIX = Text("{line}")\ndef a(): return f"b: {FIX}"', 1),
        ('def a(): yield Text("{line}")\ndef b(): return ", ".join(a())', 1),
        ('def a(fix): return f"b: {fix}"\na(Text("{line}"))', 1),
        ('def a(finding): return f"b: {finding.fix}"', 1),
        ('def a(finding): return "b: " + finding.fix', 0),
        ('def a(finding): return f"b: {render(finding.fix, terms)}"', 0),
    ],
)
def test_a_flattened_text_is_found(code, count):
    tree = ast.parse(f"from etcd_component.advice.text import Text\n{code}")
    assert len([*flattened(Flow({"a": tree}), "a")]) == count


ON_NODES = ("agent/", "guest/")
"""What they print is read by `advice/node_output.py`."""
PLAIN_COMMANDS = {
    "cli/arguments.py": "help, for which no stack was typed",
    "cli/command_table.py": "help",
    "cli/explanations.py": "help",
    "cli/suggestions.py": "the command line was not understood",
    "cli/commands/init/state.py": "`init` selects its stack",
    "cli/engine/flag_advice.py": "the command names the stack",
    "model/stored_servers.py": "stored in the state, and read like a node's output",
    "monitoring/dashboards/panels.py": "the text of a dashboard",
    "remote_agent/command_line.py": "an input of steps, which a node prints",
    "ssh/client.py": "added to the output of `ssh`, and read with it",
}
STACK_COMMAND = re.compile(
    r"(?<!the last )(?<!last successful )(?<!No )"  # These are about an earlier run.
    r"`(pulumi (?!login|stack (init|ls|select))|etcd-cluster (?!help|checksums))[a-z]"
)


def plain_commands(node):
    """The advised commands that would not get the stack that the user has typed."""
    is_docstring = isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)
    if is_docstring or called(node) == "FindingType":
        return
    if isinstance(node, ast.Constant) and STACK_COMMAND.search(str(node.value)):
        yield node, "write the command as a field of a Text, such as {pulumi:up}"
    for child in ast.iter_child_nodes(node):
        yield from plain_commands(child)


def test_a_message_advises_commands_only_as_values():
    paths = [path for path in sources() if not path.startswith((*ON_NODES, *PLAIN_COMMANDS))]
    assert faults(plain_commands, paths) == []
    assert all(faults(plain_commands, [path]) for path in PLAIN_COMMANDS)


@pytest.mark.parametrize(
    ("code", "count"),
    [
        ('warn("run `pulumi state unprotect --all`")', 1),
        ('warn(f"{name}: run `etcd-cluster status`")', 1),
        ('warn(Text("run {pulumi:up}; see `etcd-cluster help restore`"))', 0),
    ],
)
def test_a_plain_command_is_found(code, count):
    assert len([*plain_commands(ast.parse(code))]) == count


def test_no_command_becomes_plain_words_before_it_has_the_stack():
    """Use `Text`, `+` or `advice.text.join` there. `render` does not add the stack."""
    skipped = (*ON_NODES, "advice/text.py")
    trees = {module(path): tree for path, tree in sources().items() if not path.startswith(skipped)}
    flow = CommandFlow(trees)
    assert [each for name in trees for each in flattened(flow, name)] == []


@pytest.mark.parametrize(
    ("code", "count"),
    [
        ('A = Text("{pulumi:up}")\nb = f"b: {render(A, terms)}"', 1),
        ('A = Text("{line}")\nb = f"b: {render(A, terms)}"', 0),
        ('try: a()\nexcept ReportedError as error: say(f"b: {error}")', 1),
    ],
)
def test_a_flattened_command_is_found(code, count):
    assert len([*flattened(CommandFlow({"a": ast.parse(code)}), "a")]) == count
