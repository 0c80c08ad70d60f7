# `make` builds and `make help` lists the main targets. docs/development/testing.md
# describes the test tiers and what each one needs.

# The option is part of SHELL because GNU make 3.81, which macOS ships, ignores .SHELLFLAGS.
SHELL := /usr/bin/env bash -o pipefail
.DEFAULT_GOAL := all

PREFIX ?= /usr/local
DESTDIR ?=

# VERBOSE=-v makes go test print the name of each test.
VERBOSE :=
SEEDS := 200
SEED :=
FIRST := 1
# An input count rather than a duration: with a duration, Go's fuzzer can see its
# deadline before its workers do and fail a correct run.
FUZZTIME := 3000x
RUNS := 20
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

# Packages without goroutines, as listed in internal/testkit/tidy. The race detector
# finds nothing in them and is eight times slower, so they run with the build tag
# "invariants", which enables the same per-step checks as a race build.
PURE := ./cluster ./conf ./guard ./quorum ./replication ./sentinel ./internal/wire/acl ./internal/rules/bestcopy ./internal/wire/command ./internal/ops/doctor \
	./internal/rules/health ./internal/ops/hostplan ./internal/rules/membership ./internal/base/ordered ./internal/rules/promotion ./internal/proxy/commit ./internal/wire/resp ./internal/ops/retention ./internal/ops/revision ./internal/base/rng ./internal/rules/timeline ./internal/testkit/scenario ./internal/testkit/sim

# DESCRIBE prints the targets whose names match a pattern.
DESCRIBE = grep -hE "^$(1):.*\#\# " $(MAKEFILE_LIST) | awk -F ':.*\#\# ' '{ printf "  %-21s%s\n", $$1, $$2 }'

.PHONY: help help-all
help: ## list the main targets
	@for target in demo all install unit test lint help-all; do $(call DESCRIBE,$$target); done
help-all: ## list every target
	@$(call DESCRIBE,[a-z-]+)

.PHONY: all
all: build ## build everything that make install needs (the default target)
	@rm -rf $(STAGED)
	packaging/stage $(STAGED)
	@touch $(STAGED)/complete

# The binary is static because the systemd units do not allow shared libraries to be mapped.
.PHONY: build
build: ## build bin/redis-sentinel
	go build -ldflags "$$(packaging/version flags)" -o $(BIN) ./cmd/redis-sentinel

# install builds only if a source file has changed. After `make`, `sudo make install`
# therefore needs no Go on root's PATH and leaves no root-owned files in the tree.
CHANGED = find . -path ./bin -prune -o -type f -newer $(STAGED)/complete \( -name '*.go' -o -name go.mod -o -name CHANGELOG.md \
	-o -path './internal/*' -o -path './packaging/*' -o -path './deploy/*' -o -path './docs/*' \) -print -quit

.PHONY: install uninstall
install: $(filter all,$(MAKECMDGOALS)) ## install gosentinel, its man pages and units below DESTDIR and PREFIX=/usr/local
	@if [ ! -e $(BIN) ] || [ ! -e $(STAGED)/complete ] || [ -n "$$($(CHANGED))" ]; then \
		command -v go >/dev/null || { echo "the build is missing or out of date, and go is not on PATH: run make first, without sudo" >&2; exit 1; }; \
		$(MAKE) --no-print-directory all; \
	fi
	@PREFIX='$(PREFIX)' DESTDIR='$(DESTDIR)' packaging/prefix install $(BIN) $(STAGED)

uninstall: ## remove what make install installed; takes the same DESTDIR and PREFIX
	@PREFIX='$(PREFIX)' DESTDIR='$(DESTDIR)' packaging/prefix uninstall

.PHONY: servers
servers: ## install redis-server and redis-sentinel if they are missing
	@.ci/servers

.PHONY: clients
clients:
	@.ci/servers all

.PHONY: packages
packages: ## build .deb and .rpm packages for amd64 and arm64 in bin/packages
	packaging/build bin/packages amd64 arm64

