# `make` prints the targets. CONTRIBUTING.md describes the test tiers and what
# each one needs.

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

# Packages without goroutines (internal/testkit/tidy has the table): the race detector would
# find nothing there, and take eight times as long. What it turns on besides, the
# costly checks of each step, the tag invariants does too.
PURE := ./cluster ./conf ./guard ./quorum ./replication ./sentinel ./internal/acl ./internal/command ./internal/doctor \
	./internal/ordered ./internal/resp ./internal/rng ./internal/testkit/scenario ./internal/testkit/sim

.PHONY: help
help: ## print this
	@grep -hE '^[a-z-]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/^([a-z-]+):.*## /\1\t/' | expand -t 18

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

# A tier is two lanes of stages that run concurrently. Tests with deadlines mostly wait, and
# run in the foreground lane. CPU-bound stages use the idle time, with niceness NICE.
# A failed stage does not stop the others.
LANES = @$(MAKE) --no-print-directory -k -j2 foreground background

.PHONY: foreground background
foreground:
	+@.ci/stages $(FOREGROUND)
background:
	+@nice -n $(NICE) .ci/stages $(BACKGROUND)

.PHONY: test
test: servers ## lint, unit tests, a short simulation and the main real-server tests
	+$(LANES) NICE=0 FOREGROUND='unit integration-main' BACKGROUND='lint api sim-short'

.PHONY: test-rest
test-rest: servers ## every stage that make test does not run
	+$(LANES) NICE=10 FOREGROUND='matrix race integration-rest test-packaging test-tools integration-load bench-quick structure' \
		BACKGROUND='mod-tidy counts invariants sim-long mutants fuzz bench-smoke'

.PHONY: test-all
test-all: clients ## test, then test-rest: all that CI runs
	@status=0; for tier in test test-rest; do $(MAKE) --no-print-directory $$tier || status=1; done; exit $$status

.PHONY: check
check: lint api mod-tidy invariants race counts mutants test-tools test-packaging ## lint and the tests of all modules except integration

.PHONY: integration
integration: clients integration-main integration-rest integration-load ## all tests on real processes, on the server on PATH

.PHONY: short
short: sim-long fuzz bench-smoke bench-quick structure ## short runs of sim, fuzz and bench, and the figures of the structure

# STAGE starts the recipe of a stage, which is one shell command, and prints its duration.
STAGE = @trap 'exit 130' INT TERM; trap 'status=$$?; [ $$status = 0 ] && result=passed || result=FAILED; echo "stage $@ $$result in $$SECONDS s"' EXIT;
# EACH defines `each COMMAND`, which records a failure in $failed so that the stage can continue.
EACH = failed=0; each() { "$$@" || failed=1; };
# The lint stage runs go vet, so go test need not.
TEST_FLAGS = -count=1 -vet=off -timeout 30m $(VERBOSE)
# Trades memory for CPU time in compilers, linters and simulations.
FEWER_GCS := GOGC=400

.PHONY: lint
lint: ## gofmt, go vet and staticcheck on all modules
	$(STAGE) $(EACH) export $(FEWER_GCS); \
	files=$$(gofmt -l .) && [ -z "$$files" ] || { echo "not formatted by gofmt: $$files"; failed=1; }; \
	go build -C tools -o ../bin/staticcheck honnef.co/go/tools/cmd/staticcheck || exit; \
	for module in $(MODULES); do \
		each go vet -C $$module ./...; \
		(cd $$module && "$(CURDIR)/bin/staticcheck" ./...) || failed=1; \
	done; exit $$failed

.PHONY: api
api: ## check with apidiff that the exported names of the releases are kept
	$(STAGE) go test -C tools $(TEST_FLAGS) ./apicheck

.PHONY: mod-tidy
mod-tidy: ## check that go.mod and go.sum of all modules are tidy
	$(STAGE) $(EACH) for module in $(MODULES); do each go mod tidy -C $$module -diff; done; exit $$failed

