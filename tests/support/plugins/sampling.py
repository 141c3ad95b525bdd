"""A plugin that cuts exhaustive tests down to a sample, if pytest has `--sample=SEED`."""

import hashlib
from collections import defaultdict


def sample(config, cases, size, name):
    """Return `size` of the cases, or all of them in a whole run.

    The choice depends only on the seed and the names. So all processes agree, and tests with the
    same cases share their set-up.
    """
    seed = config.getoption("sample")
    if seed is None:
        return cases
    drawn = sorted(cases, key=lambda case: hashlib.sha256(f"{seed} {name(case)}".encode()).digest())
    return drawn[:size]


def pytest_addoption(parser):
    parser.addoption("--sample", metavar="SEED", help="run a sample of the exhaustive tests")


def pytest_collection_modifyitems(config, items):
    tests, others = defaultdict(list), set()
    for item in items:
        if marker := item.get_closest_marker("sampled"):
            tests[item.function, *marker.args].append(item)
    for (_, size), cases in tests.items():
        others |= {*cases} - {*sample(config, cases, size, lambda case: case.callspec.id)}
    config.hook.pytest_deselected(items=[*others])
    items[:] = [item for item in items if item not in others]


def pytest_terminal_summary(terminalreporter, config):
    if (seed := config.getoption("sample")) is not None:
        terminalreporter.write_line(
            f"The exhaustive tests ran a sample (SEED={seed}); `make test-whole` runs all cases."
        )