.PHONY: packages-equal
packages-equal: ## check that two independent builds of the last commit give identical packages
	@set -e; dir=$$(mktemp -d); trap 'chmod -R u+w $$dir; rm -rf $$dir' EXIT; \
	git clone -q . $$dir/one; \
	(umask 077; git clone -q . $$dir/another/place); \
	$$dir/one/packaging/build $$dir/first amd64 arm64; \
	GOCACHE=$$dir/cache TZ=Asia/Tokyo $$dir/another/place/packaging/build $$dir/second amd64 arm64; \
	diff -r $$dir/first $$dir/second; \
	cat $$dir/first/SHA256SUMS

.PHONY: release
release: ## check that TAG=v1.2.3 is this tree's version, then build the packages and a source tarball
	@version=$$(packaging/version); [ 'v'"$$version" = '$(TAG)' ] || \
		{ echo "cannot release TAG=$(TAG): this tree is version $$version; see docs/development/releasing.md" >&2; exit 1; }
	rm -rf bin/packages
	@$(MAKE) --no-print-directory packages
	git archive --prefix=gosentinel-$(TAG:v%=%)/ -o bin/packages/gosentinel-$(TAG:v%=%).tar.gz HEAD
	cd bin/packages && sha256sum -- *.tar.gz >>SHA256SUMS

.PHONY: demo
demo: build servers ## show one failover on real processes; DEMO=--keep leaves it running, DEMO=--sync counts lost writes
	@go build -C tools -o ../bin/demo ./demo
	@bin/demo -sentinel $(BIN) $(DEMO)

# .ci/stages runs targets in order. A failed stage does not stop the others.
# LANES runs two such lists concurrently. Real-server tests mostly wait, and run in FOREGROUND.
# BACKGROUND uses the idle time, with niceness NICE.
LANES = $(MAKE) --no-print-directory -k -j2 foreground background

.PHONY: foreground background
foreground:
	+@.ci/stages $(FOREGROUND)
background:
	+@nice -n $(NICE) .ci/stages $(BACKGROUND)

.PHONY: test
test: servers compile ## unit tests, a short simulation and the main real-server tests
	+@$(LANES) NICE=0 FOREGROUND='integration-main' BACKGROUND='unit sim-short'

# The packaging tests run builds, so they do not overlap with the real-server tests.
.PHONY: test-rest
test-rest: servers compile-rest ## lint, the API check, packaging and the other real-server tests
	+@$(LANES) NICE=19 FOREGROUND='integration-rest integration-clients test-tools test-packaging' \
		BACKGROUND='lint api workflows mod-tidy counts unit-long'

.PHONY: test-all
test-all: clients ## test, then test-rest: everything that CI runs
	@status=0; for tier in test test-rest; do $(MAKE) --no-print-directory $$tier || status=1; done; exit $$status

# The nightly workflow runs each part as a job.
PARTS := race invariants model fuzz planted sim-long sim-soak cross-all vulncheck packages-equal bench-smoke bench-quick \
	matrix matrix-rest portable frameworks timing comparisons soak stress restarts differential outages power-cuts transfers moments chaos chaos-delay kubernetes

.PHONY: nightly nightly-parts
nightly: ## the tests that are too slow for CI; PARTS='race fuzz' selects
	+@servers=$${GOSENTINEL_TEST_SERVERS:-$$(.ci/matrix-servers)} && GOSENTINEL_TEST_SERVERS=$$servers .ci/stages $(PARTS)
nightly-parts: ## list the parts of make nightly
	@echo $(PARTS)

.PHONY: check
check: lint api mod-tidy invariants race counts mutants test-tools test-packaging ## lint and the tests of all modules except integration

.PHONY: integration
integration: clients integration-main integration-rest integration-load ## CI's tests on real processes, plus the frameworks and a short stress run

.PHONY: short
short: sim-long fuzz bench-smoke bench-quick ## short runs of the simulator, the fuzz tests and the benchmarks

