# Without a tag, the program and scripts/dist name the development version themselves.
VERSION   := $(shell git describe --tags --dirty 2>/dev/null)
FUZZTIME  ?= 10s
BENCHTIME ?= 1s
FOR       ?= 60s
WRITES    ?= 100000
SEED      ?= 0
LEAVES    ?= 50
TIERS     ?= bin/tiers
GO        := "$(CURDIR)/scripts/go"

.DEFAULT_GOAL := help
.PHONY: help build run test stress race integration servers tiers promises twins scorecard million jobs clients shipped nacos fleet link lint fuzz torture endure bench compare peers wasm dist clean go-version

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z]*:.*## / { printf "%-13s%s\n", $$1, $$2 }' $(MAKEFILE_LIST)

build integration race tiers promises scorecard jobs shipped nacos fleet link lint fuzz torture endure bench wasm dist: go-version

go-version:
	@scripts/check-go

build: ## build bin/edgecache
	GOGC=400 $(GO) build -ldflags "-w -X main.release=$(VERSION)" -o bin/edgecache ./cmd/edgecache

run: build ## build and run the demo; Ctrl-C ends it; ARGS=--detail gives a longer tour
	bin/edgecache demo $(ARGS)

test: build ## run the tests that need only Go
	EDGECACHE_TEST_NODE="$(CURDIR)/bin/edgecache" scripts/test $(ARGS)

stress: build ## repeat the tests that are new or changed, also with the race detector; BASE=… names the commit to compare with, BUDGET (2m) the time
	EDGECACHE_TEST_NODE="$(CURDIR)/bin/edgecache" scripts/stress

integration: ## run the other tests, after installing their servers, browser and compilers
	scripts/integration $(ARGS)

servers: integration

race: ## run the tests with the race detector
	scripts/race $(ARGS)

tiers: ## name the tests that the last runs have all left out, and the ten slowest
	$(GO) run ./internal/testkit/tiers check bin/tiers

promises: ## hold every registry, protocol, shape of cluster and fault to the promises; FOR=1h goes on with random cases, SEED=… repeats them, CASE=… picks one
	rm -rf $(TIERS)/promises
	EDGECACHE_TEST_SERVERS=installed scripts/go-test promises . ./e2e/promises -count=1 -v -timeout 24h -run '^TestPromises$$' -promises -install \
		-for=$(if $(filter file,$(origin FOR)),0s,$(FOR)) -seed=$(SEED) -case=$(CASE) $(ARGS)

twins: ## compare nodes that have the default timers with a direct connection, then see the twins find deliberate faults
	$(MAKE) promises FOR=0s CASE=twin/http,twin/redis,twin/consul ARGS='-twin.defaults $(ARGS)'
	EDGECACHE_TEST_SERVERS=installed $(GO) test ./e2e/promises -vet=off -count=1 -v -timeout 1h -run DeliberateBreaks -twin.breaks

scorecard: ## count what each kind of user gets in an outage, and what the source pays, beside the last release and nginx, and write the page; ARGS=-rows=… picks rows
	rm -rf $(TIERS)/scorecard
	for server in consul etcd redis nginx; do scripts/install/$$server >/dev/null || echo "the rows of $$server cannot run"; done
	EDGECACHE_TEST_SERVERS=installed scripts/go-test scorecard . ./e2e/scorecard -count=1 -v -timeout 2h -run '^TestScorecard$$' -scorecard $(ARGS)

million: build ## measure a fill, a restart, a join, a death and a purge with a million entries and with a tenth; ARGS=-entries=… sets the size, -tenth=false and -nodes=… pick one size or shape
	rm -rf $(TIERS)/million
	scripts/go-test million . ./e2e/scorecard -count=1 -v -timeout 4h -run '^TestMillion$$' -million -program="$(CURDIR)/bin/edgecache" $(ARGS)

jobs: ## run real clients through the manual's commands and through nginx, in each outage, and write the page; needs root; CASE=… picks jobs, ARGS=-quick a selection
	rm -rf $(TIERS)/jobs
	for part in nginx api-clients docker skopeo prometheus $(if $(filter -quick,$(ARGS)),,consul package-clients gitea docker-registry helm moto headless-shell playwright wordpress mediawiki nextjs turbo sveltekit varnish); do \
		scripts/install/$$part >/dev/null || exit; done
	EDGECACHE_TEST_SERVERS=all scripts/go-test jobs . ./e2e/jobs -count=1 -v -timeout 2h -run '^TestJobs$$' -jobs -job='$(value CASE)' $(ARGS)

clients: jobs

shipped: ## run a job through the Debian package under systemd, the image and the chart's pods, with the manual's commands; needs root
	rm -rf $(TIERS)/shipped
	for part in docker helm systemd; do scripts/install/$$part >/dev/null || exit; done
	cd scripts/dist && $(GO) run . -out ../../bin/shipped -platforms linux/$$(go env GOARCH)
	EDGECACHE_TEST_SERVERS=all scripts/go-test shipped . ./e2e/shipped -count=1 -dist=$(CURDIR)/bin/shipped $(ARGS)

