"""The calculations and the tables of the benchmarks."""

import socket
import time
from collections import defaultdict
from functools import partial

import pytest

from dev import released
from dev.bench import commands, fleet, leftovers, life, preinstalled, servers, transports, users
from dev.bench.fleet import Plan
from dev.bench.link import distant
from dev.bench.table import figures_table, spread, table
from dev.bench.turns import in_turns
from dev.clients.writes import longest_gap, lost


def words(text):
    return " ".join(text.split())


def test_the_longest_gap_is_found_in_unsorted_acknowledgements() -> None:
    assert longest_gap([1.0, 1.2, 2.0, 1.3], start=1.0, end=2.1) == 0.7


def test_gaps_at_the_beginning_and_end_of_the_window_count() -> None:
    assert longest_gap([3.0, 3.1], start=0.0, end=3.2) == 3.0
    assert longest_gap([0.1, 0.2], start=0.0, end=9.2) == 9.0


def test_without_acknowledgements_the_gap_is_the_whole_window() -> None:
    assert longest_gap([], start=5.0, end=8.0) == 3.0


def test_acknowledgements_outside_the_window_do_not_hide_a_gap() -> None:
    assert longest_gap([1.0, 9.0], start=2.0, end=8.0) == 6.0


def test_an_acknowledged_write_that_is_missing_is_lost() -> None:
    assert lost(["b", "a", "c"], ["a"]) == ["b", "c"]


def test_an_unacknowledged_write_may_be_stored() -> None:
    assert lost(["a"], ["a", "unacknowledged"]) == []


def test_only_several_measurements_have_a_spread() -> None:
    assert spread([1.234], "s") == "1.2 s"
    assert spread([3.0, 1.0, 2.0], "s") == "2.0 (1.0-3.0) s"
    assert spread([12.4, 90.0], "ms") == "51 (12-90) ms"
    assert spread([0, 0, 0], "") == "0"
    assert spread([], "s") == "-"


def test_a_measurement_has_two_significant_digits_and_a_count_all() -> None:
    measured = [spread([value], "s") for value in (0, 0.0449, 9.96, 12.59, 174.16, 2106)]
    assert measured == ["0 s", "0.045 s", "10 s", "13 s", "170 s", "2100 s"]
    assert spread([2106], "") == "2106"


def test_columns_are_as_wide_as_their_widest_cell() -> None:
    assert table(["", "one"], [("create", ["1 s"]), ("no change", ["12 s"])]).splitlines() == [
        "           one",
        "create     1 s",
        "no change  12 s",
    ]


def test_the_report_has_a_column_for_each_size() -> None:
    text = words(life.as_text({"one": [{"upgrade": 2.5}], "three": [{"upgrade": 5, "grow": 9}]}))
    assert text.startswith("members one three")
    assert "minor upgrade, 3.6 to 3.7 2.5 s 5.0 s" in text
    assert "three grow to five - 9.0 s" in text


def test_a_fleet_is_measured_in_multiples_of_three_nodes() -> None:
    assert Plan.parse("30") == Plan([3, 6, 15, 30], split=True)
    assert Plan.parse("3") == Plan([3], split=False)
    assert Plan.parse("9") == Plan([3, 9], split=True)
    assert Plan.parse("30,3") == Plan([3, 30], split=False)
    for nodes in ("0", "2", "4", "100", "many"):
        for text in (nodes, f"3,{nodes}"):
            with pytest.raises(ValueError, match=f"cannot have {nodes} nodes"):
                Plan.parse(text)


def test_a_ratio_beside_a_release_is_taken_within_each_run() -> None:
    busy, quiet = {"bare": 4.0, "create": 12.0}, {"bare": 2.0, "create": 6.0}
    columns = {"0.2": [busy, quiet], "now": [{**quiet, "create": 5.0}]}
    text = figures_table("", [("ratio", "create / bare", "x")], columns)
    assert words(text) == "0.2 now ratio 3.0 x 2.5 x"


def test_the_report_has_the_ratios_of_what_was_measured() -> None:
    text = words(life.as_text({"three": [{"create": 20.0, "bare": 4.0, "far create": 24.0}]}))
    assert "create 20 s the same with plain ssh 4.0 s create / plain ssh 5.0 x" in text
    assert "40 ms away 24 s far / near 1.2 x" in text
    assert "adoption / the next rolling restart -" in text


def test_the_ratios_of_a_fleet_are_taken_within_each_run() -> None:
    def runs(nodes, *seconds):
        return [{"nodes": nodes, "create": each} for each in seconds]

    text = words(fleet.as_text({"3 nodes": runs(3, 8, 20, 9), "30 nodes": runs(30, 96, 160, 81)}))
    assert "is on 9.0 (8.0-20) s 96 (81-160) s" in text
    assert "first column 1.0 x 10 x the same for the create 1.0 x 9.0 (8.0-12) x" in text


