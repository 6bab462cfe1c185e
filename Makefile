# Holdfast: `make demo` shows the product at work, `make test` passes the tests, `make help` lists the rest.
SHELL := /bin/bash
export CGO_ENABLED ?= 0
# With the same flags for programs and tests, the tree is compiled once.
export GOFLAGS := $(filter-out -trimpath,$(shell $(or $(GO),go) env GOFLAGS)) -trimpath
GO      ?= go
BIN     := $(CURDIR)/bin
CACHE   := $(CURDIR)/.cache
CMDS    := clstrmgrd clworker cldeadman clmgr clstat clsnmp fence_powervs cllab
VERSION ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo unknown)
LDFLAGS := -s -w -X main.version=$(VERSION)
GOLANGCI_VERSION := v2.16.0
GOLANGCI := $(CACHE)/golangci-lint-$(GOLANGCI_VERSION)
RUFF_VERSION := 0.16.9
MYPY_VERSION := 2.3.0
# Where ruff and mypy are. It is empty if both are installed.
PYTHON_TOOLS := $(shell { command -v ruff && command -v mypy; } >/dev/null || echo $(CACHE)/python-$(RUFF_VERSION)-$(MYPY_VERSION)/bin/)
PLATFORMS := linux/amd64 linux/ppc64le linux/ppc64 aix/ppc64
LINKS   := clRGinfo clRGmove cltopinfo cllsif clshowres clshowsrv cldump cldisp clverify clsnapshot lscluster clcmd cl_nodecmd clsmit \
  clfindres cllsclstr cllsnode cllsnw cllscf cllsserv cllsfs cllsvg cllsgrp cllsres halevel
# These lie only below PowerHA's directory, where scripts call them.
PLACES  := $(addprefix utilities/,cldare clstop clruncmd get_local_nodename clnodename clgetaddr clgetactivenodes clcheck_server cllssite) \
  sbin/cl_rc.cluster sbin/cl_clstop cspoc/cl_rc.cluster cspoc/cl_clstop cspoc/fix_args cspoc/cli_chfs etc/rc.cluster
NFPM_VERSION := v2.49.1
NFPM    := $(CACHE)/nfpm-$(NFPM_VERSION)
# The Go that builds packages: one with the standard library's newest security fixes. The go command downloads and verifies it.
# RELEASE_GO=local takes the installed Go, as all other targets do.
RELEASE_GO ?= go1.27.5
GOVULNCHECK_VERSION := v1.11.0
GOVULNCHECK := $(CACHE)/govulncheck-$(GOVULNCHECK_VERSION)
VULNDB  ?= https://vuln.go.dev
DIST    ?= $(CURDIR)/dist
FORMATS ?= deb rpm ansible
LINUX_FORMATS := $(filter-out aix ansible,$(FORMATS))
PACKAGE_PLATFORMS ?= $(shell $(GO) env GOARCH)
RELEASE_PLATFORMS ?= $(PLATFORMS)
PACKAGE_SOURCE ?= $(CURDIR)
PACKAGE_VERSION ?= 0.1.$(shell git rev-list --count HEAD 2>/dev/null || echo 0)

.DEFAULT_GOAL := help

help: ## list the targets
	@grep -hE '^[a-z0-9-]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | expand -t 14

build: ## build all binaries into bin/
	@install -d -m 755 $(BIN)
	@[ -e $(BIN)/cllab ] || echo "Building the programs. The first time, the compiler works for 2 to 7 minutes and says nothing; later for seconds."
	umask 022; $(GO) build -trimpath -ldflags '$(LDFLAGS)' -o $(BIN)/ $(addprefix ./cmd/,$(CMDS))
	@ln -sf cllab $(BIN)/fence_cllab
	@ln -sf cllab $(BIN)/fence_cllab_disks
	@for n in $(LINKS) $(notdir $(PLACES)); do ln -sf clmgr $(BIN)/$$n; done

