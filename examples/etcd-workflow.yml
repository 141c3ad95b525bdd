# Save this as .github/workflows/etcd.yml, after reading `etcd-cluster help state/teams-and-pipelines`.
name: etcd
on:
  pull_request:
  push:
    branches: [main]
  schedule:
    - cron: "17 5 * * *"
env:
  PULUMI_CONFIG_PASSPHRASE_FILE: /home/runner/etcd.passphrase
  # PULUMI_DIY_BACKEND_ZSTD: "true"   # for a bucket: `etcd-cluster help state/set-up-a-bucket`
jobs:
  preview:
    if: github.event_name == 'pull_request'
    runs-on: self-hosted
    steps:
      - uses: actions/checkout@v4
      - run: python3 -m venv venv && venv/bin/pip install -r requirements.txt
      - run: pulumi preview --stack prod --diff --non-interactive
  up:
    if: github.event_name == 'push'
    concurrency: etcd-prod   # waits for the previous update
    runs-on: self-hosted
    steps:
      - uses: actions/checkout@v4
      - run: python3 -m venv venv && venv/bin/pip install -r requirements.txt
      - run: pulumi up --stack prod --yes --non-interactive
  daily:
    if: github.event_name == 'schedule'
    runs-on: self-hosted
    steps:
      - uses: actions/checkout@v4
      - run: python3 -m venv venv && venv/bin/pip install -r requirements.txt
      - run: venv/bin/etcd-cluster status prod --fail-on-clients --fail-on-postgres
      - run: pulumi preview --stack prod --expect-no-changes --non-interactive
