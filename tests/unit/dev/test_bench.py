"""The calculations and the tables of the benchmarks."""

from collections import defaultdict

import pytest

from dev import released
from dev.bench import fleet, paired, ratios, transports
from dev.bench.fleet import Plan
from dev.bench.report import as_text
from dev.bench.table import spread, table
from dev.clients.writes import longest_gap, lost
from etcd_component.model.login import Transport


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


def test_the_report_names_the_machine_and_has_a_column_for_each_size() -> None:
    text = as_text(
        {"machine": "2 cores"}, {1: {"create": [2.5]}, 3: {"create": [5.0], "lost": [0]}}
    )
    lines = text.splitlines()
    assert lines[0].split() == ["machine", "2", "cores"]
    assert lines[2].split() == ["one", "node", "three", "nodes"]
    (create,) = [line for line in lines if line.startswith("create, until")]
    assert create.endswith("2.5 s     5.0 s")
    gone = next(line for line in lines if "lost" in line)
    assert gone.split()[-2:] == ["-", "0"]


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
    names = ("no change", "change", "gap_ms", "quiet_gap_ms", "lost", "grow", "shrink", "state")
    rest = dict.fromkeys((*names, "far_create", "far_bare"), 1.0)
    busy, quiet = {**rest, "bare": 4.0, "create": 12.0}, {**rest, "bare": 2.0, "create": 6.0}
    lines = paired.as_text({"0.2": [busy, quiet], "now": [{**quiet, "create": 5.0}]}).splitlines()
    (ratio,) = [line for line in lines if line.startswith("create / plain ssh")]
    assert ratio.split()[-4:] == ["3.0", "x", "2.5", "x"]


def test_the_report_has_the_ratios_of_what_was_measured() -> None:
    run = ratios.added_to({"create": 9.0, "bare": 3.0, "far_create": 20.0, "far_bare": 4.0})
    text = " ".join(as_text({}, {3: {name: [value] for name, value in run.items()}}).split())
    assert "create, 40 ms away 20 s the same with plain ssh 4.0 s" in text
    assert "create / plain ssh 3.0 x the same 40 ms away 5.0 x" in text
    assert "grow / create -" in text


def test_the_ratios_of_a_fleet_are_taken_within_each_run() -> None:
    def runs(nodes, *pairs):
        return [defaultdict(lambda: 1.0, nodes=nodes, create=a, bare=b) for a, b in pairs]

    small, large = runs(3, (8, 2), (20, 4), (9, 3)), runs(30, (96, 16), (160, 20), (81, 27))
    text = " ".join(fleet.as_text({"3 nodes": small, "30 nodes": large}).split())
    assert "is on 9.0 (8.0-20) s 96 (81-160) s" in text
    assert "create / plain ssh 4.0 (3.0-5.0) x 6.0 (3.0-8.0) x" in text
    assert "first column 1.0 x 10 x the same for the create 1.0 x 9.0 (8.0-12) x" in text


def test_a_release_or_any_commit_can_be_compared() -> None:
    assert released.commit_of("0.2") == released.commit_of("3084fbe") != released.commit_of("HEAD")
    with pytest.raises(LookupError, match=r"cannot find 0\.0 .* one of the releases 0\.1, "):
        released.commit_of("0.0")


def test_transports_are_compared_within_each_run() -> None:
    def run(near: float, far: float, factor: float) -> transports.Figures:
        seconds = {0: near, 40: far}
        return {
            (delay, each): seconds[delay] * (factor if each is Transport.OPENSSH else 1)
            for delay in seconds
            for each in Transport
        }

    lines = transports.as_text([run(10, 20, 0.5), run(30, 40, 1.5)]).splitlines()
    assert [" ".join(line.split()) for line in lines] == [
        "three members builtin openssh openssh / builtin",
        "create 20 (10-30) s 25 (5.0-45) s 1.0 (0.50-1.5) x",
        "create, 40 ms away 30 (20-40) s 35 (10-60) s 1.0 (0.50-1.5) x",
    ]
