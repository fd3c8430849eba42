GO       ?= go
FUZZTIME ?= 30s
ROUNDS   ?= 3
PACKAGES ?= ./...
CASES    ?= .
RUNS     ?= 3
AT_ONCE  ?= 4
TARGETS  ?= linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 windows/amd64
IMAGE    ?= keyspread
DOCKER   ?= docker
VERSION  ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo unknown)
SHA256   ?= $(if $(shell command -v sha256sum),sha256sum,shasum -a 256)

# The linters have their own module, so that programs that import keyspread do not inherit their versions.
tool = $$($(GO) tool -C $(CURDIR)/.ci/tools -n $(1))

# The payments example has its own module for the same reason.
PAYMENTS = bench/consumer/examples/payments

# The root package of bench/results/peers links DuckDB, which needs a C compiler. These packages do not.
PEERS_WITHOUT_CGO = ./partitioners ./claims

# make lint runs all of go vet. The smaller selection of go test would analyse every dependency again.
GO_TEST = $(GO) test -vet=off

# packages_with lists the packages of the main module in which a line matches a pattern, in files such as *_test.go.
packages_with = $$($(GO) list -f '{{.Dir}}' ./... | while read -r dir; do \
	if grep -qsE '$(1)' "$$dir"/$(2); then echo ".$${dir\#"$(CURDIR)"}"; fi; done)

# Compiling takes longer than the tests do, and nobody attaches a debugger to what make builds.
export GOFLAGS := $(filter-out -gcflags=all=-dwarf=false,$(shell $(GO) env GOFLAGS)) -gcflags=all=-dwarf=false

# Tests, the linker and the linter make much garbage, so this saves up to a quarter of their time.
test test-random test-long test-nightly race race-nightly golden lint: export GOGC ?= 400

# Tests are quick unless they are asked for more. See bench/testsupport/testmode.
test-long race fidelity record-lag results measure-dedup golden: export KEYSPREAD_LONG = 1
test-nightly race-nightly test-spark: export KEYSPREAD_NIGHTLY = 1

# make race takes the consumer, the dedup stores and the journal of redrive.
RACE = ./bench/consumer/... ./bench/dedup/... ./cmd/keyspread/internal/redrivecmd/journal

