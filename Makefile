# keyspread: every job of a developer is a target here; .ci/run calls the same ones.

GO       ?= go
FUZZTIME ?= 30s
BENCH    ?= .
COUNT    ?= 6
GATE     ?= 0.7
ROUNDS   ?= 3

# The seed of all randomised tests. The value 0 selects a random seed.
export RAPID_SEED ?= 1

# Packages in which things happen at the same time: the race detector has nothing to
# find in others.
CONCURRENT = $$($(GO) list -f '{{.ImportPath}} {{.Imports}} {{.TestImports}} {{.XTestImports}}' ./... | \
	sed -nE 's/ .*[[ ]sync(\/atomic)?[] ].*//p')

# Long tests of theirs in which little or nothing happens at the same time: make test has
# them, and make race.
SEQUENTIAL = ^Test(Scripts$$|Redacted|Load|Outcome|Expected|PoorCount$$|Sweep$$|BytesPerEntry$$)

.DEFAULT_GOAL := help

.PHONY: help demo build test test-random test-long race fuzz bench measure-dedup bench-dedup bench-dedup-gate peers vectors golden lint speed

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / {printf "  make %-16s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

demo: ## the main job on two real inputs, with a report and figures in out/
	@$(GO) build -o bin/keyspread ./cmd/keyspread
	@mkdir -p out
	@echo '== four keys on six partitions, as three clients place them'
	bin/keyspread map --client java,librdkafka,sarama -p 6 user-1042 user-8831 user-2207 user-77519
	@echo
	@echo '== 25,000 real flights, key = route: how balanced are 12 partitions, what moves to 18?'
	bin/keyspread spread example:flights -p 12 --format json -o out/flights-spread.json
	bin/keyspread churn example:flights --from 12 --to 18 --format json -o out/flights-churn.json
	@echo
	@echo '== downloads of 5,000 npm packages, key = package: 12 or 50 partitions, what moves from 12 to 18?'
	bin/keyspread spread example:npm -p 12,50 --format json -o out/npm-spread.json
	bin/keyspread churn example:npm --from 12 --to 18 --format json -o out/npm-churn.json
	@echo
	@echo '== one report of all four'
	bin/keyspread report out/flights-spread.json out/flights-churn.json out/npm-spread.json out/npm-churn.json \
		--title 'Flights and npm downloads: 12 partitions today' --format markdown -o out/report.md --figures out/figures
	@echo
	@sed '/^## /,$$d' out/report.md
	@echo '== 500 payments a second, some of which come again up to 12 hours later: how large is the dedup store, what do crashes do?'
	bin/keyspread dedup size --rate 500/s --ttl 24h --entry 150B --redelivery 12h --figures out/figures | sed -n '1,7p'
	bin/keyspread dedup crash | sed -n '/^policy/,/^$$/p'
	@echo '== one user is a bot for a while: what do strategies gain, and what do they cost?'
	bin/keyspread simulate bot-among-users --figures out/figures
	@echo
	@echo 'The whole report is out/report.md, its figures are in out/figures.'

build: ## the command, as bin/keyspread
	$(GO) build -o bin/keyspread ./cmd/keyspread

test: ## all tests, two to three minutes on two cores
	$(GO) test ./...

test-random: ## all tests with random seeds; repeat a failure with RAPID_SEED=N go test -count 1
	RAPID_SEED=0 $(GO) test -count 1 ./...

test-long: ## what takes longer: race detector, queues with 10 M records, 500 kills of consumers and 100 of writers, portable code, other platforms, every fuzz target for a while
	$(GO) test -race -short -skip '$(SEQUENTIAL)' -timeout 40m $(CONCURRENT)
	KEYSPREAD_LONG=1 $(GO) test -run 'MM1|MD1|MG1|Reseq|Unlimited' ./bench/sim
	KEYSPREAD_LONG=1 $(GO) test -run 'TestStore' ./bench/consumer/dedup/redis ./bench/consumer/dedup/postgres
	KEYSPREAD_LONG=1 $(GO) test -run 'TestKills|TestOutage|TestTwoTierChaos$$' -count 1 -v -timeout 10m ./bench/consumer/dedup
	KEYSPREAD_LONG=1 $(GO) test -run 'TestKilledWriter' -count 1 -v -timeout 10m ./bench/consumer/deadletter
	$(GO) test -run 'TestReplaySafety' ./bench/consumer/deadletter -rapid.checks 2000
	$(GO) test -tags purego ./partition/...
	GOOS=windows GOARCH=386 $(GO) vet ./... # neither Unix, nor 64 bits, nor our assembly
	GOOS=darwin GOARCH=arm64 $(GO) vet ./bench/internal/testserver # Unix, but not Linux
	$(MAKE) fuzz FUZZTIME=5s

race: ## all tests of what is concurrent with the race detector
	$(GO) test -race -timeout 40m $(CONCURRENT)

fuzz: ## every fuzz target for FUZZTIME each
	@sh .ci/fuzz $(FUZZTIME)

bench: ## all benchmarks, COUNT times, as benchstat reads them
	$(GO) test -run '^$$' -bench '$(BENCH)' -benchmem -count $(COUNT) ./...

speed: ## how fast the decisive loops are, beside peers, ROUNDS times in turn: bench/speed
	bench/speed/measure.sh $(ROUNDS) > bench/speed/new.txt
	mv bench/speed/new.txt bench/speed/bench.txt
	$(GO) run ./cmd/keyspread report bench/speed/bench.txt --title 'How fast is keyspread?' --format markdown -o bench/speed/README.md

measure-dedup: ## bytes per entry of a million records in Redis and Postgres, where they are installed
	KEYSPREAD_MEASURE=1 $(GO) test -count 1 -v -timeout 30m -run 'BytesPerEntry' ./bench/consumer/dedup/redis ./bench/consumer/dedup/postgres

bench-dedup: ## claims of every dedup store and its peers, COUNT times in turn, in out/bench-dedup.txt
	@mkdir -p out
	@$(GO) test -c -o bin/dedup.test ./bench/consumer/dedup
	@: > out/bench-dedup.txt
	@for i in $$(seq $(COUNT)); do (cd bench/consumer/dedup && ../../../bin/dedup.test -test.run '^$$' -test.bench 'Claim|Path' -test.cpu 1,2 -test.timeout 60m) | tee -a out/bench-dedup.txt || exit 1; done
	$(GO) tool benchstat -filter '.name:Claim' -col /store out/bench-dedup.txt

bench-dedup-gate: ## fails if a claim of the hot table takes more than GATE of otter's processor time
	$(GO) test -count 1 -v -run TestRatioGate ./bench/consumer/dedup -gate $(GATE)

peers: ## reading speed beside DuckDB, in one run; needs a C compiler, see bench/peers
	cd bench/peers && $(GO) test -run '^$$' -bench ReadRatio -count 3

vectors: ## golden vectors from the real clients; needs their languages' tools
	partition/testdata/clients/generate.sh

golden: ## regenerate expected output of tests; read the diff before committing
	$(GO) test . ./cmd/keyspread ./reports/... ./bench/consumer/deadletter -update

lint: ## gofmt, go vet, staticcheck, and whether bench/peers would still build
	@unformatted=$$(gofmt -l .); if [ -n "$$unformatted" ]; then echo "gofmt -w these files:"; echo "$$unformatted"; exit 1; fi
	$(GO) vet ./...
	$(GO) tool staticcheck ./...
	@cd bench/peers && $(GO) list -m all > /dev/null || { echo 'bench/peers: its go.mod is behind that of keyspread: cd bench/peers && go mod tidy'; exit 1; }
