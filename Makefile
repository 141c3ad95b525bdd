# The lab and four commands of `etcd-cluster`, whose environment scripts/ sets up, and the tools in dev/.

STACK ?= three
export MONITOR PATRONI JSON DIFF NO_SSH MINUTES

# The arguments that a variable stands for. The shell reads its value, which may have any character.
flag = $(if $(filter-out 0 false False FALSE no No NO off Off OFF,$($1)),$2)
run = MONITOR=$(call flag,MONITOR,1) PATRONI=$(call flag,PATRONI,1) scripts/stack $@ '$(STACK)'

.DEFAULT_GOAL := help
.PHONY: help try up preview destroy status env setup container lab-up lab-down \
	docs lint test test-ci test-release soak bench site dist pictures screens checksums

help:
	@scripts/help $(MAKEFILE_LIST)

##@ A first look, without machines and without root

try: ## preview the cluster of three with a throwaway state and key; logs in nowhere
	@scripts/try

##@ The lab: a cluster on Linux nodes of its own on this machine (root on Debian, or in the container)

## up: create a cluster of three; STACK=one or five, MONITOR=1 and PATRONI=1 vary it

container: ## a shell in a privileged container, in which the lab works
	@dev/container/run

lab-up: ## start only the nodes, for your own `pulumi up`
	@$(run)

lab-down: ## remove the nodes, their disks and the state of their clusters
	@$(run)

##@ Any stack, as aliases of `etcd-cluster`: STACK=prod for that of stacks/Pulumi.prod.yaml; without STACK, the lab's cluster of three

setup: ## install Pulumi, its plugins and the Python environment
	@scripts/env '$(STACK)' >/dev/null

env: ## set up this shell, as: eval "$$(make -s env)"
	@scripts/env '$(STACK)'

preview: ## what `up` would change; DIFF=1 adds the changed lines
	@$(run) $(call flag,DIFF,--diff)

up: ## create or update the clusters, with `pulumi up`
	@$(run)

status: ## health and drift; JSON=1 for programs, NO_SSH=1 without the nodes
	@$(run) $(call flag,JSON,--json) $(call flag,NO_SSH,--no-ssh)

destroy: ## remove the clusters from their machines, and DELETE THEIR DATA
	@$(run)

##@ To develop this project

lint: ## ruff, mypy, shellcheck, actionlint
	@dev/lint

test: ## the quick suite, and as root one story on lab nodes; `dev/test --help` selects others
	@dev/test

test-ci: ## every other test that is not slow
	@dev/test ci

test-release: ## the slow tests (hours); goes on where it stopped
	@dev/test release

soak: ## random walks, pairs of operations and guards, for MINUTES=60
	@dev/soak $${MINUTES:+"$$MINUTES"}

docs: ## write the generated pages, schemas and diagrams
	@scripts/python && .venv/bin/python -m dev.reference

screens: ## write the golden files in tests/screens again, on lab nodes
	@WRITE_SCREENS=1 dev/test tests/live/test_screens.py

site: ## build the manual as a site, in build/site
	@dev/site/build

dist: ## build and try the wheel and the source package, in dist/
	@dev/dist

checksums: ## add the release of etcd whose SHA256SUMS is at FROM=
	@scripts/python
	@.venv/bin/python -m dev.checksums '$(FROM)'

bench: ## time a cluster's changes; `dev/bench/run --help` has other measurements
	@dev/bench/run

pictures: ## take the pictures of the dashboards, after `make up MONITOR=1`
	@dev/pictures/run '$(STACK)'
