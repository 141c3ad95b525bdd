name: Releases of etcd

# Apart from CI, so that a new release of etcd fails no commit.
on:
  schedule:
    - cron: "43 4 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  newer-releases:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - run: scripts/python
      - run: git ls-remote --tags https://github.com/etcd-io/etcd | .venv/bin/python -m dev.newer_releases
