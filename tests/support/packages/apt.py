"""Shell scripts that get Debian's packages, and end although a mirror hangs."""

_INSTALL = "apt-get -qq install -y --no-install-recommends"


def download(packages):
    """Into apt's cache. The limit is not apt's own, which only notices a silent connection."""
    return f"""
for attempt in 1 2 3; do
  timeout -k 5 60 apt-get -qq --error-on=any update </dev/null &&
    timeout -k 5 120 {_INSTALL} --download-only {packages} </dev/null && break
  [ $attempt != 3 ] || {{ echo "three downloads of {packages} failed or timed out" >&2; exit 1; }}
done
"""


def install(packages):
    unpack = f"DEBIAN_FRONTEND=noninteractive timeout -v -k 5 300 {_INSTALL} --no-download"
    return f"{download(packages)}{unpack} {packages}"
