"""The table of docs/reference/metrics.md, from the HELP texts of the node metrics."""

from dev.reference.markdown import table
from etcd_component.agent.system.gauges import HELP, PREFIX


def tables() -> dict[str, str]:
    """Return the tables by the names of their markers."""
    rows = ((f"`{PREFIX}{name}`", meaning) for name, meaning in HELP.items())
    return {"node metrics": table(("metric", "meaning"), rows)}