# These tests count work, so they skip themselves when invariant checks are compiled in.
COUNTING := TestNoStepGrows|MassFigure
# The longest simulations. The invariants stage runs them.
SIMULATIONS := ^Test(Seeds|CrashPoints|StateIsWhole|FailoversWithAndWithoutProxies|SettableValuesLoad|NoMoreAttemptsThanOriginalsWithoutAReplica)$$

.PHONY: unit
unit: ## the program's tests with -short; needs only Go
	$(STAGE) go test $(TEST_FLAGS) -short -skip '$(COUNTING)|$(SIMULATIONS)' ./...

.PHONY: invariants
invariants: ## all tests of the pure packages, with invariant checks after each step
	$(STAGE) $(FEWER_GCS) go test $(TEST_FLAGS) -tags invariants $(PURE) ./internal/trace

.PHONY: race
race: ## all tests of the other packages, with the race detector
	$(STAGE) go test $(TEST_FLAGS) -race -skip TestStateIsWhole $$(go list ./... | grep -vxF "$$(printf 'gosentinel%s\n' $(PURE:.%=%))")

.PHONY: counts
counts: ## the tests that count the core's work per step
	$(STAGE) go test $(TEST_FLAGS) -run '$(COUNTING)' ./sentinel ./internal/testkit/sim

# Each mutant is a build of the core, so each commit checks a third of them. make planted checks all.
.PHONY: mutants
mutants: ## check that the tests detect a third of the mutants
	$(STAGE) HUNT_THIRD=$$(( $$(git rev-list --count HEAD 2>/dev/null || echo 0) % 3 )) $(FEWER_GCS) go test -C tools $(TEST_FLAGS) ./hunt

.PHONY: test-tools
test-tools: servers ## the tests of the other tools
	$(STAGE) go test -C tools $(TEST_FLAGS) $$(go list -C tools ./... | grep -vE '/(hunt|apicheck)$$')

.PHONY: test-packaging
test-packaging: ## the tests of the packages and deployment files
	$(STAGE) go test -C packaging $(TEST_FLAGS) ./...

# The main real-server tests are MAIN_PACKAGES and the MAIN_TESTS of the integration package.
# They must pass on every supported server. All other tests run in integration-rest.
MAIN_PACKAGES := ./proxy ./cluster
MAIN_TESTS := ^Test(TakeoverAndRollback|RollingReplacementAndReturn|MixedQuorum|ThreeSentinelsFailOver)$$
# These saturate the CPU, so no other test with deadlines runs at the same time.
LOAD_PACKAGES := ./clients ./stress
INTEGRATION = go test -C integration $(TEST_FLAGS) -parallel 10
# MAIN defines `main SERVER`, which runs them on one server. MAIN_TESTS mostly wait, so they
# overlap with the packages, and their output is printed afterwards.
MAIN = main() ( \
	export GOSENTINEL_TEST_DEFAULT=$$1; log=$$(mktemp); status=0; \
	$(INTEGRATION) -run '$(MAIN_TESTS)' . >"$$log" 2>&1 & \
	$(INTEGRATION) -p 1 $(MAIN_PACKAGES) || status=1; \
	wait $$! || status=1; cat "$$log"; rm "$$log"; exit $$status );

.PHONY: integration-main
integration-main: servers ## migration, mixed-quorum, proxy and cluster tests on the server on PATH
	$(STAGE) $(MAIN) main "$${GOSENTINEL_TEST_DEFAULT:-PATH}"

