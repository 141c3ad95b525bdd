"""Files of vip-manager as people have them, and the steps that a delivery advises for those."""

import re

FORMER = """\
key: {key}
endpoint_type: etcd
endpoints:
  - {url} # of the first member
etcd_user: {user}
etcd_password: "{password}"
"""

SAMPLE = """\
# These values are those of upstream's package.
trigger-key: "/service/pgcluster/leader"
dcs-type: etcd
dcs-endpoints:
  - http://127.0.0.1:2379
  - https://192.168.0.42:2379
  # An indented comment.

etcd-user: patroni
etcd-password: made-up
etcd-ca-file: /path/to/etcd/trusted/ca/file
etcd-cert-file: /path/to/etcd/client/cert/file
etcd-key-file: /path/to/etcd/client/key/file
"""


def without_named_lines(text, advice):
    ranges = re.findall(r"\(lines? (\d+)(?: to (\d+))?\)", advice)
    gone = {each for first, last in ranges for each in range(int(first), int(last or first) + 1)}
    lines = enumerate(text.splitlines(keepends=True), 1)
    return "".join(line for number, line in lines if number not in gone)


def drop_in(advice):
    lines = re.search("the drop-in the lines (.*?);", advice)[1]
    return "".join(f"{line}\n" for line in re.findall("`(.*?)`", lines))
