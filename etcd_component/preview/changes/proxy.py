"""Sentences on a proxy that is set, changed or removed."""

from collections.abc import Iterator

from etcd_component.plan.settings.types import ProxyPlan, Switch

_URL = {
    Switch.ON: "downloads and S3 use a proxy",
    Switch.OFF: "downloads and S3 no longer use a proxy",
    Switch.RECONFIGURE: "downloads and S3 use another proxy",
}


def changes(proxy: ProxyPlan) -> Iterator[str]:
    """Yield a sentence for each change to the proxy of an existing cluster."""
    if proxy.url:
        yield _URL[proxy.url]
    if proxy.changes_exemptions:
        yield "other hosts are exempt from the proxy"
    if proxy.changes_login:
        yield "the login for the proxy changes"
