# `make` builds and `make help` lists the main targets. tools/suites.mk has the longer test suites, which
# docs/development/testing.md describes, and packaging/release.mk the targets for a release.

# The option is part of SHELL because GNU make 3.81, which macOS ships, ignores .SHELLFLAGS.
SHELL := /usr/bin/env bash -o pipefail
.DEFAULT_GOAL := all

PREFIX ?= /usr/local
DESTDIR ?=

# Further flags for go test: FLAGS=-v prints all output, and FLAGS=-count=1 bypasses the test cache.
FLAGS :=
DEMO :=

# The Go modules. Tools, integration tests and packaging are separate so that their
# dependencies stay out of the main module.
MODULES := . tools integration packaging
BIN := bin/redis-sentinel
STAGED := bin/stage

# Go compiles every package again for each set of options. The tests, tools and linters
# therefore use those of the released binary. Only the race detector needs cgo.
export CGO_ENABLED := 0
export GOFLAGS := $(filter-out -trimpath -buildvcs=false,$(shell go env GOFLAGS 2>/dev/null)) -trimpath -buildvcs=false

# Trades memory for CPU time in compilers, linters and simulations.
FEWER_GCS := GOGC=400

# The default temporary directory of macOS is too long for Unix socket paths, and is behind a symbolic link.
ifeq ($(shell uname),Darwin)
export TMPDIR := /private/tmp
endif

# DESCRIBE prints the targets whose names match a pattern.
DESCRIBE = grep -hE "^$(1):.*\#\# " $(MAKEFILE_LIST) | awk -F ':.*\#\# ' '{ printf "  %-21s%s\n", $$1, $$2 }'

help: ## list the main targets
	@for target in demo all install unit test lint help-all; do $(call DESCRIBE,$$target); done
help-all: ## list every target
	@$(call DESCRIBE,[a-z0-9-]+)

all: build ## build everything that make install needs (the default target)
	@rm -rf $(STAGED)
	packaging/stage $(STAGED)
	@touch $(STAGED)/complete

# The binary is static because the systemd units do not allow shared libraries to be mapped.
build: ## build bin/redis-sentinel
	$(FEWER_GCS) go build -ldflags "$$(packaging/version flags)" -o $(BIN) ./cmd/redis-sentinel

# install builds only if a source file has changed. After `make`, `sudo make install`
# therefore needs no Go on root's PATH and leaves no root-owned files in the tree.
CHANGED = find . -path ./bin -prune -o -type f -newer $(STAGED)/complete \( -name '*.go' -o -name go.mod -o -name CHANGELOG.md \
	-o -path './internal/*' -o -path './packaging/*' -o -path './deploy/*' -o -path './docs/*' \) -print -quit

install: $(filter all,$(MAKECMDGOALS)) ## install gosentinel, its man pages and units below DESTDIR and PREFIX=/usr/local
	@if [ ! -e $(BIN) ] || [ ! -e $(STAGED)/complete ] || [ -n "$$($(CHANGED))" ]; then \
		command -v go >/dev/null || { echo "the build is missing or out of date, and go is not on PATH: run make first, without sudo" >&2; exit 1; }; \
		$(MAKE) --no-print-directory all; \
	fi
	@PREFIX='$(PREFIX)' DESTDIR='$(DESTDIR)' packaging/prefix install $(BIN) $(STAGED)

uninstall: ## remove what make install installed; takes the same DESTDIR and PREFIX
	@PREFIX='$(PREFIX)' DESTDIR='$(DESTDIR)' packaging/prefix uninstall

servers: ## install redis-server and redis-sentinel if they are missing
	@.ci/servers

demo: build servers ## show one failover on real processes; DEMO=--keep leaves it running, DEMO=--sync counts lost writes
	@go build -C tools -o ../bin/demo ./demo
	@bin/demo -sentinel $(BIN) $(DEMO)

include tools/suites.mk packaging/release.mk

test: servers build testrun ## the quick tier: unit tests, a short simulation and one real-server test of each main job
	+@.ci/stages integration-quick --beside unit

# The longest package starts first. Two further packages use the cores while others wait for timers.
unit: $(filter testrun,$(PREPARED)) ## the quick tests of the root module; needs only Go
	@$(FEWER_GCS) $(TEST) -flags -p=$$(( $$(getconf _NPROCESSORS_ONLN) + 2 )) -tiers quick ./sentinel ./...

lint: ## gofmt, go vet, staticcheck and go mod tidy on all modules, and actionlint on the workflows
	@$(EACH) export $(FEWER_GCS); \
	files=$$(gofmt -l .) && [ -z "$$files" ] || { echo "not formatted by gofmt: $$files"; failed=1; }; \
	go build -C tools -o ../bin/staticcheck honnef.co/go/tools/cmd/staticcheck || exit; \
	for module in $(MODULES); do \
		each go vet -C $$module ./...; \
		(cd $$module && "$(CURDIR)/bin/staticcheck" ./...) || failed=1; \
		each go mod tidy -C $$module -diff; \
	done; \
	actionlint=$$(.ci/tool actionlint actionlint=1.7) && "$$actionlint" .github/workflows/*.yml && exit $$failed

# Every target is a command. Those that this line finds have a description for make help-all.
.PHONY: $(shell sed -n 's/^\([a-z0-9-]*\):.*\#\# .*/\1/p' $(MAKEFILE_LIST))
