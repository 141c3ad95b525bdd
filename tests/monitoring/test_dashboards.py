"""Dashboards: both engines accept their expressions, and vmui loads them."""

from __future__ import annotations

import json
import re
import subprocess
import threading
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from urllib.error import HTTPError
from urllib.parse import urlencode
from urllib.request import urlopen

import pytest
import yaml

from etcd_component.cli.commands.dashboards.download import vmui_files
from etcd_component.cli.commands.dashboards.vmui import VmuiServer
from etcd_component.cli.commands.dashboards.vmui_style import REPLACEMENTS
from etcd_component.monitoring.dashboards import boards
from etcd_component.monitoring.dashboards.shape import Board, Colour
from etcd_component.monitoring.dashboards.vmui import COLOUR_LABEL, COLOURS, vmui
from etcd_component.monitoring.monitored_cluster import MonitoredCluster, MonitoredMember

pytestmark = pytest.mark.slow

SERVER = "127.8.4.28:8428"
"""A loopback address that nothing else uses."""

MEMBERS = tuple(
    MonitoredMember(
        f"etcd-{n}", f"10.10.10.{n}", f"10.10.10.{n}:2379", "voter", f"10.10.10.{n}:2381"
    )
    for n in range(1, 4)
)
VMUI_FILES = vmui([MonitoredCluster("etcd", "3.6.16", MEMBERS, "", "", "")])


@pytest.mark.parametrize("board", boards.BOARDS, ids=lambda board: board.name)
def test_both_engines_accept_every_expression(programs: Path, tmp_path: Path, board: Board) -> None:
    panels = [panel for row in board.rows.values() for line in row for panel in line]
    queries = [query for panel in panels for query in panel.queries]
    rules = [
        {"record": f"panel_{number}", "expr": query.select('job="etcd",cls=~"etcd"')}
        for number, query in enumerate(queries)
    ]
    file = tmp_path / "panels.yml"
    file.write_text(yaml.safe_dump({"groups": [{"name": "panels", "rules": rules}]}))
    for program, *argv in (
        ("promtool", "check", "rules", "--lint=none", str(file)),
        ("vmalert", "-dryRun", f"-rule={file}"),
    ):
        result = subprocess.run(
            [programs / program, *argv], capture_output=True, text=True, check=False
        )
        assert result.returncode == 0, result.stdout + result.stderr