have_release_go = GOTOOLCHAIN=$(RELEASE_GO) $(GO) version >/dev/null || \
  { echo "Could not get $(RELEASE_GO). RELEASE_GO=local takes the installed Go, which may have known vulnerabilities." >&2; exit 1; }

# The programs of a package show its number, so that people can tell which node is newer.
PACKAGE_LDFLAGS = -s -w -X main.version=$(if $(filter file,$(origin VERSION)),$(PACKAGE_VERSION),$(VERSION))

# package_programs OS,ARCH,DIRECTORY,PROGRAMS
package_programs = $(have_release_go); mkdir -p $(3); [ -e $(3)/clmgr ] || echo "Building the programs for $(1)/$(2): 2 to 7 minutes the first time."; \
  (umask 022; cd $(PACKAGE_SOURCE); GOTOOLCHAIN=$(RELEASE_GO) GOOS=$(1) GOARCH=$(2) CGO_ENABLED=0 $(GO) build -trimpath -ldflags '$(PACKAGE_LDFLAGS)' -o $(3)/ $(addprefix ./cmd/,$(4)))

packages: $(if $(filter-out ansible,$(FORMATS)),$(NFPM)) ## packages into dist/: FORMATS="deb rpm ansible" or aix, PACKAGE_PLATFORMS="amd64 ppc64le" (default: this machine's), PACKAGE_VERSION
ifneq ($(LINUX_FORMATS),)
	@for a in $(PACKAGE_PLATFORMS); do \
	  $(call package_programs,linux,$$a,$(CACHE)/package/$$a,$(CMDS)) && \
	  NFPM=$(NFPM) LINKS='$(LINKS)' PLACES='$(PLACES)' ./deploy/package/build.sh $(CACHE)/package/$$a $(DIST) $(PACKAGE_VERSION) $$a $(LINUX_FORMATS) || exit 1; done
endif
ifneq ($(filter aix,$(FORMATS)),)
	@$(call package_programs,aix,ppc64,$(CACHE)/package/aix,$(filter-out cllab,$(CMDS))) && \
	  LINKS='$(LINKS)' PLACES='$(PLACES)' ./deploy/package/aix.sh $(CACHE)/package/aix $(DIST) $(PACKAGE_VERSION) && \
	  NFPM=$(NFPM) ./deploy/package/aix-rpm.sh $(DIST) $(PACKAGE_VERSION)
endif
ifneq ($(filter ansible,$(FORMATS)),)
	@./deploy/package/ansible.sh $(DIST) $(PACKAGE_VERSION)
endif
	@ls $(DIST)

release: $(NFPM) ## VERSION=x.y.z: all packages of this commit, reproducibly, with checksums and bills of materials, into dist/; SIGN_KEY=a key of gpg signs them, and repositories for apt and dnf
	@NFPM=$(NFPM) GO='$(GO)' RELEASE_GO='$(RELEASE_GO)' SIGN_KEY='$(SIGN_KEY)' PLATFORMS='$(RELEASE_PLATFORMS)' \
	  ./deploy/package/release.sh '$(if $(filter file,$(origin VERSION)),,$(VERSION))' '$(DIST)'

vuln: $(GOVULNCHECK) ## known vulnerabilities in what the packages link, with RELEASE_GO; asks VULNDB (https:// or file://)
	@$(have_release_go)
	@for t in linux/amd64 aix/ppc64; do echo "govulncheck for $$t with RELEASE_GO=$(RELEASE_GO)"; \
	  GOTOOLCHAIN=$(RELEASE_GO) GOOS=$${t%/*} GOARCH=$${t#*/} $(GOVULNCHECK) -db $(VULNDB) ./cmd/... || exit 1; done

lint-packages: ## lintian and rpmlint on the packages in DIST (Debian: lintian rpmlint python3-magic cpio)
	@./deploy/package/lint.sh $(DIST)

nfpm: $(NFPM) ## the program that makes packages

package-built: $(NFPM) ## packages of the programs that are in BIN already, for tests
	@NFPM=$(NFPM) LINKS='$(LINKS)' PLACES='$(PLACES)' ./deploy/package/build.sh $(BIN) $(DIST) $(PACKAGE_VERSION) $(PACKAGE_PLATFORMS) $(LINUX_FORMATS)

