"""The files that `make docs` writes."""

import json
import tomllib
from pathlib import Path
from typing import Any, Final

from dev.reference import (
    argument_classes,
    commands_page,
    diagrams,
    example_stack,
    faults_page,
    inventory_page,
    markdown,
    metrics_page,
    package_schema,
    page,
    project,
    schemas,
    status_page,
    status_schema,
    table_page,
)
from etcd_component.cli.commands.init.files import PROGRAM

ROOT: Final = Path(__file__).parents[2]


def generated() -> dict[Path, str]:
    """The text that each file should have; what is by hand in it is kept."""
    tables = {
        ROOT / "docs/emergencies/troubleshooting.md": table_page.tables(),
        ROOT / "docs/operations/versions.md": faults_page.tables(),
        ROOT / "docs/reference/command-line.md": commands_page.tables(),
        ROOT / "docs/reference/configuration.md": page.tables(),
        ROOT / "docs/reference/inventory.md": inventory_page.tables(),
        ROOT / "docs/reference/metrics.md": metrics_page.tables(),
        ROOT / "docs/reference/status.md": status_page.tables(),
    }
    pulumi = ROOT / "Pulumi.yaml"
    package = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    return {
        ROOT / "etcd_component/resources/components/args.py": argument_classes.text(),
        **{
            file: markdown.with_tables(file.read_text(encoding="utf-8"), by_marker)
            for file, by_marker in tables.items()
        },
        PROGRAM: (ROOT / "__main__.py").read_text(encoding="utf-8"),
        pulumi: project.with_settings(pulumi.read_text(encoding="utf-8")),
        ROOT / "stacks" / "Pulumi.example.yaml.txt": example_stack.text(),
        ROOT / "docs" / "schema" / "inventory.json": _json(schemas.inventory()),
        ROOT / "docs" / "schema" / "stack.json": _json(schemas.stack()),
        ROOT / "docs" / "schema" / "site.json": _json(schemas.site()),
        ROOT / "docs" / "schema" / "status.json": _json(status_schema.schema()),
        ROOT / "plugin" / "schema.json": _json(package_schema.schema(package)),
        **{ROOT / "docs/pictures" / name: text for name, text in diagrams.files().items()},
    }


def _json(schema: dict[str, Any]) -> str:
    return json.dumps(schema, indent=2, ensure_ascii=False) + "\n"
