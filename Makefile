# `make` prints the targets. What each needs beside Go is redis-server and
# redis-sentinel, which `make servers` installs where it can.

SHELL := /bin/bash
.SHELLFLAGS := -o pipefail -c
.DEFAULT_GOAL := help

# VERBOSE=-v has go test name each test.
VERBOSE :=
SEEDS := 200
SEED :=
FIRST := 1
# A number of inputs, not a time: a time that ends can fail a sound run, for
# internal/fuzz may see its own deadline before the workers' context has it.
FUZZTIME := 10000x
RUNS := 20
DEMO :=

# The modules: that of the program, and with it the libraries that it needs; that
# of bench, demo, hunt and staticcheck; that of the tests on real processes; that
# of the packages.
MODULES := . tools integration packaging
BIN := bin/redis-sentinel

# Packages without goroutines (internal/tidy has the table): the race detector would
# find nothing there, and take eight times as long. What it turns on besides, the
# costly checks of each step, the tag invariants does too.
PURE := ./cluster ./conf ./guard ./quorum ./replication ./sentinel ./internal/acl ./internal/command ./internal/doctor \
	./internal/ordered ./internal/resp ./internal/rng ./internal/scenario ./internal/sim

.PHONY: help
help: ## print this
	@grep -hE '^[a-z-]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/^([a-z-]+):.*## /\1\t/' | expand -t 16

.PHONY: build
build: ## build bin/redis-sentinel
	go build -ldflags "$$(packaging/version flags)" -o $(BIN) ./cmd/redis-sentinel

.PHONY: servers
servers: ## install redis-server and redis-sentinel, if they are missing and it can be done
	@.ci/servers

.PHONY: clients
clients:
	@.ci/servers all

.PHONY: packages
packages: ## .deb and .rpm for amd64 and arm64 into bin/packages
	packaging/build bin/packages amd64 arm64

.PHONY: packages-equal
packages-equal: ## those of the last commit made twice, in two places and without the cache: the same to the byte
	@set -e; dir=$$(mktemp -d); trap 'chmod -R u+w $$dir; rm -rf $$dir' EXIT; \
	git clone -q . $$dir/one; \
	(umask 077; git clone -q . $$dir/another/place); \
	$$dir/one/packaging/build $$dir/first amd64 arm64; \
	GOCACHE=$$dir/cache TZ=Asia/Tokyo $$dir/another/place/packaging/build $$dir/second amd64 arm64; \
	diff -r $$dir/first $$dir/second; \
	cat $$dir/first/SHA256SUMS

.PHONY: demo
demo: build servers ## show one failover on real processes; DEMO=--keep leaves it running
	@go build -C tools -o ../bin/demo ./demo
	@bin/demo -sentinel $(BIN) $(DEMO)

.PHONY: test
test: check integration short ## all that CI runs

.PHONY: short
short: ## short runs of sim, fuzz and bench, and the figures of the structure
	$(MAKE) sim SEEDS=2000
	$(MAKE) fuzz
	$(MAKE) bench-packages BENCHTIME=20ms
	$(MAKE) bench-quick
	$(MAKE) structure

# Of the planted defects each commit looks for a third, as each is a build of the core; make planted for all.
.PHONY: check
check: servers ## gofmt, vet, staticcheck, go mod tidy, unit tests, with -race where there are goroutines
	@test -z "$$(gofmt -l .)" || { echo "not as gofmt has it:"; gofmt -l .; exit 1; }
	go build -C tools -o ../bin/staticcheck honnef.co/go/tools/cmd/staticcheck
	set -e; for module in $(MODULES); do \
		go vet -C $$module ./...; \
		(cd $$module && $(CURDIR)/bin/staticcheck ./...); \
		go mod tidy -C $$module -diff; \
	done
	go test -tags invariants -timeout 45m $(VERBOSE) $(PURE) ./internal/trace
	go test -race -skip TestStateIsWhole -timeout 45m $(VERBOSE) $$(go list ./... | grep -vxF "$$(printf 'gosentinel%s\n' $(PURE:.%=%))")
	go test -timeout 45m $(VERBOSE) -run 'TestNoStepGrows|MassFigure' ./sentinel ./internal/sim
	HUNT_THIRD=$$(( $$(git rev-list --count HEAD 2>/dev/null || echo 0) % 3 )) go test -C tools -count=1 -timeout 45m $(VERBOSE) ./...
	go test -C packaging -count=1 $(VERBOSE) ./...

