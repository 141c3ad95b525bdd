"""examples/typescript compiles against the package that Pulumi generates from the schema."""

import json
import re
import shutil
import subprocess
from pathlib import Path

import pytest

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[2]
FORMER_NAME = "@pulumi/etcd-component"
ACCEPTED = [
    "nodes: [{ seq: 1, address: text, certNames: [text, 'etcd.example.com'], hostKey: text }]",
    "certNames: pulumi.output(['etcd.example.com']), archiveUrl: text, rootPassword: text",
    "logLevel: 'warn', install: etcd.InstallMethod.Upload, caTrusted: [1, 'external']",
    "backup: { targets: { far: { kind: 's3', url: text, bucket: text, secretKey: text } } }",
    "logLevel: 'WARN', clients: { app: { kind: word, prefix: '/app/' } }, caTrusted: [word]",
    "backup: true, quota: '4GiB', ssh: pulumi.output({ user: 'admin' })",
    "roles: { app: [{ permission: 'read', prefix: '/app/' }] }, options: { 'max-wals': 9 }",
]
REFUSED = [
    "nodes: pulumi.output([{ seq: 1, address: 'a' }])",
    "nodes: [pulumi.output({ seq: 1, address: 'a' })]",
    "nodes: [{ seq: pulumi.output(1), address: 'a' }]",
    "quota: text",
    "caTrusted: [pulumi.output(1)]",
    "backup: { every: text }",
    "clients: { app: { kind: 'generic', prefix: text } }",
    "logLevel: 3",
]


def tsc(directory, *arguments):
    line = [directory / "node_modules/.bin/tsc", *arguments]
    return subprocess.run(line, cwd=directory, capture_output=True, text=True, check=False).stdout


@pytest.fixture(scope="module")
def program(tmp_path_factory):
    """The example with the package built and linked, as after `pulumi install`."""
    directory = tmp_path_factory.mktemp("typescript")
    subprocess.run([ROOT / "dev/typescript/prepare", directory], check=True)
    for name in ("index.ts", "tsconfig.json"):
        shutil.copy(ROOT / "examples/typescript" / name, directory)
    sdk = directory / "sdks/etcd-component"
    assert tsc(directory, "--project", sdk) == ""
    # npm links a directory under the name that the program's package.json gives it.
    for name in (json.loads((sdk / "package.json").read_text())["name"], FORMER_NAME):
        link = directory / "node_modules" / name
        link.parent.mkdir(exist_ok=True)
        link.symlink_to(sdk / "bin")
    return directory


def test_the_example_compiles(program):
    assert tsc(program) == ""
    assert "new etcd.Cluster" in (program / "bin/index.js").read_text()


def test_the_compiler_takes_any_word_but_no_output_that_a_preview_needs(program):
    head = [
        'import * as pulumi from "@pulumi/pulumi";',
        f'import * as etcd from "{FORMER_NAME}";',
        'const text = pulumi.output("text");',
        "declare const word: string;",
    ]
    cases = [*ACCEPTED, *REFUSED]
    lines = [f"((_: Partial<etcd.ClusterArgs>) => 0)({{ {case} }});" for case in cases]
    (program / "cases.ts").write_text("\n".join([*head, *lines]))
    (program / "cases.json").write_text('{"extends": "./tsconfig.json", "files": ["cases.ts"]}')
    errors = tsc(program, "--project", "cases.json", "--noEmit")
    numbers = sorted({int(each) for each in re.findall(r"(?m)^cases\.ts\((\d+),", errors)})
    assert [[*head, *cases][number - 1] for number in numbers] == REFUSED, errors
