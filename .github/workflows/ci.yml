name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * 1" # a new release of Pulumi or Debian can break what did not change
  workflow_dispatch: # before a release: see docs/contributing/recipes.md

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
      - run: make dist

  test:
    runs-on: ubuntu-24.04
    strategy:
      fail-fast: false
      matrix:
        command:
          - .ci/run
          - dev/test release --shard 1/10
          - dev/test release --shard 2/10
          - dev/test release --shard 3/10
          - dev/test release --shard 4/10
          - dev/test release --shard 5/10
          - dev/test release --shard 6/10
          - dev/test release --shard 7/10
          - dev/test release --shard 8/10
          - dev/test release --shard 9/10
          - dev/test release --shard 10/10
    timeout-minutes: 90
    container: &debian
      image: debian:bookworm
      # The lab's nodes run systemd in namespaces, which needs privileges. Without an init, killed daemons stay as zombies.
      options: --init --privileged --cgroupns=host
      volumes:
        # The nodes' disks and systems are overlays, which cannot be stored on the container's own overlay.
        - /mnt/etcd-lab:/var/lib/etcd-lab
        - /mnt/cache:/root/.cache
        # modprobe needs the modules of the runner's kernel.
        - /lib/modules:/lib/modules:ro
        # Nodes cannot reach Docker's name server on loopback, so the lab gives them the runner's.
        - /run/systemd/resolve/resolv.conf:/run/systemd/resolve/resolv.conf:ro
    # Jobs in a container get another HOME than the one of root, which ssh uses.
    defaults: &as-root
      run:
        shell: env HOME=/root bash -eo pipefail {0}
    steps:
      - &prepare
        name: Install what the image lacks of an ordinary Debian
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates curl git iproute2 kmod make netbase openssh-client procps xz-utils
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - &checkout
        uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
          fetch-depth: 0 # tests run the released commits
      - name: Install micromamba, for other versions of Python and OpenSSH and for SeaweedFS
        uses: mamba-org/setup-micromamba@f457c30a868e4760d3a6fcea5f25dc655b8edf39 # v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Let the lab cut nodes off from each other
        run: modprobe br_netfilter
      - run: ${{ matrix.command }}

  official-pulumi:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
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
      - run: make destroy
      # The lab's own archives are compiled. Its nodes cannot download, so the archive is uploaded.
      - name: Create a cluster from the official archive of the default release
        run: |
          eval "$(make -s env STACK=one)"
          python - <<'END'
          import os, pathlib, re, urllib.request
          from etcd_component.model import releases

          version = releases.default()
          url = releases.OFFICIAL_ARCHIVE.format(version=version, arch="amd64")
          urllib.request.urlretrieve(url, f"/tmp/etcd-{version}-amd64.tar.gz")
          site = pathlib.Path(os.environ["ETCD_SITE"]).read_text()
          pathlib.Path("/tmp/site.yaml").write_text(re.sub("(?m)^(archiveUrl|checksumsFile):.*", "", site))
          END
          export ETCD_SITE=/tmp/site.yaml
          pulumi stack select --create one
          pulumi config set --path etcd:inventory.etcd.vars.etcd_install upload
          pulumi config set --path etcd:inventory.etcd.vars.etcd_archive_file '/tmp/etcd-{version}-{arch}.tar.gz'
          pulumi up --yes --skip-preview
          etcd-cluster status one
          pulumi destroy --yes --skip-preview
          git checkout stacks
      - run: make lab-down
      - name: Follow the README
        run: dev/test tests/live/test_readme.py