.PHONY: integration
integration: clients ## tests on real processes
	go test -C integration -count=1 -p 1 -timeout 60m -parallel 6 $(VERBOSE) ./...

.PHONY: sim
sim: ## random worlds in the simulator: SEEDS=500 so many from FIRST=1 on, SEED=42 this one
	go test -count=1 -timeout 120m $(VERBOSE) ./internal/sim -run '^TestSeeds$$' -args $(if $(SEED),-seed $(SEED),-seeds $(SEEDS) -first $(FIRST))

.PHONY: fuzz
fuzz: ## every fuzz test for FUZZTIME=10000x inputs, or a time such as 10m
	@for dir in $$(grep -rlE '^func Fuzz' --include=*_test.go . | xargs -n1 dirname | sort -u); do \
		for name in $$(grep -hoE '^func Fuzz[A-Za-z0-9]+' $$dir/*_test.go | sed 's/func //'); do \
			go test -C $$dir -run '^$$' -fuzz "^$$name\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 20x || exit 1; \
		done; \
	done

BENCHTIME := 1s
.PHONY: bench-packages
bench-packages: ## benchmarks of the packages, BENCHTIME=1s each
	for module in . tools; do \
		go test -C $$module -run '^$$' -bench . -benchmem -benchtime $(BENCHTIME) ./... || exit 1; \
	done | grep -v 'no test files'

BENCH := bin/bench
.PHONY: bench-build
bench-build: build servers
	go build -C tools -o ../$(BENCH) ./bench

.PHONY: bench
bench: bench-build ## ours beside the original, an hour: writes docs/benchmarks.md
	$(BENCH) -sentinel $(BIN) -out docs

.PHONY: bench-quick
bench-quick: bench-build ## the same in a minute, to see that it works; writes nothing
	$(BENCH) -sentinel $(BIN) -quick

.PHONY: bench-failover
bench-failover: bench-build ## failover times only, RUNS=20 of each fault
	$(BENCH) -sentinel $(BIN) -rows failover -runs $(RUNS)

.PHONY: bench-cluster
bench-cluster: bench-build ## Redis Clusters that lose masters, alone, with a person and with Sentinels: an hour
	$(BENCH) -sentinel $(BIN) -rows cluster

MINUTES := 30
.PHONY: soak
soak: servers ## random faults on real processes under load and -race for MINUTES=30
	go test -C integration -count=1 -timeout $$(( 2 * $(MINUTES) + 30 ))m -v ./soak -args -minutes $(MINUTES) -crowds 13

.PHONY: stress
stress: servers ## what is at its limit around a Sentinel, with the full numbers: the figures
	go test -C integration -count=1 -timeout 30m -v ./stress -args -full

.PHONY: partitions
partitions: build servers ## every cut of real networks, ours beside the original: the table
	go test -C integration -count=1 -timeout 60m -v ./partition -run 'Table$$' -args -all

.PHONY: planted
planted: ## every planted defect of the core: in how many of SEEDS=500 worlds it is caught
	go test -C tools -count=1 -timeout 60m -v ./hunt -run '^TestDefectsAreFound$$' -args -all -seeds $(SEEDS)

.PHONY: structure
structure: ## the figures of the structure: lines, comments inside functions, assertions, modules, who passes through which files
	@go test -count=1 -v ./internal/tidy -run '^TestFigures$$' | grep -o 'files .*'
	@go build -cover -covermode=atomic -o bin/covered ./cmd/redis-sentinel
	@go build -C tools -o ../bin/paths ./paths
	@bin/paths -sentinel bin/covered

.PHONY: sim-soak
sim-soak: ## new random worlds for an hour
	@end=$$(( $$(date +%s) + 3600 )); first=$$(date +%s); \
	while [ $$(date +%s) -lt $$end ]; do \
		go test -count=1 -timeout 60m ./internal/sim -run '^TestSeeds$$' -args -seeds 500 -first $$first || exit 1; \
		first=$$(( first + 500 )); \
	done

.PHONY: replay
replay: build ## replay the recording FILE=, as redis-sentinel replay does
	$(BIN) replay $(FILE)

.PHONY: rewrite
rewrite: ## regenerate the scenario transcripts; review the diff as code
	go test -count=1 ./sentinel -rewrite
