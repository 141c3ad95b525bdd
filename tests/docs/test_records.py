"""The documentation names the logs that contain secrets."""

from __future__ import annotations

from tests.docs.pages import ROOT


def test_the_readme_links_to_the_logs_that_contain_secrets() -> None:
    readme = " ".join((ROOT / "README.md").read_text().split())
    promise = readme[readme.index("No secret is ever part of") :][:400]
    assert "state.md#what-records-secrets" in promise
    page = (ROOT / "docs/plan/state.md").read_text()
    section = page[page.index("## What records secrets") :].split("\n## ")[0]
    for recorder in ("log_input", "pulumi -v=9", "PULUMI_DEBUG_GRPC"):
        assert recorder in section
