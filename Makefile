# The lab and four commands of `etcd-cluster`, whose environment scripts/ sets up, and the tools in dev/.

STACK ?= three
export MONITOR PATRONI JSON DIFF NO_SSH AGAINST FLEET BACKUP DEFRAG MINUTES SEED REPLAY CELLS SHARD ONLY FEATURE

# The arguments that a variable stands for. The shell reads its value, which may have any character.
flag = $(if $(filter-out 0 false False FALSE no No NO off Off OFF,$($1)),$2)
option = $(if $($1),$2="$$$1")
run = MONITOR=$(call flag,MONITOR,1) PATRONI=$(call flag,PATRONI,1) scripts/stack $@ '$(STACK)'

.DEFAULT_GOAL := help
.PHONY: help try up preview destroy status env setup container lab-up lab-down \
	docs test test-all test-slow test-feature test-vm test-pairs test-guards lint bench walk site dist pictures screens checksums

help:
	@scripts/help $(MAKEFILE_LIST)

##@ A first look, without machines and without root

try: ## preview the cluster of three with a throwaway state and key; logs in nowhere
	@scripts/try

##@ The lab: a cluster on Linux nodes of its own on this machine (root on Debian, or in the container)

## up: start the nodes and create a cluster of three; STACK=one or STACK=five for other sizes, MONITOR=1 for a monitor, PATRONI=1 for two database servers

container: ## a shell in a privileged container of Docker or Podman, in which `make up` and `make test` work; the caches stay
	@dev/container/run

lab-up: ## start only the nodes, for your own `pulumi up`
	@$(run)

lab-down: ## remove the nodes, their disks and the state of their clusters
	@$(run)

##@ Any stack, as aliases of `etcd-cluster`: STACK=prod for that of stacks/Pulumi.prod.yaml; without STACK, the lab's cluster of three

setup: ## install the engine, its plugins and the Python environment; every other target does so when needed
	@scripts/env '$(STACK)' >/dev/null

env: ## print what a shell needs for `pulumi` and `etcd-cluster`, to be used as: eval "$$(make -s env)"
	@scripts/env '$(STACK)'

preview: ## what `up` would change; DIFF=1 adds the changed lines
	@$(run) $(call flag,DIFF,--diff)

up: ## create or update the clusters, with `pulumi up`
	@$(run)

status: ## health of the members, and drift; JSON=1 for programs, NO_SSH=1 without the nodes
	@$(run) $(call flag,JSON,--json) $(call flag,NO_SSH,--no-ssh)

destroy: ## remove the clusters from their machines, and DELETE THEIR DATA
	@$(run)

##@ To develop this project

test: ## the quick suite, which `pytest` runs, and as root the life of one cluster on lab nodes; test-whole: with all unit tests; test-sample: with a sample of their cases, by SEED=
	@dev/test

test-all: ## all tests but test-vm, test-pairs and test-guards; test-whole, test-more and test-slow are its three parts; test-unit, test-live and so on: one directory of tests/
	@dev/test all

test-slow: ## the long variants of tests (root, hours); goes on where it stopped; SHARD=1/10, MINUTES=, FAILED=1, AGAIN=1
	@dev/test slow $(call option,SHARD,--shard) $(call option,MINUTES,--minutes) $(call flag,FAILED,--failed) $(call flag,AGAIN,--again)

test-feature: ## all tests on nodes of FEATURE=restore; without a name, it lists the features
	@dev/test feature "$$FEATURE"

test-vm: ## power cuts, SELinux, fapolicyd and arm64 under QEMU (root); no other target includes it
	@dev/test vm

test-pairs: ## half-done operations meet others, on lab nodes (root, hours); goes on where it stopped; MINUTES=, CELLS='*:move@*', SHARD=1/2, FAILED=1; SEED= draws 100
	@dev/pairs/run $(call flag,FAILED,--failed)

test-guards: ## remove each guard of the agent, the guest and the delivery in turn, and look for a unit test that fails; goes on where it stopped; ONLY=install/guard.py, AGAIN=1
	@dev/guards/run $(call flag,AGAIN,--again) $$ONLY

test-%:
	@dev/test $*

lint: ## ruff, mypy, shellcheck, actionlint
	@dev/lint

docs: ## write what is generated from the declared parameters: reference, example stack, Pulumi.yaml, JSON Schemas; also the diagrams
	@scripts/python && .venv/bin/python -m dev.reference

screens: ## write the golden files in tests/screens again, from everyday tasks on lab nodes (root)
	@WRITE_SCREENS=1 PYTEST_ADDOPTS='-k test_screens.py -m slow' dev/test live

site: ## build the manual as a site with navigation and search, in build/site; fails on a broken link
	@dev/site/build

dist: ## build the wheel and the source package in dist/, and try both outside the checkout
	@dev/dist

checksums: ## add a release of etcd to the project's checksums: FROM= path or URL of its SHA256SUMS file
	@scripts/python
	@.venv/bin/python -m dev.checksums '$(FROM)'

bench: ## measure the durations of a cluster's changes; TRANSPORTS=1: of a create and a rolling change with each SSH transport; PREINSTALLED=1: of a create with etcd preinstalled and no backups; BUCKET=1: of a create with its state in a bucket 30 ms away; SERVERS=1: of an update without a change, also under Patroni; FLEET=30: of up to that many nodes, FLEET=3,30: of these alone; BACKUP=100, DEFRAG=1024: of a backup or a defragmentation, in MiB; INVENTORIES=1: of loading large inventories; COMMANDS=1: of each everyday command, with its preview; SCOPES=1: of the status and a rollout under 100 scopes of Patroni; USERS=100: with that many users, and a tenth; AGAINST=0.7: beside that release or commit
	@dev/bench/run

walk: ## random edits and faults on a real cluster, for MINUTES=10; SEED= repeats the choices, REPLAY=walk.json a failed walk; PATRONI=1: under Patroni, with OpenSSH and sudo
	@dev/walk/run $(call flag,PATRONI,--patroni)

pictures: ## take the pictures of the dashboards in docs, from the lab after `make up MONITOR=1`; downloads Chromium
	@dev/pictures/run '$(STACK)'
