"""The table of docs/reference/status.md, from the declared exit statuses."""

from dev.reference.markdown import table
from etcd_component.cli.arguments import exit_statuses


def tables() -> dict[str, str]:
    """Return the table by the name of its marker."""
    statuses = ((str(number), meaning) for number, meaning in exit_statuses("status").items())
    return {"exit statuses": table(("status", "meaning"), statuses)}
