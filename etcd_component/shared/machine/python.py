"""The Pythons that can run the agent."""

MINORS = ".15 .14 .13 .12 .11 .10 .9"
"""The suffixes that are tried after `python3`, which stays 3.6 on RHEL 8 beside a newer one."""

TRIAL = "import sys,_ssl;sys.exit(sys.version_info<(3,9))"
"""A program that fails in an unusable Python.

It imports `_ssl`, because a Python that was built by hand may outlive its OpenSSL.
"""

INSTALL_PYTHON = (
    "install the package python3 (on RHEL, Rocky and Alma 8 python3.12, on SUSE 15 python311)"
)
"""The advice for a machine without a usable Python."""