nacos: ## start Spring Boot and the clients for Java, Go, Python and Node.js while a real Nacos is cut off
	for part in nacos nacos-client nacos-sdks spring; do scripts/install/$$part || exit; done
	EDGECACHE_TEST_SERVERS=all $(GO) test ./registry/nacos -vet=off -count=1 -v -timeout 1h -run '^TestNewProcesses' -all-clients $(ARGS)

fleet: ## measure three members and LEAVES (50) leaves as real processes, some behind NAT and far away; needs root
	$(GO) test ./e2e/fleet -vet=off -count=1 -v -timeout 1h -fleet -leaves=$(LEAVES) $(ARGS)

link: ## measure what a leaf gets over a slow link, and what it costs; needs root; ARGS=-program=… takes another edgecache
	scripts/install/consul
	$(GO) test ./e2e/fleet -vet=off -count=1 -v -timeout 1h -run '^TestLeavesOnASlowLink$$' -link $(ARGS)

lint: ## vet, staticcheck, gofmt, tidy go.mod, the workflow, the compose file, known vulnerabilities
	scripts/lint

fuzz: ## run each fuzz target for FUZZTIME (10s)
	scripts/fuzz $(FUZZTIME)

torture: ## crash, starve and damage disks under nodes, then simulated clusters and fleets, then real ones, each for FOR (60s), then WRITES (100000) crossing writes to Redis, writes through nodes that are killed, users who share mirrors, and nodes that follow a Kafka that dies; SEED=… repeats what one did
	$(GO) test ./e2e/torture -count=1 -v -timeout 24h -for=$(FOR) -seed=$(SEED)
	$(GO) test ./gossip/simulator -count=1 -v -timeout 24h -run 'TestSeeds|Deliberate|OneAddress' -foundings=5000 -for=$(FOR) -seed=$(SEED)
	$(GO) test ./fleet/lease/simulator -count=1 -v -timeout 24h -run 'Fleets|TenThousand' -seeds=500 -large
	$(GO) test ./e2e/simulation -count=1 -timeout 24h -seeds=1000 -seed=$(SEED)
	$(GO) test ./cache -count=1 -v -timeout 24h -run 'TestModel|NoStaleSet' -model-steps=10000 -schedules=20000 -seed=$(SEED)
	$(GO) test ./mirror/server -count=1 -v -run ConstantMemory -body=1073741824
	EDGECACHE_TEST_SERVERS=installed $(GO) test ./e2e -count=1 -v -timeout 24h -run 'ByFiveNodes|APartitionUnder|ARolling' -cluster.for=$(FOR) -cluster.seed=$(SEED) -cluster.apart=$(FOR)
	scripts/install/redis
	EDGECACHE_TEST_SERVERS=installed $(GO) test ./e2e -count=1 -v -timeout 24h -run Drifts -feed.writes=$(WRITES) -cluster.seed=$(SEED)
	EDGECACHE_TEST_SERVERS=installed $(GO) test ./e2e -count=1 -v -timeout 24h -run NoAcknowledgedWrite -writes.for=$(FOR)
	EDGECACHE_TEST_SERVERS=installed $(GO) test ./e2e -count=1 -v -timeout 24h -run 'FromOneNode|MirrorsOfThreeNodes' -mirror.for=$(FOR) -mirror.seed=$(SEED)
	scripts/install/verdaccio
	EDGECACHE_TEST_SERVERS=installed $(GO) test -C e2e/clients -count=1 -v -timeout 1h -run 'NpmThrough|OwnModules' -verdaccio -modules
	scripts/install/kafka
	EDGECACHE_TEST_SERVERS=installed $(GO) test ./e2e -count=10 -v -timeout 24h -run ATopicOfARealKafka
	$(MAKE) promises FOR=0s CASE=twin/nacos/ ARGS=-twin.restart

endure: ## keep a cluster at 70 % of what it can answer for FOR (60s), while its nodes are restarted and reloaded and the registry flaps
	EDGECACHE_TEST_SERVERS=installed $(GO) test ./e2e -count=1 -v -timeout 24h -run AClusterEndures -endure.for=$(FOR) -endure.load=0.7

bench: ## run the micro benchmarks, each for BENCHTIME (1s); output is for benchstat
	$(GO) test -run '^$$' -bench . -benchtime $(BENCHTIME) ./...
	cd benchmarks && $(GO) test -run '^$$' -bench . -benchtime $(BENCHTIME) ./...

compare: build ## measure edgecache against its peers; ARGS="-only hit/redis -rounds 1" for a quick look
	cd benchmarks && $(GO) run ./compare $(ARGS)

peers: ## install the peers that compare measures against (Debian packages, as root)
	scripts/install/peers
	scripts/install/trafficserver
	scripts/install/haproxy
	scripts/install/consul

wasm: ## build the WebAssembly modules that are committed, each with the tool that is there
	scripts/wasm

dist: ## build archives, packages and images for all platforms into dist/
	cd scripts/dist && $(GO) run . -version "$(VERSION)"

clean: ## remove what was built
	rm -rf bin dist
	go clean -testcache
