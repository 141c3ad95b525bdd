"""Takes the pictures of the dashboards for the documentation.

    python -m dev.pictures STACK CHROMIUM DIRECTORY

The stack is one of the lab, with a monitor. Clients write and read for some minutes, and the last
member fails, so that the pictures show what the documentation explains.
"""

from __future__ import annotations

import argparse
import sys
import tempfile
import time
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from PIL import Image
from playwright.sync_api import Page, sync_playwright

from dev.clients.gateway import Access
from dev.clients.writer import Load, Writer
from dev.lab import Lab
from etcd_component.cli.commands import dashboards
from etcd_component.cli.commands.outputs import read_revealed

WIDTH, HEIGHT = 1280, 2400
"""Of the window in pixels. Graphs are only loaded in the window, so it holds all of them."""
MARGIN = 12
COLOURS = 128
MINUTES = 10
"""What the pictures show. Members are healthy until the last `OUTAGE` minutes."""
OUTAGE = 3
_ANIMATION = 1000
"""Milliseconds."""
PATIENCE = 120_000
"""Limit for a graph in milliseconds; the lab may leave the browser little of the processor."""


@dataclass(frozen=True)
class Picture:
    """One dashboard with a single row expanded."""

    name: str
    board: str
    row: str


def pictures(cluster: str) -> tuple[Picture, ...]:
    """All pictures of the documentation."""
    return (
        Picture("all-clusters", "all clusters", "Availability"),
        Picture("one-cluster", cluster, "Availability"),
        Picture("latency", cluster, "Latency"),
    )


def say(line: str) -> None:
    """Report progress."""
    print(line, file=sys.stderr, flush=True)


def _await_graphs(page: Page) -> None:
    page.wait_for_function(
        "() => !document.querySelector('.vm-spinner')"
        " && [...document.querySelectorAll('.vm-legend')].every(legend => legend.innerText)"
    )
    page.wait_for_timeout(_ANIMATION)


def take(page: Page, url: str, picture: Picture, directory: Path) -> None:
    """Take a picture and reduce its size."""
    page.goto(f"{url}/vmui/#/dashboards?g0.range_input={MINUTES}m")
    page.locator(".vm-predefined-panels-tabs").get_by_text(picture.board, exact=True).click()
    rows = page.locator(".vm-predefined-dashboard")
    first, expanded = rows.first, rows.filter(has_text=picture.row)
    # While graphs load, rows move and clicks miss.
    _await_graphs(page)
    if picture.row not in first.inner_text():
        # The page takes a real click in a header for two.
        for row in (first, expanded):
            row.locator(".vm-accordion-header").first.dispatch_event("click")
        expanded.locator(".vm-predefined-panel").first.wait_for()
        _await_graphs(page)
    file = directory / f"{picture.name}.png"
    last = rows.last.bounding_box()
    assert last
    height = last["y"] + last["height"] + MARGIN
    page.screenshot(path=file, clip={"x": 0, "y": 0, "width": WIDTH, "height": height})
    with Image.open(file) as image:
        # The default method would merge the rare colours, which are those of the lines.
        method = Image.Quantize.MAXCOVERAGE
        reduced = image.convert("RGB").quantize(COLOURS, method, dither=Image.Dither.NONE)
    reduced.save(file, optimize=True)
    say(f"{file}: {file.stat().st_size // 1024} KiB")


def browse(stack: str, chromium: str, outputs: Mapping[str, Any], directory: Path) -> None:
    """Take all pictures of a stack as it is now."""
    (cluster,) = outputs["client_urls"]
    user, password = outputs["monitor_user"], outputs["monitor_password"]
    with dashboards.serve(stack, 0) as (port, _), sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=chromium)
        for picture in pictures(cluster):
            page = browser.new_page(
                viewport={"width": WIDTH, "height": HEIGHT},
                color_scheme="light",
                locale="en-GB",
                timezone_id="UTC",
                http_credentials={"username": user, "password": password} if user else None,
            )
            page.set_default_timeout(PATIENCE)
            take(page, f"http://127.0.0.1:{port}", picture, directory)
        browser.close()


def main() -> None:
    """Run the command line."""
    parser = argparse.ArgumentParser(prog="pictures")
    parser.add_argument("stack")
    parser.add_argument("chromium")
    parser.add_argument("directory", type=Path)
    arguments = parser.parse_args()
    outputs = read_revealed(arguments.stack)
    (members,) = outputs["members"].values()
    lab, last = Lab.named(), members[-1]
    with tempfile.TemporaryDirectory() as directory:
        access = Access.of(Path(directory), outputs)
    with Writer(access, Load(writers=1, readers=1, pause=0.1)):
        say(f"A client writes and reads for {MINUTES} minutes.")
        time.sleep(60 * (MINUTES - OUTAGE))
        say(f"{last['instance']} fails.")
        lab.kill(last["ip"])
        try:
            time.sleep(60 * OUTAGE)
            browse(arguments.stack, arguments.chromium, outputs, arguments.directory)
        finally:
            lab.start(last["ip"])


if __name__ == "__main__":
    main()