.PHONY: matrix
matrix: ## the same tests on each server in GOSENTINEL_TEST_SERVERS
	$(STAGE) $(EACH) $(MAIN) IFS=: read -ra folders <<<"$$GOSENTINEL_TEST_SERVERS"; \
	[ $${#folders[@]} -gt 0 ] || echo "skipped for want of servers in GOSENTINEL_TEST_SERVERS"; \
	for folder in "$${folders[@]}"; do echo "server: $$folder"; each main "$$folder"; done; exit $$failed

.PHONY: integration-rest
integration-rest: servers ## the other tests on real processes, except those that generate load
	$(STAGE) $(INTEGRATION) -p 2 -skip '$(MAIN_TESTS)' \
		$$(go list -C integration ./... | grep -vxF "$$(printf 'gosentinel/integration%s\n' $(patsubst .%,%,$(MAIN_PACKAGES) $(LOAD_PACKAGES)))")

.PHONY: integration-load
integration-load: servers ## client libraries under load, and the stress tests with small numbers
	$(STAGE) go test -C integration $(TEST_FLAGS) -p 1 -parallel 6 $(LOAD_PACKAGES)

SIMULATE = $(FEWER_GCS) go test -count=1 -vet=off -timeout 120m $(VERBOSE) ./internal/testkit/sim -run '^TestSeeds$$' -args $(if $(SEED),-seed $(SEED),-seeds $(SEEDS) -first $(FIRST))

.PHONY: sim-short sim-long
sim-short: SEEDS := 100
sim-long: SEEDS := 2000
sim-short: ## the regression seeds and 100 random simulations
sim-long: ## the regression seeds and 2000 random simulations
sim-short sim-long:
	$(STAGE) $(SIMULATE)

.PHONY: sim
sim: ## random worlds in the simulator: SEEDS=500 so many from FIRST=1 on, SEED=42 this one
	$(SIMULATE)

.PHONY: fuzz
fuzz: ## every fuzz test for FUZZTIME=10000x inputs, or a time such as 10m
	$(STAGE) $(EACH) for dir in $$(grep -rlE '^func Fuzz' --include=*_test.go . | xargs -n1 dirname | sort -u); do \
		for name in $$(grep -hoE '^func Fuzz[A-Za-z0-9]+' $$dir/*_test.go | sed 's/func //'); do \
			each go test -C $$dir -vet=off -run '^$$' -fuzz "^$$name\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 20x; \
		done; \
	done; exit $$failed

BENCHTIME := 1s
.PHONY: bench-packages bench-smoke
bench-smoke: BENCHTIME := 20ms
bench-packages: ## benchmarks of the packages, BENCHTIME=1s each
bench-smoke: ## the same for 20 ms each, to check that they run
bench-packages bench-smoke:
	$(STAGE) for module in . tools; do \
		go test -C $$module -vet=off -run '^$$' -bench . -benchmem -benchtime $(BENCHTIME) ./... || exit 1; \
	done | grep -v 'no test files'

BENCH := bin/bench
.PHONY: bench-build
bench-build: build servers
	go build -C tools -o ../$(BENCH) ./bench

.PHONY: bench
bench: bench-build ## ours beside the original, an hour: writes docs/reference/benchmarks.md
	$(BENCH) -sentinel $(BIN) -out docs/reference

.PHONY: bench-quick
bench-quick: bench-build ## the same in a minute, to see that it works; writes nothing
	$(STAGE) $(BENCH) -sentinel $(BIN) -quick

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
	$(STAGE) set -e; \
	go test -count=1 -v ./internal/testkit/tidy -run '^TestFigures$$' | grep -o 'files .*'; \
	go build -cover -covermode=atomic -o bin/covered ./cmd/redis-sentinel; \
	go build -C tools -o ../bin/paths ./paths; \
	bin/paths -sentinel bin/covered

.PHONY: sim-soak
sim-soak: ## new random worlds for an hour
	@end=$$(( $$(date +%s) + 3600 )); first=$$(date +%s); \
	while [ $$(date +%s) -lt $$end ]; do \
		go test -count=1 -timeout 60m ./internal/testkit/sim -run '^TestSeeds$$' -args -seeds 500 -first $$first || exit 1; \
		first=$$(( first + 500 )); \
	done

.PHONY: replay
replay: build ## replay the recording FILE=, as redis-sentinel replay does
	$(BIN) replay $(FILE)

.PHONY: rewrite
rewrite: ## regenerate the scenario transcripts; review the diff as code
	go test -count=1 ./sentinel -rewrite
