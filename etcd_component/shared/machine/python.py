"""The Pythons that can run the agent."""

MINORS = ".15 .14 .13 .12 .11 .10 .9"
"""The suffixes to try, as in `python3.12`, if plain `python3` is unusable.

On RHEL 8, `python3` stays 3.6 even when a newer Python is installed.
"""

TRIAL = "import sys,_ssl;sys.exit(sys.version_info<(3,9))"
"""A program that fails in an unusable Python.

It imports `_ssl`, which fails in a hand-built Python whose OpenSSL library has since been removed.
"""

INSTALL_PYTHON = (
    "install the package python3 (on RHEL, Rocky and Alma 8 python3.12, on SUSE 15 python311)"
)
"""The advice for a machine without a usable Python."""
