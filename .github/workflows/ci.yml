name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * 1" # a new release of Pulumi or Debian can break what did not change

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  lint:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - run: make lint

  # The lab's nodes run systemd in namespaces, so the container is privileged. Their disks are overlays, which cannot
  # lie on the container's own overlay: hence the first volume.
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container: &debian
      image: debian:bookworm
      options: --privileged --cgroupns=host
      volumes:
        - /mnt/etcd-lab:/var/lib/etcd-lab
        - /mnt/cache:/root/.cache
    # Jobs in a container get another HOME than the one of root, which ssh uses.
    defaults: &as-root
      run:
        shell: env HOME=/root bash -eo pipefail {0}
    steps:
      - &prepare
        name: Install Git and make
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git make
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - &checkout
        uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
          fetch-depth: 0 # tests run the released commits
      - run: make test
      - run: make test-rest

  official-pulumi:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    container: *debian
    defaults: *as-root
    steps:
      - *prepare
      - *checkout
      - name: Install Pulumi
        uses: pulumi/actions@8e5e406f4007fca908480587cb9893c07090f58d # v7.0.0
      - name: Check that this engine is used
        run: dev/engine/get | grep '^official '
      - name: Create a cluster
        run: make up status
      - name: Run again without changes
        run: |
          eval "$(make -s env)"
          pulumi up --yes --skip-preview --expect-no-changes
      - run: make destroy lab-down
      - name: Follow the README
        run: |
          scripts/python dev standin
          eval "$(scripts/env none)"
          python -m pytest tests/live/test_readme.py