demo: build ## a cluster of three nodes on this machine, a crash, and a client that goes on
	@./test/e2e/demo.sh

# These scripts install the packages.
VM_SERVERS := debian13 bond multipath directory sbd selinux
VM ?= takeover storage twonodes nfs nfsvote recipe-nfs recipe-mariadb mirror watchdog stall routine $(VM_SERVERS) power
vm: build ## two nodes on emulated machines: LVM, crashes, NFS, multipath, bonds, LDAP, SELinux, POWER. Needs root, apt and two idle cores, downloads Debian, takes long. VMLAB=directory, VM=script
	@./test/vm/vm clean # machines of a run that was broken off
	@$(if $(filter $(VM_SERVERS),$(VM)),$(MAKE) -s packages FORMATS=deb PACKAGE_PLATFORMS=amd64)
	@$(if $(filter power,$(VM)),$(MAKE) -s packages FORMATS=deb PACKAGE_PLATFORMS=ppc64le)
	@set -e; for s in $(VM); do VMFRESH=yes PACKAGES=$(DIST) ./test/vm/$$s.sh; done

test: ## the quick tests, for every commit: no root, no extra packages, cached. LONG=yes is make test-all
	@./test/run.sh $(if $(LONG),all,quick)

test-repeat: ## the tests of the packages that differ from BASE (default origin/main), N times (default 10) without the cache
	@./test/run.sh repeat '$(BASE)' '$(N)'

test-ci: ## the tests that CI adds: those of the operating system's adapters, and chosen lab tests
	@./test/run.sh ci

test-all: ## every test at its full size, with all lab tests: before a release
	@./test/run.sh all

race: ## the tests of the daemons' packages that have goroutines, under the race detector (needs a C compiler); ALL=yes: of all packages
	@./test/run.sh race $(ALL)

soak: $(if $(filter command line,$(origin BIN)),,build) ## administrators and faults at random on systemd machines (root): SEED=n, FOR=30m, NODES=2|3, WITNESS=true|false, FENCE=true|false, QUIET=yes, BIN=other programs
	@$(GO) run ./test/soak -bin $(BIN) -for $(or $(FOR),30m) $(if $(SEED),-seed $(SEED)) $(if $(NODES),-nodes $(NODES)) $(if $(WITNESS),-witness=$(WITNESS)) $(if $(FENCE),-fence=$(FENCE)) $(if $(STEPS),-steps $(STEPS)) $(if $(FROM),-from $(FROM)) $(if $(QUIET),-quiet) $(if $(OPERATIONS),-operations $(OPERATIONS))

spoil: $(if $(filter command line,$(origin BIN)),,build) ## blind changes to standbys of real nginx, MariaDB and PostgreSQL (root): SEED=n, FOR=25m, BREAKING=100, CLUSTERS=6, ONLY=expression, EVERYDAY=yes, BIN=other programs
	@$(GO) build -o $(CACHE)/spoil ./test/soak/spoil
	@exec $(CACHE)/spoil -bin $(BIN) $(if $(FOR),-for $(FOR)) $(if $(SEED),-seed $(SEED)) $(if $(BREAKING),-breaking $(BREAKING)) $(if $(CLUSTERS),-clusters $(CLUSTERS)) $(if $(ONLY),-only '$(ONLY)') $(if $(EVERYDAY),-everyday)

docs: ## write the pages, manuals and completion files that are made from the tables anew
	$(GO) test ./pkg/tools/cli -run "^TestGenerated$$" -count=1 -args -update
	$(GO) test ./pkg/daemon/apiserver -run "^TestDescriptionIsUpToDate$$" -count=1 -args -update

pictures: build ## take the pictures of docs/tasks/console.md anew (root, chromium)
	@./test/chromium/pictures.sh