def test_a_release_or_any_commit_can_be_compared() -> None:
    assert released.commit_of("0.2") == released.commit_of("3084fbe") != released.commit_of("HEAD")
    with pytest.raises(LookupError, match=r"cannot find 0\.0 .* one of the releases 0\.1, "):
        released.commit_of("0.0")


def test_transports_are_compared_within_each_run() -> None:
    columns = {
        "plain ssh, builtin": [{"bare": 1}, {"bare": 5}],
        "now, builtin": [{"create": 6}, {"create": 12}],
        "plain ssh, openssh": [{"bare": 3}, {"bare": 3}],
        "now, openssh": [{"create": 8}, {"create": 24}],
    }
    text = words(transports.as_text(columns))
    assert text.startswith("three members now, builtin now, openssh create with plain ssh 3.0 (")
    assert "create / plain ssh 3.0 x 5.0 (4.0-6.0) x" in text


def test_a_create_is_compared_with_the_release_within_each_run() -> None:
    def runs(*seconds):
        return [{"create": each, "create nodes": 8, "create control": 4} for each in seconds]

    text = words(preinstalled.as_text({"0.10": runs(10, 20), "now": runs(6, 16)}))
    assert "create 15 (10-20) s 11 (6.0-16) s in percent of 0.10 100 70 (60-80)" in text
    assert "percent" not in preinstalled.as_text({"now": runs(6)})


def test_columns_take_turns_and_report_before_a_failure(capsys) -> None:
    order = []

    def measure(title):
        order.append(title)
        return {"seconds": 6 / (4 - len(order))}

    with pytest.raises(ZeroDivisionError):
        in_turns({title: partial(measure, title) for title in "ab"}, 2)
    assert order == [*"abba"]
    assert "seconds 6.00" in capsys.readouterr().err


@pytest.mark.parametrize("now", [0, 3.25, 1234.5])
def test_updates_under_patroni_begin_evenly_spread_over_its_cycle(now) -> None:
    pauses = [servers.pause_before(run, 4, now) for run in range(4)]
    assert [(now + pause) % 10 for pause in pauses] == [0, 2.5, 5, 7.5]
    assert all(0 <= pause < 10 for pause in pauses)


@pytest.mark.parametrize(
    ("state", "last", "is_busy"),
    [
        ("waiting", "0", True),
        ("running", "5s", True),
        ("waiting", "5s", False),
        ("dead", "0", False),
    ],
)
def test_a_measurement_waits_for_the_first_run_of_each_timer(state, last, is_busy) -> None:
    timer = "LastTriggerUSecMonotonic={}\nSubState={}\n".format
    assert leftovers.has_busy_timer(f"{timer('1h 2s', 'waiting')}\n{timer(last, state)}") is is_busy


def test_a_distant_link_delays_both_directions_and_counts_only_what_is_sent():
    request = b"PUT /state HTTP/1.1\r\n\r\nbody"
    with (
        socket.create_server(("127.0.0.1", 0)) as listener,
        distant(listener.getsockname()[1], round_trip_ms=100) as link,
        socket.create_connection(("127.0.0.1", link.port)) as client,
        listener.accept()[0] as server,
    ):
        start = time.monotonic()
        client.sendall(request)
        assert server.recv(100) == request
        server.sendall(b"answer")
        assert client.recv(100) == b"answer"
        assert time.monotonic() - start >= 0.1
    assert (link.sent_bytes, link.requests) == (len(request), 1)


def test_each_command_is_compared_with_the_export_of_its_own_run():
    runs = [
        defaultdict(lambda: 3.0, {"stack export --show-secrets": export}) for export in (1, 2, 3)
    ]
    text = words(commands.as_text({"small": runs}))
    assert "--show-secrets 2.0 (1.0-3.0) s pulumi stack export" in text
    assert "outputs 3.0 s, 1.5 (1.0-3.0) x etcdctl" in text


def test_each_update_is_compared_with_the_one_without_a_preview_in_its_own_run():
    runs = [
        defaultdict(lambda: 6.0, {"pulumi up --skip-preview": bare, "etcd-cluster up": 3 * bare})
        for bare in (1, 2, 4)
    ]
    for run in runs:
        run["pulumi preview"] = run["pulumi up"] = 6.0
    text = words(commands.as_text({"small": runs}))
    assert "pulumi up 6.0 s / pulumi up --skip-preview 3.0 (1.5-6.0) x" in text
    assert text.endswith("etcd-cluster up 6.0 (3.0-12) s / pulumi up --skip-preview 3.0 x")


def test_many_users_are_compared_with_a_tenth_of_them() -> None:
    few, many = (
        {"users": 10, "state": 500, "create": 4},
        {"users": 100, "state": 1400, "create": 20},
    )
    lines = [
        " ".join(line.split()) for line in users.as_text({"10": [few], "100": [many]}).split("\n")
    ]
    assert lines[1:3] == ["create 4.0 s 20 s", "growth - 5.0 x"]
    assert lines[-1] == "for each further user - 10 KiB"
