"""Edits of the inventory that tests on nodes take from tables of the manual."""

import re

import yaml

from dev.driver.stack import CHECKOUT


def edits_for_certificate_logins():
    """The edits that give an existing cluster logins by certificate, one for each update."""
    page = (CHECKOUT / "docs/clients/certificate-logins.md").read_text()
    (table,) = (block for block in page.split("\n\n") if block.startswith("| step | edit |"))
    return [
        yaml.safe_load("\n".join(re.findall("`(.*?)`", cell)))
        for cell in re.findall(r"^\| \d \| (.*?) \|", table, re.MULTILINE)
    ]


CERT_LOGIN_EDITS = edits_for_certificate_logins()