# make race-nightly takes the packages that start goroutines or synchronise them. It leaves out the planner, whose tests
# are mostly arithmetic. The tests of package apitest run the planner's background simulations.
CONCURRENT = $$(echo "$(call packages_with,^[[:space:]]+go [a-z]|\.Go[^A-Za-z]|"(golang.org/x/)?sync["/],*.go)" | grep -vFx ./bench/plan) \
	./bench/internal/apitest

# The tests in these packages compare measured times with predicted ones, so they get the processor first.
FIDELITY = ./cmd/keyspread/internal/kafka/fidelity
KAFKA_TIMED = $(FIDELITY) ./cmd/keyspread/internal/simulatecmd/verify
KAFKA_FLAGS = -vet=off -tags kafka -count 1 -timeout 30m
KAFKA_TEST = $(GO) test $(KAFKA_FLAGS)
WITH_KAFKA = $(GO) run ./bench/testsupport/servertest/withkafka $(MAKE) --no-print-directory -k

# matched runs a go test that selects tests by name. It fails if none has that name, whereas go test would pass.
matched = output=$$($(1) 2>&1); status=$$?; echo "$$output"; [ $$status = 0 ] && ! echo "$$output" | grep -q 'no tests to run'

.PHONY: help demo build dist jar image test test-random test-long test-nightly test-peers test-kafka kafka-rollout kafka-crash \
	kafka-consumer test-kafka-nightly kafka-loop kafka-waiting kafka-timed kafka-others kafka-payments kafka-libraries \
	race race-nightly fuzz bench speed results measure-dedup test-platforms test-release test-image test-spark \
	test-browser test-browser-nightly fidelity record-lag bench-memory bench-ci bench-nightly bench-check speed-commands \
	vectors golden lint

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / {printf "  make %-20s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

# These are the two examples of the README.
DEMO_HOT_USER  = users=5000,top-key=25%,others=equal --partitions 12 --rate 6000/s --consumer-rate 1000/s
DEMO_NEW_TOPIC = users=200k,top-key=2% --rate 1000/s --processing-time 5ms

# announce prints the heading of a step, and a line about its example.
announce = @printf '\n\n=== %s ===\n%s\n\n$$ ' $(1) $(2)

demo: build ## run four examples, and write their charts and a design review to out/
	@mkdir -p out
	$(call announce,'1 of 4: Where do real keys land?',"Each record is a real US flight. Its key is the airport of departure.")
	bin/keyspread spread example:airports --partitions 12
	$(call announce,'2 of 4: What helps against a hot key?','The topic peaks at 6000 records/s. One user sends 25% of that and the others send equal shares.')
	bin/keyspread simulate $(DEMO_HOT_USER)
	$(call announce,'3 of 4: Which charts show that in a design review?','This is the same traffic as in step 2.')
	bin/keyspread plot $(DEMO_HOT_USER) --output out/plots
	$(call announce,'4 of 4: How many partitions does a new topic need?','It will peak at 1000 records/s. The busiest of its users sends 2% of that.')
	bin/keyspread plan $(DEMO_NEW_TOPIC) --output out/review.html
	@printf '\n\n=== Done ===\n'
	@echo 'Open out/plots/index.html for the charts of step 3, and out/review.html for the plan of step 4.'

build: ## build bin/keyspread
	$(GO) build -o bin/keyspread ./cmd/keyspread

dist: ## build binaries for Linux, macOS and Windows, and the Java partitioner if a JDK and Maven are present, in dist/
	rm -rf dist
	for target in $(TARGETS); do \
		os=$${target%/*} arch=$${target#*/} suffix=; [ $$os != windows ] || suffix=.exe; \
		CGO_ENABLED=0 GOOS=$$os GOARCH=$$arch $(GO) build -trimpath -ldflags '-s -w -X main.release=$(VERSION)' \
			-o dist/keyspread-$(VERSION)-$$os-$$arch$$suffix ./cmd/keyspread || exit 1; \
	done
	@if ! javac -version >/dev/null 2>&1; then echo 'skipped the Java partitioner: install JDK 25 and Maven 3.10'; \
	elif ! command -v mvn >/dev/null; then echo 'skipped the Java partitioner: there is a JDK, but Maven is missing'; \
	else $(MAKE) --no-print-directory jar; fi
	cp LICENSE dist
	cd dist && $(SHA256) keyspread-* > SHA256SUMS

jar: ## build only the Java partitioner, in dist/; needs JDK 25 and Maven 3.10
	mvn -B -q -f partition/deploy/java -Drevision=$(VERSION) package
	mkdir -p dist
	cp partition/deploy/java/target/keyspread-partitioner.jar dist/keyspread-partitioner-$(VERSION).jar

image: ## build the container image IMAGE from the binaries of make dist; needs Docker
	$(DOCKER) build -f .github/Dockerfile --build-arg VERSION=$(VERSION) -t $(IMAGE):$(VERSION) dist

test: ## run the quick tests, as go test ./... does; they start no server
	$(GO_TEST) ./...

test-random: ## run the quick tests with random seeds; repeat a failure with RAPID_SEED=N
	RAPID_SEED=0 $(GO_TEST) -count 1 ./...
	RAPID_SEED=0 KEYSPREAD_LONG=1 $(GO_TEST) -count 1 -run 'TestReplaySafety' ./cmd/keyspread/internal/redrivecmd/journal -rapid.checks 2000
	$(call matched,RAPID_SEED=0 KEYSPREAD_LONG=1 $(GO_TEST) -count 1 -run '^TestEveryFormOfAQuestion' ./cmd/keyspread)

test-long: ## run the tests that make test skips or makes smaller; needs git, Python 3.15 and the servers of .ci/services
	$(GO) test -C .ci/tools -vet=off ./...
	long=$$($(call tool,longtests) .) && $(GO_TEST) -timeout 30m $$long

test-nightly: ## run the tests of PACKAGES at their largest size; needs what test-long needs
	$(GO_TEST) -timeout 90m $(PACKAGES)

test-peers: ## check the benchmarks that compare keyspread with other libraries
	$(GO) test -C bench/results/peers -vet=off $(PEERS_WITHOUT_CGO)

test-platforms: ## compile the tests for other systems, and run those of the hashes without assembly
	GOOS=windows GOARCH=386 $(GO) vet ./...
	GOOS=darwin GOARCH=arm64 $(GO) vet ./bench/testsupport/servertest
	$(GO_TEST) -short -tags purego ./partition/internal/bulkhash ./partition/keytable

test-release: ## check make dist, and go install of the last commit; needs JDK 25 and Maven 3.10
	.ci/release-test

test-image: image ## after make dist, check that the image reports its version and can write a review
	$(DOCKER) run --rm $(IMAGE):$(VERSION) --version | grep -Fx 'keyspread version $(VERSION)'
	$(DOCKER) run --rm $(IMAGE):$(VERSION) plan kafka://demo/orders -o review.html

test-kafka: ## follow printed steps and crash a consumer on Apache Kafka; needs JDK 25, Maven 3.10, Python 3.15, Redis and Postgres
	$(WITH_KAFKA) -j 3 kafka-rollout kafka-crash kafka-consumer

# The first test compares measured times with predicted ones, so it gets the processor first.
kafka-rollout:
	$(call matched,$(KAFKA_TEST) -run '^TestKafkaLoop$$/^plan-partitions$$' $(FIDELITY))
	$(call matched,nice -n 5 $(KAFKA_TEST) -run '^TestKafkaJava$$/^(SamePlans|Producer)$$' ./partition/deploy)

kafka-crash:
	$(call matched,nice -n 5 $(GO) test -C $(PAYMENTS) $(KAFKA_FLAGS) -run '^TestKafkaCrashesWithThreads$$' .)

kafka-consumer:
	$(call matched,nice -n 5 $(KAFKA_TEST) -run '^TestKafka' ./bench/consumer)

test-kafka-nightly: ## run all tests against Apache Kafka; needs what test-kafka needs, and OpenSSL
	$(WITH_KAFKA) -j 1 kafka-loop kafka-waiting kafka-libraries

# This test runs about ten JVMs, which fill two cores. Beside it, a broker at a lower priority needs minutes to start.
kafka-loop:
	$(KAFKA_TEST) -run '^TestKafkaLoop$$' $(FIDELITY)

# The other tests mostly wait, so three groups of them run side by side on one broker.
kafka-waiting:
	$(MAKE) --no-print-directory -k -j 3 kafka-timed kafka-others kafka-payments

kafka-timed:
	$(KAFKA_TEST) -p 1 -run '^TestKafka' -skip '^TestKafkaLoop$$' $(KAFKA_TIMED)

kafka-others:
	nice -n 5 $(KAFKA_TEST) -p 2 -run '^TestKafka' \
		$$(echo "$(call packages_with,^//go:build kafka,*_test.go)" | grep -vFx $(addprefix -e ,$(KAFKA_TIMED)))

kafka-payments:
	nice -n 5 $(GO) test -C $(PAYMENTS) $(KAFKA_FLAGS) . -payments 100000

kafka-libraries:
	$(call matched,$(KAFKA_TEST) -run '^TestJavaLibraries$$' ./bench/consumer/deadletter/headers)
	$(call matched,KEYSPREAD_NIGHTLY=1 $(KAFKA_TEST) -run '^TestPlansHoldForJavaGroups$$' ./cmd/keyspread)

test-spark: ## compare the Spark job with scan, and run the SQL query on Spark; needs JDK 25, Maven 3.10 and Python 3.15
	$(GO_TEST) -tags spark -count 1 -timeout 20m -run '^TestSparkAgrees' ./cmd/keyspread

test-browser: ## test one page of each kind in Chromium; needs Node.js 26
	$(GO) test -C reports/html/browser -vet=off -count 1 .

test-browser-nightly: ## test all pages in Chromium; SCREENSHOTS=DIR saves them
	$(GO) test -C reports/html/browser -vet=off -count 1 -timeout 30m . -all -screenshots '$(abspath $(SCREENSHOTS))'

fidelity: ## measure the CASES with Java clients, RUNS times and AT_ONCE at a time, and update the accuracy table
	$(GO) test -tags kafka -count 1 -v -timeout 3h -run '^TestFidelity$$' ./cmd/keyspread/internal/kafka/fidelity \
		-cases '$(value CASES)' -runs $(RUNS) -concurrent $(AT_ONCE)
	$(GO) test ./cmd/keyspread/internal/kafka/fidelity -update

record-lag: ## record the lag situations in CASES for make test, in five minutes, and update the accuracy table
	$(KAFKA_TEST) -run '^TestRecordLag$$/$(value CASES)' ./cmd/keyspread/internal/kafka/fidelity
	$(GO) test ./cmd/keyspread/internal/kafka/fidelity -update

race: ## run the tests of the consumer and the stores with the race detector; needs Redis and Postgres
	$(GO_TEST) -race -short $(RACE)
	$(call matched,$(GO_TEST) -race -run '^TestStore$$' ./bench/dedup/redis ./bench/dedup/postgres)

race-nightly: ## run the tests of all concurrent packages with the race detector, except those that need a server
	$(GO_TEST) -race -short -timeout 1h $(CONCURRENT)

fuzz: ## run each fuzz target for FUZZTIME
	@sh .ci/fuzz $(FUZZTIME)

# A disk changes its speed from minute to minute. With rounds, that shows as a range for all stores, whereas -count would
# make one store look slow. With -cpu 1, a time is the latency of one call. After a line FAIL, compare refuses the file.
bench: build ## benchmark the strategies and the dedup stores in ROUNDS of two minutes, and write out/bench.html
	@mkdir -p out && rm -f out/bench.html && cp bench/results/notes.txt out/bench.txt
	@for round in $$(seq $(ROUNDS)); do \
		echo "Round $$round of $(ROUNDS)"; \
		$(GO_TEST) -run '^$$' -bench '^Benchmark(Strategy|Dedup|Filter)$$' -benchtime 200ms -cpu 1 \
			./bench ./bench/dedup || { echo FAIL; break; }; \
	done | tee -a out/bench.txt
	bin/keyspread compare out/bench.txt -o out/bench.html
	@echo 'Wrote out/bench.html.'; sed -n 's/^# missing-[a-z]*: //p' out/bench.txt | sort -u

bench-ci: build ## fail if a benchmark of .keyspread-benchmarks.yaml is worse than in the commit BASE; writes a chart to out/bench
	bin/keyspread compare --base '$(or $(BASE),main)' --figures out/bench $(if $(GITHUB_ACTIONS),--github)

bench-nightly: build ## like bench-ci, for the commands on a trace of two million rows; needs Linux
	GOFLAGS="$$($(GO) env GOFLAGS) -tags=large" bin/keyspread compare --base '$(or $(BASE),main)' --count 10 --bench '^BenchmarkLargeTrace$$' \
		$(if $(GITHUB_ACTIONS),--github) ./bench/results

# make test-nightly runs the two slowest benchmarks, and checks their output too.
bench-check: build ## run each short benchmark once, and check the allocations in bench/results/allocs.txt
	$(GO_TEST) -run '^$$' -bench . -skip '^Benchmark(Strategy|Dedup)$$' -benchtime 1x $(call packages_with,^func Benchmark,*_test.go)
	@mkdir -p out
	bench/results/allocs.sh > out/allocs.txt
	bin/keyspread compare bench/results/allocs.txt out/allocs.txt --allocs-only

speed-commands: ## time whole commands beside DuckDB, for bench/results; needs a C compiler
	@mkdir -p out
	$(GO) test -C bench/results/peers -vet=off -run '^$$' -bench '^BenchmarkCommands$$' -benchtime 1x -count $(ROUNDS) -timeout 30m . > out/commands.txt
	grep -vE '^(PASS|ok)' out/commands.txt > bench/results/commands.txt

speed: speed-commands ## benchmark against peers, and then make results; needs a C compiler and what test-kafka needs
	@mkdir -p out
	bench/results/peers.sh $(ROUNDS) > out/peers.txt
	cp out/peers.txt bench/results
	$(MAKE) results

results: bench ## also update the pages in bench/results; needs Redis and Postgres
	grep -vFxf bench/results/notes.txt out/bench.txt > bench/results/bench.txt
	$(GO_TEST) ./cmd/keyspread -run '^TestResultsPage$$|^TestDocumentation$$/^README' -update

bench-memory: ## check that 50 M keys fit in 512 MB, and a million dead letters in 1 GB; needs what test-kafka needs
	$(GO) test -tags large -run '^$$' -bench '^BenchmarkMemory$$' -benchtime 1x -timeout 30m ./cmd/keyspread -keys 50000000
	$(GO) test -tags kafka -run '^$$' -bench KafkaMemory -benchtime 1x -timeout 30m ./cmd/keyspread/internal/redrivecmd

measure-dedup: ## measure the bytes per entry in Redis, Postgres and bbolt
	KEYSPREAD_MEASURE=1 $(GO) test -count 1 -v -timeout 30m -run 'BytesPerEntry' \
		./bench/dedup/redis ./bench/dedup/postgres ./cmd/keyspread/internal/dedupcmd

vectors: ## regenerate the test vectors with the real clients; needs their toolchains
	partition/testdata/clients/generate.sh
	$(GO) test -tags kafka -count 1 -run TestKafkaVectors ./partition/assignor -update

# This includes the long tests, which can exceed the default timeout of go test on a busy machine.
golden: ## regenerate golden files and documentation output; needs what test-long needs
	$(GO_TEST) -timeout 1h \
		$$(grep -rlE 'flag.Bool\("update"|/golden"|cmdtest\.Golden' --include '*_test.go' . | xargs -n 1 dirname | sort -u) -update

lint: ## run gofmt, go vet, staticcheck and actionlint, and check that the modules are tidy
	@files=$$(gofmt -l .); [ -z "$$files" ] || { echo "run gofmt -w" $$files; exit 1; }
	$(GO) vet -tags kafka,spark,large ./...
	$(call tool,staticcheck) -tags kafka,spark,large ./...
	$(GO) vet -C $(PAYMENTS) -tags kafka ./...
	cd $(PAYMENTS) && $(call tool,staticcheck) -tags kafka ./...
	$(GO) vet -C reports/html/browser ./...
	$(GO) vet -C .ci/tools ./...
	$(GO) vet -C bench/results/peers $(PEERS_WITHOUT_CGO)
	$(call tool,actionlint) .github/workflows/*.yml
	for module in . $(PAYMENTS) reports/html/browser .ci/tools bench/results/peers; do $(GO) mod tidy -C $$module -diff || exit 1; done
