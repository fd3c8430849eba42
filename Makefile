GO       ?= go
FUZZTIME ?= 30s
BENCH    ?= .
COUNT    ?= 6
ROUNDS   ?= 3
CASES    ?= .
RUNS     ?= 3
AT_ONCE  ?= 4
TARGETS  ?= linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 windows/amd64
VERSION  ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo unknown)
SHA256   ?= $(if $(shell command -v sha256sum),sha256sum,shasum -a 256)

# The linter has its own module, so that programs that import keyspread do not inherit its versions.
STATICCHECK = $$($(GO) tool -C $(CURDIR)/.ci/tools -n staticcheck)

# The payments example has its own module for the same reason.
PAYMENTS = bench/consumer/examples/payments

# Many short runs detect a slowdown on a busy machine better than a few long ones.
GATE_ROUNDS ?= 50

# Tests, the linker and the linter make much garbage, so this saves up to a quarter of their time.
test test-random test-long race lint: export GOGC ?= 400

# The race detector runs only on packages that use synchronisation.
CONCURRENT = $$($(GO) list -f '{{.ImportPath}} {{.Imports}} {{.TestImports}} {{.XTestImports}}' ./... | \
	sed -nE 's/ .*[[ /]sync[] /].*//p')

# These tests are slow under the race detector and add no concurrency of their own.
SEQUENTIAL = ^Test(Redacted|Review(Equals|Summary)|Shown|DetectionTakes|$\
	(Scripts|Documentation|Help|NoControlCharacters|Sweep|BytesPerEntry|EmbeddedScenarios|HotKeysPerWindow|$\
	PeakUtilisation|BottlenecksAreNamed|BufferBoundaries|LongJSON|ConsoleOptions|ParquetEncodings)$$)