# STAGE starts the recipe of a stage, which is one shell command, and prints its duration.
STAGE = @trap 'exit 130' INT TERM; trap 'status=$$?; [ $$status = 0 ] && result=passed || result=FAILED; echo "stage $@ $$result in $$SECONDS s"' EXIT;
# EACH defines `each COMMAND`, which records a failure in $failed so that the stage can continue.
EACH = failed=0; each() { "$$@" || failed=1; };
# The lint stage runs go vet, so go test need not.
TEST_FLAGS = -count=1 -vet=off -timeout 30m $(VERBOSE)
# Trades memory for CPU time in compilers, linters and simulations.
FEWER_GCS := GOGC=400

# A compiler that runs beside a test can make it miss a deadline, so each tier compiles first.
# go list -export compiles without linking. Tests named TestBuild* build further binaries.
.PHONY: compile compile-rest
compile: ## build the program, the released binaries and the tests of make test
	$(STAGE) set -e; export $(FEWER_GCS); \
	$(MAKE) --no-print-directory build; \
	go list -export -test ./... >/dev/null; \
	go list -C integration -export -test . ./synchronous $(MAIN_PACKAGES) >/dev/null; \
	$(INTEGRATION) -run '^TestBuild' ./fixture

compile-rest: compile ## also build the tests of make test-rest
	$(STAGE) set -e; export $(FEWER_GCS); \
	for module in $(MODULES); do go list -C $$module -export -test ./... >/dev/null; done; \
	go list -C packaging -export github.com/goreleaser/nfpm/v2/cmd/nfpm >/dev/null; \
	go list -C tools -export honnef.co/go/tools/cmd/staticcheck >/dev/null; \
	$(INTEGRATION) -run '^TestBuild' .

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

