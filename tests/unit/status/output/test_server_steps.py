"""Steps that run on a database server."""

from etcd_component.advice.remedy import Command
from etcd_component.advice.terms import Terms
from etcd_component.status.output import fix_text
from etcd_component.status.output.layout import TextLayout


def test_the_fix_says_on_which_servers_to_run_a_command():
    steps = [Command("systemctl start patroni", server=each) for each in ("10.0.1.1", "10.0.1.2")]
    assert [*fix_text.lines(steps, None, TextLayout(Terms.INVENTORY, 100, str))] == [
        "",
        "Fix: run this as root on the database servers 10.0.1.1 and 10.0.1.2:",
        "",
        "    systemctl start patroni",
    ]
