"""The places where installers put Patroni's configuration, and the verdict of a printed check."""

import re

LAYOUTS = {
    "Debian": ("etc/patroni/config.yml", "etc/patroni/config.yml"),
    "Pigsty": ("etc/patroni/patroni.yml", "pg/conf/pg-main-1.yml"),
    "Autobase": ("etc/patroni/patroni.yml", "etc/patroni/patroni.yml"),
    "directory": ("etc/patroni", "etc/patroni/patroni.yml"),
}
"""Each has the path in Patroni's unit, and the file whose `etcd3` is in effect."""


def is_as_demanded(advice, output):
    """Tell whether the output of a check is what the advice says that it must show."""
    demand = (
        r"` must show (?:(a serial other than )|only hosts that stay, such as )?(.+?)\.(?:\s|$)"
    )
    is_negated, words = re.search(demand, advice).groups()
    names = "|".join(map(re.escape, words.split(" or ")))
    is_shown = bool(re.search(rf"(?<![\w-])({names})(?![\w-])", output))
    return "serial=" in output and not is_shown if is_negated else is_shown