@pytest.fixture(scope="module")
def victoria(programs: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """Debian's VictoriaMetrics with these dashboards, and nothing scraped."""
    directory = tmp_path_factory.mktemp("victoria")
    for name, text in VMUI_FILES.items():
        (directory / name).write_text(text)
    with subprocess.Popen(
        [
            programs / "victoria-metrics",
            f"-httpListenAddr={SERVER}",
            f"-storageDataPath={directory}/data",
            f"-vmui.customDashboardsPath={directory}",
        ],
        stderr=subprocess.PIPE,
        text=True,
    ) as process:
        assert process.stderr
        started = next((line for line in process.stderr if "started server at" in line), "")
        assert started, process.poll()
        yield f"http://{SERVER}"
        process.terminate()
        process.stderr.read()


@pytest.fixture(scope="module")
def served(victoria: str) -> Iterator[str]:
    """What `etcd-cluster dashboards` serves."""
    with VmuiServer(vmui_files(), victoria, "", 0) as server:
        threading.Thread(target=server.serve_forever).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


def get_json(url: str) -> Any:
    with urlopen(url) as response:
        return json.load(response)


def test_victoriametrics_of_debian_lacks_vmui(victoria: str) -> None:
    with pytest.raises(HTTPError) as refusal:
        urlopen(f"{victoria}/vmui/")
    assert refusal.value.code == 404


def test_vmui_lists_all_dashboards_in_order(served: str) -> None:
    with urlopen(served) as page:
        assert page.url.endswith("/vmui/#/dashboards")
        assert "<title>vmui</title>" in page.read().decode()
    served_boards = get_json(f"{served}/vmui/custom-dashboards")["dashboardsSettings"]
    assert [board["title"] for board in served_boards] == [
        json.loads(VMUI_FILES[name])["title"] for name in sorted(VMUI_FILES)
    ]


def test_queries_and_errors_are_proxied(served: str) -> None:
    query = urlencode({"query": "vector(7)"})
    response = get_json(f"{served}/prometheus/api/v1/query?{query}")
    assert response["data"]["result"][0]["value"][1] == "7"
    with pytest.raises(HTTPError) as refusal:
        urlopen(f"{served}/prometheus/api/v1/query?query=(")
    assert refusal.value.code == 422


@pytest.mark.parametrize("name", REPLACEMENTS)
def test_every_change_of_vmui_finds_its_place_and_is_served(served: str, name: str) -> None:
    original = (Path(vmui_files()) / name).read_text(encoding="utf-8")
    with urlopen(f"{served}/vmui/{name}") as response:
        assert response.headers.get_content_subtype() in ("html", "javascript")
        text = response.read().decode()
    for old, new in REPLACEMENTS[name].items():
        assert (original.count(old), text.count(new)) == (1, 1), old


STATE_PANELS = {
    (panel["title"], panel["alias"][0]): panel["expr"][0]
    for text in VMUI_FILES.values()
    for row in json.loads(text)["rows"]
    for panel in row["panels"]
    if COLOUR_LABEL in panel["expr"][0]
}
LABELS = '"cls", "etcd", "ins", "etcd-1", "alertname", "EtcdRaftLag", "alarm_type", "NOSPACE"'


def lines(victoria, panel, value, *, first_is_missing=False):
    """Legend, colour and value of each line, if every metric of the panel has this value."""
    metric, series = r"[\w:]+\{.*?\}", f"label_set(vector({value}), {LABELS})"
    query = STATE_PANELS[panel]
    if first_is_missing:
        query = re.sub(metric, "(vector(1) < 0)", query, count=1)
    query = urlencode({"query": re.sub(metric, series, query)})
    for line in get_json(f"{victoria}/api/v1/query?{query}")["data"]["result"]:
        labels = defaultdict(str, line["metric"])
        legend = panel[1].replace("{{", "{").replace("}}", "}").format_map(labels)
        yield legend.strip(), labels[COLOUR_LABEL], int(line["value"][1])


@pytest.mark.parametrize(
    ("title", "value", "colour", "legend"),
    [
        ("Members up", 1, Colour.OK, "up"),
        ("Members up", 0, Colour.CRITICAL, "etcd-1 down"),
        ("Members that see a leader", 1, Colour.OK, "sees a leader"),
        ("Members that see a leader", 0, Colour.CRITICAL, "etcd-1 sees no leader"),
        ("Clusters with a leader", 1, Colour.OK, "etcd has a leader"),
        ("Clusters with a leader", 0, Colour.CRITICAL, "etcd has no leader"),
        ("Leader", 1, Colour.OK, "etcd-1 leader"),
        ("Leader", 0, Colour.NEUTRAL, "etcd-1 follower"),
        ("Failure tolerance", 1, Colour.OK, "etcd tolerates a failure"),
        ("Failure tolerance", 0, Colour.WARNING, "etcd tolerates no failure"),
        ("Failure tolerance", -1, Colour.CRITICAL, "etcd has no quorum"),
        ("etcd alarms", 1, Colour.CRITICAL, "NOSPACE"),
        ("etcd alarms", 0, Colour.OK, "none"),
    ],
)
def test_a_line_of_vmui_has_the_name_colour_and_value_of_its_state(
    victoria, title, value, colour, legend
):
    (panel,) = (panel for panel in STATE_PANELS if panel[0] == title)
    assert list(lines(victoria, panel, value)) == [(legend, COLOURS[colour], value)]


@pytest.mark.parametrize("panel", STATE_PANELS, ids=" ".join)
def test_lines_of_different_colours_have_different_names(victoria, panel):
    drawn = {
        (legend, colour)
        for value in (-1, 0, 1, 2)
        for is_missing in (False, True)
        for legend, colour, _ in lines(victoria, panel, value, first_is_missing=is_missing)
    }
    assert len({legend for legend, _ in drawn}) == len(drawn) > 1, drawn