.PHONY: workflows
workflows: ## check the GitHub workflows with actionlint
	$(STAGE) actionlint=$$(.ci/tool actionlint actionlint=1.7) && "$$actionlint" .github/workflows/*.yml

.PHONY: mod-tidy
mod-tidy: ## check that go.mod and go.sum of all modules are tidy
	$(STAGE) $(EACH) for module in $(MODULES); do each go mod tidy -C $$module -diff; done; exit $$failed

# These tests count work, so they skip themselves when invariant checks are compiled in.
COUNTING := TestNoStepGrows|MassFigure
# The longest simulations. The invariants stage runs them.
SIMULATIONS := ^Test(Seeds|CrashPoints|StateIsWhole|FailoversWithAndWithoutProxies|SettableValuesLoad|NoMoreAttemptsThanOriginalsWithoutAReplica)$$
# Exhaustive searches, which unit-long runs.
SEARCHES := ^Test(AcceptedFailoverSurvivesRecordChange|NoOrderOfEventsLosesAWrite|TheModelFindsDefects)$$

# The default temporary directory of macOS is too long for Unix socket paths, and is behind a symbolic link.
ifeq ($(shell uname),Darwin)
export TMPDIR := /private/tmp
endif

.PHONY: unit
unit: ## the program's tests with -short; needs only Go
	$(STAGE) go test $(TEST_FLAGS) -short -skip '$(COUNTING)|$(SIMULATIONS)|$(SEARCHES)' ./...

# .ci/summary reports a test that is missing from this list.
SKIPPED_WHEN_SHORT := ^Test(RescueOfManyShards|CipherListsMatchOpenSSL|OutageCostIsLinear|ExemptionCounts)$$

.PHONY: unit-long
unit-long: ## the slow tests that make unit leaves out, except the longest simulations
	$(STAGE) $(FEWER_GCS) go test $(TEST_FLAGS) -run '$(SEARCHES)|$(SKIPPED_WHEN_SHORT)' ./guard ./sentinel ./internal/testkit/sim ./internal/sys/tlsconf

.PHONY: invariants
invariants: ## all tests of the pure packages, with invariant checks after each step
	$(STAGE) $(FEWER_GCS) go test $(TEST_FLAGS) -tags invariants $(PURE) ./internal/daemon/trace

.PHONY: race
race: ## all tests of the other packages, with the race detector
	$(STAGE) CGO_ENABLED=1 go test $(TEST_FLAGS) -race -skip '^Test(StateIsWhole|Repository)$$' $$(go list ./... | grep -vxF "$$(printf 'gosentinel%s\n' $(PURE:.%=%))")

.PHONY: counts
counts: ## the tests that count the core's work per step
	$(STAGE) go test $(TEST_FLAGS) -run '$(COUNTING)' ./sentinel ./internal/testkit/sim

# Each mutant needs a build of the core, so this runs only those that tools/hunt
# marks with ci. make planted runs all of them.
.PHONY: mutants
mutants: ## check that the tests detect a sample of the mutants
	$(STAGE) $(FEWER_GCS) go test -C tools $(TEST_FLAGS) ./hunt

.PHONY: model
model: ## check the model of synchronous mode with Spin
	$(STAGE) model/check

.PHONY: test-tools
test-tools: servers ## the tests of the other tools, and that each mutant's edit still applies
	$(STAGE) go test -C tools $(TEST_FLAGS) -skip '^TestDefectsAreFound$$' $$(go list -C tools ./... | grep -v '/apicheck$$')

.PHONY: test-packaging
test-packaging: ## the tests of the packages and deployment files
	$(STAGE) go test -C packaging $(TEST_FLAGS) ./...

# The main real-server tests are MAIN_PACKAGES and the MAIN_TESTS of two other packages.
# They must pass on every supported server. All other tests run in integration-rest.
MAIN_PACKAGES := ./proxy ./cluster ./conformance ./restarts
MAIN_TESTS := ^Test(TakeoverAndRollback|RollingReplacementAndReturn|MixedQuorum|ThreeSentinelsFailOver|CrashWhileReplicationStalls|EveryDataTypeSurvivesABackup)$$
# These saturate the CPU, so no other test with deadlines runs at the same time.
LOAD_PACKAGES := ./clients ./soak ./stress
# A target that uses INTEGRATION depends on build, or passes another binary with -sentinel.
INTEGRATION = GOSENTINEL_TEST_BINARY="$(CURDIR)/$(BIN)" go test -C integration $(TEST_FLAGS) -parallel 10
# MAIN defines `main SERVER [FLAGS]`, which runs them on one server. MAIN_TESTS mostly wait, so they
# overlap with the packages, and their output is printed afterwards.
MAIN = main() ( \
	export GOSENTINEL_TEST_DEFAULT=$$1; shift; log=$$(mktemp); status=0; \
	$(INTEGRATION) -run '$(MAIN_TESTS)' . ./synchronous ./transfer "$$@" >"$$log" 2>&1 & \
	$(INTEGRATION) -p 3 $(MAIN_PACKAGES) "$$@" || status=1; \
	wait $$! || status=1; cat "$$log"; rm "$$log"; exit $$status );

.PHONY: integration-main
integration-main: servers build ## migration, mixed-quorum, proxy, conformance, cluster, supervisor and lost-write tests on the server on PATH
	$(STAGE) $(MAIN) main "$${GOSENTINEL_TEST_DEFAULT:-PATH}"

# PORTABLE defines `run_on BINARY ARGUMENTS`, which runs integration tests on a prebuilt program.
# Only the program is rebuilt, so the tests come from the build cache of the other stages.
PORTABLE = run_on() { $(INTEGRATION) "$${@:2}" -args -sentinel "$(CURDIR)/$$1"; };
ONE_FAILOVER := -run '^TestThreeSentinelsFailOver$$' .
# The packages whose tests depend on the backend of internal/sys/epoll.
POLLING := ./internal/sys/epoll ./internal/daemon/link ./internal/daemon/listener ./internal/proxy/sockets ./internal/proxy/engine

.PHONY: portable portable-poll portable-short portable-386
portable: portable-short portable-poll portable-386 ## the main real-server tests on the poll(2) backend, and a failover as linux/386

portable-poll: servers compile
	$(STAGE) $(MAIN) go build -tags poll -o $(BIN)-poll ./cmd/redis-sentinel && \
	main "$${GOSENTINEL_TEST_DEFAULT:-PATH}" -args -sentinel "$(CURDIR)/$(BIN)-poll"

portable-386: servers
	$(STAGE) $(PORTABLE) GOARCH=386 go build -o $(BIN)-386 ./cmd/redis-sentinel && run_on $(BIN)-386 $(ONE_FAILOVER)

portable-short: servers ## the socket tests and one failover on the poll(2) backend
	$(STAGE) $(EACH) $(PORTABLE) each go test $(TEST_FLAGS) -short -tags poll $(POLLING); \
	go build -tags poll -o $(BIN)-poll ./cmd/redis-sentinel || exit; \
	each run_on $(BIN)-poll $(ONE_FAILOVER); exit $$failed

PLATFORMS := darwin/arm64 freebsd/amd64 linux/386

.PHONY: cross cross-all
cross-all: PLATFORMS += linux/arm
cross-all: WITH_TESTS := yes
cross: ## compile the program for PLATFORMS='darwin/arm64 freebsd/amd64 linux/386'
cross-all: ## the same and linux/arm, plus the unit tests and the demo for macOS
cross cross-all:
	$(STAGE) $(EACH) export $(FEWER_GCS); for platform in $(PLATFORMS); do \
		echo "compiling for $$platform"; \
		export GOOS=$$(dirname $$platform) GOARCH=$$(basename $$platform); \
		each go list -export ./cmd/... >/dev/null; \
		if [ -n "$(WITH_TESTS)" ] && [ $$GOOS = darwin ]; then \
			each go list -export -test ./... >/dev/null; \
			each go list -C tools -export ./demo >/dev/null; \
		fi; \
	done; exit $$failed

.PHONY: matrix
matrix: compile ## integration-main on each server in GOSENTINEL_TEST_SERVERS
	$(STAGE) $(EACH) $(MAIN) IFS=: read -ra folders <<<"$$GOSENTINEL_TEST_SERVERS"; \
	[ $${#folders[@]} -gt 0 ] || echo "skipped: GOSENTINEL_TEST_SERVERS lists no servers"; \
	for folder in "$${folders[@]}"; do echo "server: $$folder"; each main "$$folder"; done; exit $$failed

# The other packages. ./versions tests the differences between servers, so it always uses all of them.
# ./production takes the longest, so it starts first.
REST_PACKAGES = ./production $$(go list -C integration ./... | \
	grep -vxF "$$(printf 'gosentinel/integration%s\n' $(patsubst .%,%,$(MAIN_PACKAGES) $(LOAD_PACKAGES) ./production ./versions))")
# Only matrix-rest runs these: the dashboard with 3,000 masters, a check of recorded Redis output
# that does not involve gosentinel, long operations on hosts, and the production guide on a second server.
NIGHTLY_TESTS := ^TestFleet$$|^TestSeededMoments$$|^TestConfigOfTheOriginal$$|^TestReplaceADeadHost$$|^Test(UpgradeAndRollBackAGroup|DualChannelReplication|ApplyWaitsForSlowLoads|RollbackKeepsANewerServer|GroupOfThePreviousRelease|LostDirectoryAndCA|ConvertAndRemoveAGroup|BackupGuideOnABadDay|ImportFromLoopbackOnAReplica)$$|^TestProductionGuide$$/^valkey$$

.PHONY: integration-rest
integration-rest: servers build ## the other tests on real processes, except those that generate load
	$(STAGE) $(EACH) \
	GOSENTINEL_TEST_DEFAULT=$${GOSENTINEL_TEST_DEFAULT:-PATH} $(INTEGRATION) -p 3 -parallel 16 -skip '$(MAIN_TESTS)|$(NIGHTLY_TESTS)' $(REST_PACKAGES) || failed=1; \
	$(INTEGRATION) ./versions || failed=1; exit $$failed

.PHONY: matrix-rest
matrix-rest: servers compile-rest ## the same and NIGHTLY_TESTS, with the repeats on every server
	$(STAGE) $(INTEGRATION) -p 2 -skip '$(MAIN_TESTS)' $(REST_PACKAGES)

.PHONY: timing
timing: servers compile-rest ## check the durations that fixture.Measured otherwise only logs; needs an idle machine
	$(STAGE) $(INTEGRATION) -p 1 -parallel 6 . ./cluster ./partition -args -timing

.PHONY: integration-clients frameworks integration-load
integration-clients: servers build ## client libraries through failovers
	$(STAGE) $(INTEGRATION) -parallel 6 -skip '^TestFrameworks' ./clients

frameworks: servers build ## application frameworks through the proxy
	$(STAGE) $(INTEGRATION) -run '^TestFrameworks' ./clients

integration-load: servers build ## both of these, and the stress tests with small numbers
	$(STAGE) $(INTEGRATION) -p 1 -parallel 6 ./clients ./stress

SIMULATE = $(FEWER_GCS) go test -count=1 -vet=off -timeout 120m $(VERBOSE) ./internal/testkit/sim -run '^Test(Sync|Restart)?Seeds$$' -args $(if $(SEED),-seed $(SEED),-seeds $(SEEDS) -first $(FIRST)) $(SIM_FLAGS)

.PHONY: sim-short sim-long
sim-short: SEEDS := 100
sim-long: SEEDS := 500
sim-long: SIM_FLAGS := -sync-seeds 100
sim-short: ## 100 random simulations, plus 10 in synchronous mode and 20 restart runs
sim-long: ## 500 random simulations, plus 100 in synchronous mode and 100 restart runs
sim-short sim-long:
	$(STAGE) $(SIMULATE)

.PHONY: sim
sim: ## run SEEDS=200 random simulations starting at FIRST=1, or only SEED=42
	$(SIMULATE)

.PHONY: fuzz
fuzz: ## every fuzz test for FUZZTIME=3000x inputs, or a time such as 10m
	$(STAGE) $(EACH) for dir in $$(grep -rlE '^func Fuzz' --include=*_test.go . | xargs -n1 dirname | sort -u); do \
		for name in $$(grep -hoE '^func Fuzz[A-Za-z0-9]+' $$dir/*_test.go | sed 's/func //'); do \
			each go test -C $$dir -vet=off -run '^$$' -fuzz "^$$name\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 20x; \
		done; \
	done; exit $$failed

BENCHTIME := 1s
.PHONY: bench-packages bench-smoke
bench-smoke: BENCHTIME := 20ms
# Setting up this size takes longer than all other benchmarks of the core together.
bench-smoke: BENCH_FLAGS := -skip BenchmarkStep/instances=100000
bench-packages: ## benchmarks of the packages, BENCHTIME=1s each
bench-smoke: ## the same for 20 ms each, to check that they run
bench-packages bench-smoke:
	$(STAGE) for module in . tools; do \
		go test -C $$module -vet=off -run '^$$' -bench . -benchmem -benchtime $(BENCHTIME) $(BENCH_FLAGS) ./... || exit 1; \
	done | grep -v 'no test files'

BENCH := bin/bench
.PHONY: bench-build
bench-build: build servers
	go build -C tools -o ../$(BENCH) ./bench

.PHONY: bench
bench: bench-build ## compare with the Sentinel on PATH and write docs/reference/benchmarks.csv
	$(BENCH) -sentinel $(BIN) -out docs/reference

.PHONY: bench-quick
bench-quick: bench-build ## a one-minute check that the benchmarks run; writes nothing
	$(STAGE) $(BENCH) -sentinel $(BIN) -quick

.PHONY: bench-failover
bench-failover: bench-build ## failover times only, RUNS=20 of each fault
	$(BENCH) -sentinel $(BIN) -rows failover -runs $(RUNS)

.PHONY: bench-cluster
bench-cluster: bench-build ## Redis Cluster recovery times: unassisted and with Sentinels
	$(BENCH) -sentinel $(BIN) -rows cluster

MEGABYTES := 100,1000
.PHONY: bench-availability
bench-availability: build servers ## pauses of an init group and of Valkey's Sentinel at MEGABYTES=100,1000, and TLS throughput; needs root
	servers=$${GOSENTINEL_TEST_SERVERS:-$$(.ci/matrix-servers)} && GOSENTINEL_TEST_SERVERS=$$servers \
		$(INTEGRATION) -timeout 0 -v -run '^$$' -bench . -benchtime 1x ./availability -args -megabytes $(MEGABYTES)

MINUTES := 30
.PHONY: soak
soak: servers ## random faults on real processes under load and -race for MINUTES=30; SEED=42 repeats a run
	CGO_ENABLED=1 go test -C integration -count=1 -timeout $$(( 2 * $(MINUTES) + 30 ))m -v ./soak -args -minutes $(MINUTES) -crowds 13 -seed $(or $(SEED),$$(date +%s))

.PHONY: stress
stress: servers ## run the stress tests at full size and print their measurements
	go test -C integration -count=1 -timeout 30m -v ./stress -args -full

FAULTS := 900
DELAY := 0
PARALLEL := 4
.PHONY: chaos
chaos: servers ## check synchronous mode under FAULTS=900 faults, restarts and upgrades on Redis 7.0, Redis 8 and Valkey 9; DELAY=20ms adds a round trip; SEED=42 repeats a run
	servers=$${GOSENTINEL_TEST_SERVERS:-$$(.ci/matrix-servers)} && GOSENTINEL_TEST_SERVERS=$$servers \
		go test -C integration -count=1 -timeout 0 -parallel $(PARALLEL) -v ./chaos -args -faults $(FAULTS) -delay $(DELAY) -seed $(or $(SEED),0) -logs "$(CURDIR)/bin/chaos/delay-$(DELAY)"

.PHONY: chaos-delay
chaos-delay: ## the same with DELAY=20ms, at which barriers overlap
	@$(MAKE) --no-print-directory chaos DELAY=20ms

CUTS := 50
.PHONY: outages power-cuts
outages: build servers ## long network faults, stalled disks and cold starts on real file systems; needs root
	servers=$${GOSENTINEL_TEST_SERVERS:-$$(.ci/matrix-servers)} && GOSENTINEL_TEST_SERVERS=$$servers $(INTEGRATION) -v ./outages -args -long

power-cuts: build servers ## cut the power of a whole group CUTS=50 times on ext4 and XFS; SEED=42 repeats a run; needs root
	servers=$${GOSENTINEL_TEST_SERVERS:-$$(.ci/matrix-servers)} && GOSENTINEL_TEST_SERVERS=$$servers \
		$(INTEGRATION) -parallel $(PARALLEL) -v ./outages -run '^TestSeededPowerCuts$$' -args -cuts $(CUTS) -seed $(or $(SEED),$$(date +%s))

.PHONY: transfers
transfers: build servers ## backup, restore and import on every server, with each fault at each step
	servers=$${GOSENTINEL_TEST_SERVERS:-$$(.ci/matrix-servers)} && GOSENTINEL_TEST_SERVERS=$$servers $(INTEGRATION) ./transfer -args -every-fault

MOMENTS := 50
.PHONY: moments
moments: build servers ## restore MOMENTS=50 seconds of the journal across faults on every server; SEED=42 repeats a run; needs root
	servers=$${GOSENTINEL_TEST_SERVERS:-$$(.ci/matrix-servers)} && GOSENTINEL_TEST_SERVERS=$$servers \
		$(INTEGRATION) -v ./outages -run '^TestSeededMoments$$' -args -moments $(MOMENTS) -seed $(or $(SEED),$$(date +%s))

RESTARTS :=
.PHONY: restarts
restarts: servers ## compare with Valkey's Sentinel which copy of the data survives restarts; RESTARTS='-sets base' selects
	rm -rf bin/restarts
	servers=$${GOSENTINEL_TEST_SERVERS:-$$(.ci/matrix-servers)} && GOSENTINEL_TEST_SERVERS=$$servers \
		go test -C integration -count=1 -timeout 0 -v ./bestcopy -run '^TestBestCopyServes$$' \
		-args -sets all -peer -logs "$(CURDIR)/bin/restarts" $(RESTARTS)

DIFFERENTIAL :=
.PHONY: differential
differential: SEEDS := 100
differential: build servers ## compare with each server's own Sentinel under SEEDS=100 random fault sequences; SEED=17,49 selects
	rm -rf bin/differential
	$(STAGE) $(EACH) servers=$${GOSENTINEL_TEST_SERVERS:-$$(.ci/matrix-servers)} || exit; export GOSENTINEL_TEST_SERVERS=$$servers; \
	[ -n "$(SEED)" ] || each env $(INTEGRATION) -parallel 24 ./differential -skip '^TestNoWorseThanPeer$$' -args -long $(DIFFERENTIAL); \
	each env $(INTEGRATION) -timeout 0 -v ./differential -run '^TestNoWorseThanPeer$$' \
		-args -seeds $(or $(SEED),$(FIRST)-$$(( $(FIRST) + $(SEEDS) - 1 ))) -logs "$(CURDIR)/bin/differential" $(DIFFERENTIAL); exit $$failed

KUBERNETES :=
.PHONY: kubernetes
kubernetes: build servers ## run the Helm chart through operations and faults on a cluster that this target creates
	servers=$${GOSENTINEL_TEST_SERVERS:-$$(.ci/matrix-servers)} && GOSENTINEL_TEST_SERVERS=$$servers \
		go test -C integration -count=1 -timeout 0 -v ./kubernetes -args -create -sentinel "$(CURDIR)/$(BIN)" -logs "$(CURDIR)/bin/kubernetes" $(KUBERNETES)

.PHONY: partitions
partitions: build servers ## compare gosentinel with Redis Sentinel in every network partition and print a table
	go test -C integration -count=1 -timeout 60m -v ./partition -run 'Table$$' -args -all

.PHONY: comparisons
comparisons: servers ## compare random requests, configuration files and proxy sessions with Redis, and kill Sentinels at random, using new seeds
	go test -C integration -count=1 -timeout 60m . -run 'Test(RandomRequests|Starts)AgainstTheOriginal' -parallel 10 \
		-args -seed 0 -requests 50000 -config-seed 0 -configs 5000
	go test -C integration -count=1 -timeout 60m ./conformance -args -seed 0 -rounds 20 -switchovers 10
	go test -C integration -count=1 -timeout 60m . -run '^TestRestartAtAnyMoment$$' -args -restart-seed $$(date +%s)

.PHONY: vulncheck
vulncheck: ## check the program and its dependencies against the Go vulnerability database
	go run golang.org/x/vuln/cmd/govulncheck@latest ./...

PLANTED :=
.PHONY: planted
planted: ## check that a test or one of SEEDS=200 simulations detects each mutant; PLANTED=-every-seed counts those that do
	$(FEWER_GCS) go test -C tools -count=1 -timeout 0 -v ./hunt -run '^TestDefectsAreFound$$' -args -mutants all -seeds $(SEEDS) $(PLANTED)

.PHONY: sim-soak
sim-soak: ## run simulations with new seeds for one hour, and report every one that fails; SOAK_FIRST=<seed> repeats a run
	$(STAGE) $(EACH) first=$(or $(SOAK_FIRST),$$(date +%s)); \
	while [ $$SECONDS -lt 3600 ]; do \
		each $(MAKE) --no-print-directory sim SEED= SEEDS=500 FIRST=$$first; \
		first=$$(( first + 500 )); \
	done; exit $$failed

.PHONY: replay
replay: build ## replay the trace FILE=<path>
	$(BIN) replay $(FILE)

.PHONY: rewrite
rewrite: ## regenerate the scenario transcripts; review the diff as code
	go test -count=1 ./sentinel -rewrite