lint-python: $(if $(PYTHON_TOOLS),$(PYTHON_TOOLS)ruff) ## ruff on all Python, and mypy on the collection
	$(PYTHON_TOOLS)ruff check --quiet deploy test
	cd deploy/ansible && $(PYTHON_TOOLS)mypy --no-error-summary --cache-dir $(CACHE)/mypy --package plugins

$(CACHE)/python-%/bin/ruff:
	@command -v micromamba >/dev/null || { echo "There is neither ruff with mypy, nor micromamba to get them. Run: pipx install ruff mypy" >&2; exit 1; }
	micromamba create -y -q -p $(abspath $(@D)/..) -c conda-forge ruff=$(RUFF_VERSION) mypy=$(MYPY_VERSION)

check: ## before each commit: gofmt, the linters of Go, and the quick tests. It needs no root
	@$(MAKE) -s lint-go
	@$(MAKE) -s test

lint: lint-go lint-python ## the linters of Go and of Python

lint-go: $(GOLANGCI) ## gofmt and the linters of Go, which include all of vet
	@out=$$(gofmt -l cmd deploy pkg test); [ -z "$$out" ] || { echo "gofmt would change: $$out"; exit 1; }
	$(GOLANGCI) run --allow-serial-runners --max-issues-per-linter 0 --max-same-issues 0 ./...

sim: ## the seeded simulation: prints seeds and steps; STEPS=n, SEED=n
	$(GO) test ./test/sim -run '^TestSim$$' -count=1 -v -timeout 40m -sim.steps=$(or $(STEPS),300000) $(if $(SEED),-sim.seed=$(SEED))

storm: ## real daemons in fake time under troubles that last: all pairs, in about two hours; STORIES=n longer ones instead, STORY=one that was printed, SEED=n, ONLY=expression, PIECES="1 2" of 80
	@STORY='$(STORY)' STORIES='$(STORIES)' SEED='$(SEED)' ONLY='$(ONLY)' PIECES='$(PIECES)' ./test/storm.sh

locks: ## competing clients of locks under faults, in fake time: 200 histories judged by porcupine; N=n, SEED=n
	$(GO) test ./test/cluster -run TestLockHistories -count=1 -v -timeout 40m -cluster.histories=$(or $(N),200) $(if $(SEED),-cluster.seed=$(SEED))

changes: ## administrators who change the definition and move groups at once, under faults, in fake time: 201 histories judged by porcupine; N=n, SEED=n
	$(GO) test ./test/cluster -run 'TestChangeHistories|TestDeposedLeader|TestCheckerCatches(Read|Operation)|TestLostAnswer|TestLeaderCrashDuringSync' -count=1 -v -timeout 60m -cluster.changes=$(or $(N),201) $(if $(SEED),-cluster.seed=$(SEED))

e2e: build ## real processes in network namespaces (root, or user namespaces)
	$(GO) test ./test/e2e -count=1 -v -timeout 40m

load: build ## users without rights keep the daemons of three nodes busy, and no lease is late: LOAD=time (default 5m); needs root
	$(GO) test ./test/e2e -run '^TestLocalUsersCannotDelayLeases$$' -count=1 -v -timeout 60m -load=$(or $(LOAD),5m)

bench: ## the benchmarks of the packages
	$(GO) test ./pkg/... -run XXX -bench . -benchmem

measure: build ## the tables of docs/measurements.md, in about twenty minutes: RUNS=n of each (default 5), CASE=Crash/fast or CASE=Bears; a quiet machine, root
	@GO="$(GO)" $(GO) run ./test/measure -runs $(or $(RUNS),5) -case '$(CASE)'

compare: build ## the same faults to Holdfast and to keepalived, for docs/measurements.md, in about eight minutes: ROUNDS=n (default 3); a quiet machine, root
	@mkdir -p $(CACHE)/tests
	@set -o pipefail; $(GO) test ./test/e2e -run '^TestBesideKeepalived$$' -count=1 -v -parallel 6 -timeout 0 -rounds $(or $(ROUNDS),3) | \
	  tee $(CACHE)/tests/compare.log | sed -n '/^[0-9]* rounds on /,/^The witness had/p' || { echo "It failed: see $(CACHE)/tests/compare.log"; exit 1; }