.PHONY: help demo build dist jar test test-random test-long test-kafka race fuzz bench speed measure-dedup bench-dedup \
	test-platforms test-spark test-browser fidelity bench-scan bench-consumer bench-redrive bench-ci bench-check \
	vectors golden lint

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / {printf "  make %-16s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

demo: build ## review a real day of Wikipedia edits, and write out/review.html
	@mkdir -p out
	bin/keyspread plan example:wikipedia -p 12 --rate 6k/s --consumer-rate 1k/s --allow-reorder -o out/review.html

build: ## build bin/keyspread
	$(GO) build -o bin/keyspread ./cmd/keyspread

dist: ## build binaries for Linux, macOS and Windows, and the Java partitioner if a JDK and Maven are present, in dist/
	rm -rf dist
	for target in $(TARGETS); do \
		os=$${target%/*} arch=$${target#*/} suffix=; [ $$os != windows ] || suffix=.exe; \
		CGO_ENABLED=0 GOOS=$$os GOARCH=$$arch $(GO) build -trimpath -ldflags '-s -w -X main.release=$(VERSION)' \
			-o dist/keyspread-$(VERSION)-$$os-$$arch$$suffix ./cmd/keyspread || exit 1; \
	done
	@if ! javac -version >/dev/null 2>&1; then echo 'skipped the Java partitioner: install a JDK and Maven'; \
	elif ! command -v mvn >/dev/null; then echo 'skipped the Java partitioner: there is a JDK, but Maven is missing'; \
	else $(MAKE) --no-print-directory jar; fi
	cp LICENSE dist
	cd dist && $(SHA256) keyspread-* > SHA256SUMS

jar: ## build only the Java partitioner, in dist/; needs a JDK and Maven
	mvn -B -q -f partition/deploy/java -Drevision=$(VERSION) package
	mkdir -p dist
	cp partition/deploy/java/target/keyspread-partitioner.jar dist/keyspread-partitioner-$(VERSION).jar

test: ## run the quick tests, which start no server
	$(GO) test -short ./...

test-random: ## run the quick tests with random seeds; repeat a failure with RAPID_SEED=N
	RAPID_SEED=0 $(GO) test -short -count 1 ./...
	RAPID_SEED=0 $(GO) test -count 1 -run 'TestReplaySafety' ./bench/consumer/deadletter -rapid.checks 2000

test-long: ## run all tests at full size; needs git, Redis and Postgres (see .ci/services)
	$(GO) test -timeout 30m ./...
	$(GO) test -short -tags purego ./partition/...
	$(GO) test -C bench/peers ./partitioners ./claims
	$(MAKE) race

test-platforms: ## compile the tests for other systems, and check make dist; needs a JDK and Maven
	GOOS=windows GOARCH=386 $(GO) vet ./...
	GOOS=darwin GOARCH=arm64 $(GO) vet ./bench/servertest
	$(MAKE) dist VERSION=v0.0.0-ci
	cd dist && $(SHA256) --check SHA256SUMS
	grep -F keyspread-partitioner-v0.0.0-ci.jar dist/SHA256SUMS
	dist/keyspread-v0.0.0-ci-$$($(GO) env GOOS)-$$($(GO) env GOARCH) --version | grep -F v0.0.0-ci

test-kafka: ## run the tests against Apache Kafka; needs JDK 17, Maven, Python, OpenSSL, Redis and Postgres
	$(GO) test -tags kafka -p 1 -count 1 -timeout 20m -run '^TestKafka' \
		$$(grep -rl '^//go:build kafka' --include '*_test.go' . | grep -vF $(PAYMENTS) | xargs -n 1 dirname | sort -u)
	$(GO) test -C $(PAYMENTS) -tags kafka -count 1 -timeout 20m .

test-spark: ## run the Spark job and compare it with scan; needs JDK 17, Maven and Python
	$(GO) test -tags spark -count 1 -timeout 20m -run '^TestSpark' ./cmd/keyspread

test-browser: ## test the HTML output in Chromium; needs npm; SCREENSHOTS=DIR saves the pages
	$(GO) test -C reports/html/browser -count 1 . -screenshots '$(abspath $(SCREENSHOTS))'

fidelity: ## measure the CASES with Java clients, RUNS times and AT_ONCE at a time, and update the accuracy table
	$(GO) test -tags kafka -count 1 -v -timeout 3h -run '^TestFidelity$$' ./cmd/keyspread/internal/kafka/fidelity \
		-cases '$(value CASES)' -runs $(RUNS) -concurrent $(AT_ONCE)
	$(GO) test ./cmd/keyspread/internal/kafka/fidelity -update

race: ## run the concurrent tests with the race detector; needs Redis and Postgres
	$(GO) test -race -short -skip '$(SEQUENTIAL)' -timeout 40m $(CONCURRENT)
	$(GO) test -race -run '^TestStore$$' ./bench/consumer/dedup/redis ./bench/consumer/dedup/postgres

fuzz: ## run each fuzz target for FUZZTIME
	@sh .ci/fuzz $(FUZZTIME)

bench: ## run the benchmarks that match BENCH, COUNT times; TAGS=large adds the long ones
	$(GO) test -tags '$(TAGS)' -run '^$$' -bench '$(BENCH)' -benchmem -count $(COUNT) -timeout 2h ./...

bench-ci: build ## fail if this tree is slower than the commit BASE, or allocates more; writes out/bench
	@git rev-parse --quiet --verify '$(BASE)^{commit}' || { echo 'BASE=$(BASE) is not a commit; try BASE=HEAD^'; exit 2; }
	rm -rf out/bench && mkdir -p out/bench
	base=$$(mktemp -d) && trap 'rm -rf "$$base"' EXIT && git archive '$(BASE)' | tar -x -C "$$base" && \
		bench/speed/gate.sh $(GATE_ROUNDS) "$$base" out/bench/base.txt . out/bench/head.txt
	bin/keyspread compare out/bench/base.txt out/bench/head.txt --allow-missing --warn-only
	bin/keyspread compare out/bench/base.txt out/bench/head.txt --allow-missing \
		-o out/bench/summary.md --figures out/bench $(if $(GITHUB_ACTIONS),--github)

bench-check: build ## run each short benchmark once, and check the allocations in bench/speed/gate.txt
	$(GO) test -run '^$$' -bench . -benchtime 1x ./...
	@mkdir -p out
	bench/speed/gate.sh 1 . out/allocs.txt
	bin/keyspread compare bench/speed/gate.txt out/allocs.txt --allocs-only

speed: ## measure the speed targets, and update bench/speed; needs git, a C compiler and what test-kafka needs
	bench/speed/measure.sh $(ROUNDS) > bench/speed/new.txt
	mv bench/speed/new.txt bench/speed/bench.txt
	$(GO) run ./cmd/keyspread compare bench/speed/bench.txt -o bench/speed/README.md

bench-scan: ## compare scan with a franz-go loop on Apache Kafka, and count 50 M keys in 512 MB
	$(GO) test -tags kafka -run '^$$' -bench KafkaScan -benchtime 5x -timeout 30m ./cmd/keyspread/internal/kafka/scan
	$(GO) test -tags large -run '^$$' -bench '^BenchmarkMemory$$' -benchtime 1x -timeout 30m ./cmd/keyspread -keys 50000000

bench-consumer: ## compare the consumer loop with hand-written code; needs what test-kafka needs
	$(GO) test -tags kafka -run '^$$' -bench Kafka -benchtime 3x -timeout 30m ./bench/consumer

bench-redrive: ## check that a dry run of a million dead letters takes under 1 GB; needs what test-kafka needs
	$(GO) test -tags kafka -run '^$$' -bench KafkaMemory -benchtime 1x -timeout 30m ./cmd/keyspread/internal/kafka/redrive

measure-dedup: ## measure the bytes per entry in Redis and Postgres
	KEYSPREAD_MEASURE=1 $(GO) test -count 1 -v -timeout 30m -run 'BytesPerEntry' \
		./bench/consumer/dedup/redis ./bench/consumer/dedup/postgres

bench-dedup: ## benchmark all dedup stores and their peers; needs Redis and Postgres
	$(GO) test -tags large -p 1 -run '^$$' -bench 'Store$$' -cpu 1,2 ./bench/consumer/dedup/...
	$(GO) test -C bench/peers -run '^$$' -bench 'Store$$' -cpu 1,2 ./claims

vectors: ## regenerate the test vectors with the real clients; needs their toolchains
	partition/testdata/clients/generate.sh
	$(GO) test -tags kafka -count 1 -run TestKafkaVectors ./partition/assignor -update

golden: ## regenerate golden files and documentation output; review the diff afterwards
	$(GO) test $$(grep -rlE 'flag.Bool\("update"|/golden"' --include '*_test.go' . | xargs -n 1 dirname | sort -u) -update

lint: ## run gofmt, go vet and staticcheck, and check that the modules are tidy
	@files=$$(gofmt -l .); [ -z "$$files" ] || { echo "run gofmt -w" $$files; exit 1; }
	$(GO) vet -tags kafka,spark,large ./...
	$(STATICCHECK) -tags kafka,spark,large ./...
	$(GO) vet -C $(PAYMENTS) -tags kafka ./...
	cd $(PAYMENTS) && $(STATICCHECK) -tags kafka ./...
	$(GO) vet -C reports/html/browser ./...
	for module in . $(PAYMENTS) reports/html/browser .ci/tools; do $(GO) mod tidy -C $$module -diff || exit 1; done