compare-pacemaker: build ## PostgreSQL with a standby under Holdfast, Pacemaker and Patroni, for docs/measurements.md: ROUNDS=n (default 3) of about ten minutes; a quiet machine, root
	@mkdir -p $(CACHE)/tests
	@set -o pipefail; $(GO) test ./test/e2e -run '^TestBesidePacemaker$$' -count=1 -v -timeout 0 -rounds $(or $(ROUNDS),3) | \
	  tee $(CACHE)/tests/compare-pacemaker.log | sed -n '/^[0-9]* rounds on /,/^Pacemaker and Patroni ran on/p' || { echo "It failed: see $(CACHE)/tests/compare-pacemaker.log"; exit 1; }

aix-selftest: ## pack tests that are built for AIX, and one script that runs them there, into dist/
	@GO='$(GO)' ./deploy/package/aix-selftest.sh $(DIST) $(PACKAGE_VERSION)

agents-table: ## write docs/reference/ocf-agents.md anew: what each OCF agent installed here says of itself, and whether it runs (root)
	$(GO) run ./test/ocftable > docs/reference/ocf-agents.md.new && mv docs/reference/ocf-agents.md.new docs/reference/ocf-agents.md || { rm -f docs/reference/ocf-agents.md.new; exit 1; }

fuzz: ## each fuzz target for FUZZTIME (default 20s)
	@./test/run.sh fuzz $(or $(FUZZTIME),20s)

mutate: ## how many small mistakes in the planner and the state the tests notice: N=per package, SEED=n, PKG=pkg/core/state
	$(GO) run ./test/mutate -n $(or $(N),180) -seed $(or $(SEED),1) $(PKG)

# Only AIX has files of its own, so only there does vet see more than in make lint.
cross: ## build the programs for every platform that is promised; for AIX, vet everything, tests included
	@for t in $(PLATFORMS); do echo "build $$t"; GOOS=$${t%/*} GOARCH=$${t#*/} CGO_ENABLED=0 $(GO) build ./cmd/... || exit 1; done
	GOOS=aix GOARCH=ppc64 CGO_ENABLED=0 $(GO) vet ./...

verify: lint cross test ## the linter, the cross-builds and the quick tests

clean: ## remove what was built
	rm -rf $(BIN) $(CACHE) $(DIST)

$(GOLANGCI):
	@mkdir -p $(CACHE)
	@echo "installing golangci-lint $(GOLANGCI_VERSION)"
	GOFLAGS= GOBIN=$(CACHE) $(GO) install github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$(GOLANGCI_VERSION)
	@mv $(CACHE)/golangci-lint $@

$(GOVULNCHECK):
	@mkdir -p $(CACHE)
	@echo "installing govulncheck $(GOVULNCHECK_VERSION)"
	GOFLAGS= GOBIN=$(CACHE) $(GO) install golang.org/x/vuln/cmd/govulncheck@$(GOVULNCHECK_VERSION)
	@mv $(CACHE)/govulncheck $@

$(NFPM):
	@mkdir -p $(CACHE)
	@echo "Installing nfpm $(NFPM_VERSION), which makes the packages: some minutes, once."
	@# Lab tests ask for it side by side, so each has a directory of its own.
	own=$$(mktemp -d $(CACHE)/nfpm.XXXXXX) && GOFLAGS= GOBIN=$$own $(GO) install github.com/goreleaser/nfpm/v2/cmd/nfpm@$(NFPM_VERSION) && mv $$own/nfpm $@ && rmdir $$own

zabbix: build ## the Zabbix template with the Zabbix server of Debian 12 and a cluster on this machine; needs root, see test/zabbix.sh
	@./test/zabbix.sh

.PHONY: check lint-go lint-packages lint-python aix-selftest help build packages release vuln nfpm package-built docs pictures demo vm zabbix test test-repeat test-ci test-all soak spoil race lint sim storm locks changes e2e load bench measure compare compare-pacemaker agents-table fuzz mutate cross verify clean
