# The two commands that matter first: make demo, make test.
SHELL := /bin/bash
GO    ?= go
BIN   := bin/hanse
export CGO_ENABLED ?= 0
export GOFLAGS := $(shell GO="$(GO)" deploy/scripts/goflags.sh)
MAKEFLAGS += --no-print-directory

# PLAN prints what e2e/checks says: it has the table of suites, and selects the steps of "make check".
PLAN = GO="$(GO)" $(GO) run ./e2e/checks/plan

# A target with "##" is listed by "make help", and one with "#:" by "make help-all".
.PHONY: $(shell sed -nE 's/^([a-z0-9-]+):.*/\1/p' Makefile)
describe = sed -nE 's/^([a-z0-9-]+):.* \#$(1) /\1\t/p' Makefile

help:
	@$(call describe,[^:]) | expand -t 16

help-all: ## Show the other targets, and the suites of e2e and bench
	@all="$$($(call describe,:) && $(PLAN) help)" && grep -vE '^(e2e|bench)-' <<<"$$all" | expand -t 20 && \
	for kind in e2e bench; do printf '\nmake %s SUITE=NAME\n' $$kind; sed -n "s/^$$kind-//p" <<<"$$all" | expand -t 20; done

build: ## Build bin/hanse, and on Linux bin/hanse-proxy and bin/demo
	@GO="$(GO)" deploy/scripts/build.sh ./cmd/hanse $(if $(filter linux,$(shell $(GO) env GOOS)),./cmd/hanse-proxy ./e2e/demo)

# Without optimization and debug information, which only cost time here.
cross: #: Check that the CLI compiles and links for macOS and Windows
	@for platform in darwin/arm64 windows/amd64; do echo $$platform && GOOS=$${platform%/*} GOARCH=$${platform#*/} \
	$(GO) build -gcflags='all=-N -l -dwarf=false' -ldflags='-s -w' -o bin/$${platform%/*}/ ./cmd/hanse || exit; done

# TESTS is "go test" with progress, and with the failures at the end. LOUD also prints what passing tests log, unless QUIET is set.
TESTS = GO="$(GO)" deploy/scripts/test.sh
LOUD  = $(TESTS) $(if $(QUIET),,-v) -count=1 -timeout 60m $(if $(RUN),-run '$(RUN)') $(if $(SKIP),-skip '$(SKIP)') $(if $(FAILFAST),-failfast)

# Go runs as many packages, and tests of each, as it has cores, also under a cgroup's limit; JOBS sets another number.
# GOGC trades memory for CPU time. The longest packages start first. Vet is part of make lint.
GO_TEST = GOGC=$(or $(GOGC),400) $(TESTS) $(if $(JOBS),-p $(JOBS) -parallel $(JOBS)) $(if $(FAILFAST),-failfast)
LONGEST = ./gateway/xds ./cmd/hanse ./federation/rest ./federation/consensus ./federation/node ./federation/gossip ./e2e/sim ./proxy/envoy ./proxy
ALL     = $(if $(PACKAGES),$(filter $(PACKAGES),$(LONGEST)) $(PACKAGES),$(LONGEST) ./...)

# One target skips exactly the tests that the other runs, so none is lost between them.
SCENARIOS = $(shell grep '^Test' deploy/scripts/scenarios.txt | paste -s -d '|' -)
SCENARIO_PACKAGES = $$($(GO) list -f '{{range .TestGoFiles}}{{$$.Dir}}/{{println .}}{{end}} \
	{{- range .XTestGoFiles}}{{$$.Dir}}/{{println .}}{{end}}' $(ALL) | sed "s|^$$PWD|.|" | \
	xargs grep -lE '^func ($(SCENARIOS))[(]' | xargs -r -n 1 dirname | uniq)

test: ## Run the tests that need at most an Envoy, except the long scenarios (PACKAGES=./gateway/... for some)
	@envoy="$$(deploy/scripts/envoy.sh)" && HANSE_ENVOY="$$envoy" $(GO_TEST) -timeout 30m -skip '^($(SCENARIOS))$$' $(ALL)

test-scenarios: ## Run the long scenarios: federations of real processes, Envoys under load, years of certificates
	@packages="$(SCENARIO_PACKAGES)"; [ -n "$$packages" ] || [ -z "$(PACKAGES)" ] || exec echo "these packages have no scenarios"; \
	envoy="$$(deploy/scripts/envoy.sh)" && HANSE_ENVOY="$$envoy" $(GO_TEST) -timeout 30m -run '^($(SCENARIOS))$$' $$packages

check: ## Run the tests, checks and suites that the uncommitted changes call for, or else the last commit (SINCE=COMMIT for all changes since then)
	@. deploy/scripts/steps.sh && fix_seeds && export FAILFAST=1 && plan_steps check '$(SINCE)' '' && conclude

check-plan: #: Print the steps of make check, and what it leaves out (SINCE=COMMIT; UNTIL=COMMIT in place of the working tree)
	@$(PLAN) check '$(SINCE)' '$(UNTIL)'

test-long: ## Run the suites that CI omits, as root, and record each result in .run/results.tsv (ONLY='sim|trust')
	@. deploy/scripts/steps.sh && plan_steps long '$(ONLY)' && conclude

test-outages: #: Simulate 2,000 generated incidents beside shift: false, in two minutes (SEEDS=200, FIRST=0)
	@$(GO) test ./e2e/incident/sim -v -timeout 0 -run TestGeneratedIncidents \
		-seeds $(or $(SEEDS),2000) -first $(or $(FIRST),700000)

test-lifetimes: #: Follow a federation's certificates through twenty years day by day, where make test-scenarios skips the days without a change
	$(GO) test ./federation/node -stride 1
	$(GO) test ./cluster-agent/rotation -run TestTwentyYears

test-histories: #: Run 1,000 random sequences of enrollment, revocation, CA rotation, restore and downtime
	$(GO) test ./cluster-agent/agent -timeout 60m -run TestTrustHistories -histories 1000

test-envoys: #: Run the tests of Envoy's configuration with each supported Envoy release (RUN=TestTokens for some)
	@for release in $$(sed 's/.*==//; s/ .*//' deploy/scripts/envoy-requirements.txt); do echo "Envoy $$release" && envoy="$$(deploy/scripts/envoy.sh $$release)" && \
	HANSE_ENVOY="$$envoy" $(TESTS) -timeout 30m $(if $(RUN),-run '$(RUN)') ./gateway/xds ./proxy ./proxy/envoy ./proxy/supervisor || exit; done

test-apiserver: build #: Run the tests against a real Kubernetes API server: what join writes, clouds' DNS, imports, permissions
	@server="$$(deploy/scripts/apiserver.sh)" && envoy="$$(deploy/scripts/envoy.sh)" && \
	HANSE_KUBE_APISERVER="$$server" HANSE_ENVOY="$$envoy" HANSE_BINARY=$(abspath $(BIN)) $(TESTS) -count=1 -timeout 30m -run RealAPIServer \
	$$(grep -rl --exclude-dir=.cache --include='*_test.go' '^func Test.*RealAPIServer' . | xargs -n 1 dirname | sort -u)

test-differential: #: Send spellings of requests through Envoy to Tomcat, Flask, Express, Go's mux and nginx, and odd policies to Envoy (SHORT=1 for fewer spellings only, as in CI; SEED=2)
	@envoy="$$(deploy/scripts/envoy.sh)" && servers="$$(deploy/scripts/servers.sh)" && HANSE_ENVOY="$$envoy" HANSE_SERVERS="$$servers" \
	$(LOUD) ./gateway/xds -spelling-seed $(or $(SEED),1) -judged-sets 40 \
	-run 'TestDifferential$(if $(SHORT),,|TestLawEnvoyJudgesAsTheGuard|TestLawEnvoyAcceptsValidPolicies)' $(if $(SHORT),,-spellings 4000 -rule-sets 50 -nginx-rounds 8 -value-step 1)

quick: ## Run the fast tests, without Envoy
	$(GO_TEST) -short $(ALL)

golden: ## Update golden files and the generated reference pages
	$(GO) test -short $$(grep -rlE --exclude-dir=.cache --include='*_test.go' 'flag.Bool."update"|processtest.(Update|Golden)' . | xargs -n 1 dirname | sort -u) -update

race: #: Run all tests with the race detector (needs a C compiler; SHORT=1 for those of make quick; PACKAGES=./gateway/... for some)
	@envoy="$$(deploy/scripts/envoy.sh)" && HANSE_ENVOY="$$envoy" CGO_ENABLED=1 $(GO_TEST) -race -timeout 60m $(if $(SHORT),-short) $(ALL)

race-build: #: Compile for make race, without linking or running anything
	@CGO_ENABLED=1 $(GO) list -race -export -test $(or $(PACKAGES),./...) >/dev/null

lint: #: Run go vet and Staticcheck on all Go code, and further linters on new code (PACKAGES=./gateway/xds for some)
	@deploy/scripts/lint.sh $(PACKAGES)

verify: ## Check format, vet, lint, chart, generated files, import rules, package comments (PARTS='format lint' for some)
	@deploy/scripts/verify.sh $(PARTS)

chart: #: Lint the Helm chart, and compare what Helm renders with what 'hanse cluster join' applies
	@helm="$$($(GO) tool -modfile=tools/helm.mod -n helm)" && HANSE_HELM="$$helm" $(GO) test -count=1 ./deploy/helm

rules: #: Check and test the alerts for Prometheus, and the dashboards for Grafana
	@promtool="$$(deploy/scripts/promtool.sh)" && HANSE_PROMTOOL="$$promtool" $(GO) test -count=1 -run 'RulesAndDashboards|TestDashboards' ./cmd/hanse

image: build #: Write a container image, hanse and an Envoy, to bin/image.tar, for 'docker load' or 'ctr images import' (IMAGE=registry/hanse:tag)
	@envoy="$$(deploy/scripts/envoy.sh)" && $(GO) run ./deploy/image/write -name $(or $(IMAGE),hanse:dev) -hanse $(BIN) -envoy "$$envoy" -to bin/image.tar \
		-version "$$($(BIN) version --client | awk '$$1 == "client" { print $$2 }')" -revision "$$(git rev-parse HEAD 2>/dev/null)"
	@echo "bin/image.tar holds $(or $(IMAGE),hanse:dev)"

push: ## Build the image, hanse and an Envoy, and push it to a registry (IMAGE=registry.example.org/hanse:1; ARCHITECTURES=amd64 for only one)
	@GO="$(GO)" deploy/scripts/push.sh

packages: ## Write deb, rpm, archives, images, Helm chart, SBOMs and checksums to bin/packages (VERSION=1.2.3)
	@GO="$(GO)" VERSION="$(VERSION)" deploy/scripts/packages.sh

test-packages: #: Install, run, upgrade and remove the deb in a fresh Debian with systemd, as root (KEEP=1 keeps its files)
	@GO="$(GO)" KEEP="$(KEEP)" deploy/packages/test.sh

try: build ## Run a shop in three regions on this machine, with traffic, a web UI and incidents, until Ctrl-C
	@envoy="$$(deploy/scripts/envoy.sh)" && exec $(BIN) demo --envoy "$$envoy"

demo: ## Run three regions with real Envoys through failovers and a control plane outage (KEEP=1 leaves it running)
	@echo "The demo starts three regions on this machine and injects faults under load. It takes about three minutes after the build."
	@$(MAKE) build
	@envoy="$$(deploy/scripts/envoy.sh)" && exec bin/demo -hanse $(BIN) -envoy "$$envoy" $(if $(KEEP),-keep)

dev: build #: Run the demo's three regions, and restart their processes one by one after each 'make build'
	@envoy="$$(deploy/scripts/envoy.sh)" && exec bin/demo -hanse $(BIN) -envoy "$$envoy" -dev

bench: bench-$(or $(SUITE),propagation) ## Run a benchmark (SUITE=propagation, peers, ingress, mesh, ...)

bench-outages: build #: Compare whole incidents with shift: false and a bare Envoy, in 15 minutes (RUN=hangs for some; CHART=docs/images/outages.svg; FLAGS=-h lists more)
	@envoy="$$(deploy/scripts/envoy.sh)" && $(GO) run ./e2e/outages -hanse $(BIN) -envoy "$$envoy" -run '$(RUN)' -chart '$(CHART)' $(FLAGS)

bench-propagation: build #: Measure how fast a change travels from one region's workload to another region's Envoy
	@envoy="$$(deploy/scripts/envoy.sh)" && exec bin/demo -hanse $(BIN) -envoy "$$envoy" -bench

# A suite without a recipe here runs as its row in e2e/checks/table.go says. One suite at a time: each wants the machine for itself.
RUN_SUITE = set -e; mkdir -p .run; script="$$($(PLAN) suite $@)"; eval "$$script"; $(LOUD) "$$@"

e2e-%: build
	@$(RUN_SUITE)

bench-%: build
	@$(RUN_SUITE)

bench-policy: build #: Measure how soon an authorization policy is in force at 50 Envoys (BENCH="-workloads 50 -policies 1000")
	@envoy="$$(deploy/scripts/envoy.sh)" && $(GO) run ./e2e/refusal -hanse $(BIN) -envoy "$$envoy" $(BENCH)

bench-steering: build #: Measure what a slow service costs its clients' other requests, and how rollouts judge versions (BENCH="-good 20 -deaths 8"; 15 minutes. BENCH="-faulty 27" injects random faults)
	@envoy="$$(deploy/scripts/envoy.sh)" && $(GO) run ./e2e/steering -hanse $(BIN) -envoy "$$envoy" $(BENCH)

bench-logs: #: Measure what access logs and traces cost per request
	@envoy="$$(deploy/scripts/envoy.sh)" && HANSE_ENVOY="$$envoy" HANSE_BENCH_LOGS=1 $(GO) test ./gateway/xds -count=1 -run TestCostOfLogsAndTraces -v | grep -E 'per call|^---'
	@$(GO) test ./gateway/accesslog -run '^$$' -bench Line -benchmem | grep Benchmark

PEERS = envoy="$$(deploy/scripts/envoy.sh)" && $(GO) run ./e2e/peers -hanse $(BIN) -envoy "$$envoy" -istiod "$(ISTIOD)"

bench-peers: build #: Compare with etcd, bare Envoys and istiod (ISTIOD=PATH), and update docs/benchmarks.md (ROWS=writes, datapath or fanout and BENCH="-rounds 1" only print)
	@$(if $(ROWS),server="$$(deploy/scripts/apiserver.sh 2>/dev/null)";,server="$$(deploy/scripts/apiserver.sh)" &&) \
	$(PEERS) -apiserver "$$server" $(if $(ROWS),-rows $(ROWS)) $(if $(ROWS)$(BENCH),$(BENCH),-page docs/benchmarks.md)

bench-proxies: build #: Measure what an agent costs with 200 proxies and 1,000 services, with and without 1,000 policies (BENCH="-clients 50")
	@$(PEERS) -rows proxies -rounds 1 $(BENCH)

bench-ingress: build #: Measure an ingress with thousands of routes and beside a bare Envoy, then take one through changes and failures (needs nginx and wrk)
	@$(PEERS) -rows ingress -rounds 5 $(BENCH)
	@$(MAKE) e2e-ingress

bench-soak: build #: Run churn and kills for 30 minutes, and fail if memory, descriptors or goroutines grow (LASTS=5m)
	@$(PEERS) -soak $(or $(LASTS),30m) $(BENCH)

e2e: e2e-$(or $(SUITE),processes) ## Run an end-to-end suite (SUITE=nodes, kube, upgrade, trust, ...; RUN=TestName)

e2e-matrix:
	@HANSE_MATRIX_WRITE="$(CURDIR)/docs/development/fault-matrix.md" \
	$(MAKE) e2e-processes SUITES=./e2e/matrix RUN='TestMatrix/./$(ROW)'
	@$(if $(ROW),true,$(MAKE) docs)

record: #: Record data directories of the newest release as test data for all later builds, when it stores in a new format (FORMAT=2)
	@[ -n "$(FORMAT)" ] || { echo "which format? for example: make record FORMAT=2"; exit 1; }
	@HANSE_RECORD="$(CURDIR)/internal/recorded/testdata/$(FORMAT)" $(MAKE) e2e-upgrade RUN='TestRecord\b'

# The packages of the operators' page, as its lockfile has them. Node.js runs no script of theirs.
ui/node_modules: ui/package-lock.json
	@command -v npm >/dev/null || { echo "this needs Node.js 26 or newer with npm"; exit 1; }
	@cd ui && PLAYWRIGHT_SKIP_BROWSER_DOWNLOAD=1 npm ci --ignore-scripts --no-audit --no-fund && touch node_modules

ui: ui/node_modules #: Check the sources of the web UI, and rebuild ui/dist (needs Node.js)
	@cd ui && npm run --silent check && npm run --silent build

verify-ui: #: Run make ui, and fail if that changes ui/dist
	@before="$$(mktemp -d)" && trap 'rm -rf "$$before"' EXIT && cp -r ui/dist "$$before" && $(MAKE) ui && diff -rq "$$before/dist" ui/dist

e2e-ui: ui/node_modules build
	@$(GO) build -o bin/page ./e2e/page
	@envoy="$$(deploy/scripts/envoy.sh)" && cd ui && HANSE_ENVOY="$$envoy" npm run --silent test -- --grep-invert login.spec $(if $(TEST),-g '$(TEST)')

e2e-login: ui/node_modules build
	@cd ui && npm run --silent test -- login.spec $(if $(TEST),-g '$(TEST)')

e2e-truth: build $(if $(UI),ui/node_modules)
	@$(RUN_SUITE)

KUBE_DIR := $(CURDIR)/.run/kube
KUBE_ROUTER := deploy/scripts/kube-router.sh
# What the process $pid says of the clusters, from a line of its log on, until it has done what it was asked for. It fails if the process has ended.
kube-says = while IFS= read -r said && [ "$$said" != "\# done" ]; do printf '%s\n' "$$said"; done \
	< <(touch $(KUBE_DIR)/up.log; exec tail -n +$(1) --pid=$$pid -f $(KUBE_DIR)/up.log); kill -0 $$pid

e2e-install:
	@helm="$$($(GO) tool -modfile=tools/helm.mod -n helm)" && registry="$$(deploy/scripts/registry.sh)" && \
	HANSE_HELM="$$helm" HANSE_REGISTRY="$$registry" HANSE_KUBE_BARE=1 CLUSTERS=3 \
	$(MAKE) e2e-kube RUN='$(or $(RUN),TestInstall)'
	@$(if $(RUN),true,$(MAKE) e2e-install RUN=TestRenderedInstallation)

e2e-recovery:
	@HANSE_KUBE_INSTALL=1 CLUSTERS=3 $(MAKE) e2e-kube RUN=TestRecovery SKIP=TestRecovery/drained
	@HANSE_KUBE_INSTALL=1 CLUSTERS=3 $(MAKE) e2e-kube RUN=TestPartialUpgrade
	@HANSE_KUBE_INSTALL=1 NODES=2 $(MAKE) e2e-kube RUN='TestRecovery/(drained|replaced)'
	@HANSE_KUBE_INSTALL=1 $(MAKE) e2e-kube RUN='TestObjectsArePreviewed|TestUninstallWithSidecars'

demo-kube: e2e-shop #: Install Hanse in two real Kubernetes clusters, and put an unchanged application into the mesh, as root

conformance-programs:
	CGO_ENABLED=0 $(GO) test -C e2e/kube/conformance -c -o $(CURDIR)/bin/conformance/suite
	CGO_ENABLED=0 $(GO) build -C e2e/kube/conformance -o $(CURDIR)/bin/conformance/ ./echo sigs.k8s.io/gateway-api-conformance-images/echo-basic

e2e-gateway-api e2e-kube-ingress: build conformance-programs
	@$(RUN_SUITE)

# The absolute path of the directory in a variable, which holds another project's programs.
addon = $(or $(realpath $($(1))),$(error set $(1) to the directory that docs/development/testing.md describes))

e2e-calico:
	$(if $(filter-out iptables ebpf,$(MODE)),$(error MODE must be iptables or ebpf))
	@for mode in $(or $(MODE),iptables ebpf); do echo "Calico with $$mode" && \
	HANSE_CALICO="$(call addon,CALICO)" HANSE_CALICO_MODE=$$mode HANSE_KUBE_BARE=1 NODES=2 PROXY_MODE=iptables \
	$(MAKE) e2e-kube RUN=TestCalico || exit; done

bench-kube: build #: Measure what 1,000 exported and 1,000 imported services cost an agent, and how soon a change is in another cluster (BENCH="-services 100")
	@server="$$(deploy/scripts/apiserver.sh)" && $(PEERS) -apiserver "$$server" -rows clusters -rounds 1 -clients 10 $(BENCH)

# The conformance suite of kubernetes-sigs/mcs-api was last run against these clusters at its commit ded161a.
# docs/development/testing.md lists the options.
kube-up: build ## Start two real Kubernetes clusters with Hanse, as root; kube-down stops them
	@echo "building what brings the clusters up" && $(GO) build -o bin/kubelab ./e2e/kube/kubelab
	@envoy="$$(deploy/scripts/envoy.sh)" && router="$(if $(NETWORK_POLICIES),$$($(KUBE_ROUTER)))" && mkdir -p $(KUBE_DIR) && rm -f $(KUBE_DIR)/up.log && \
	{ setsid nohup bin/kubelab -clusters $(or $(CLUSTERS),2) -dir $(KUBE_DIR)/lab -hanse $(BIN) -envoy "$$envoy" $(if $(BARE),-join=false) \
	-nodes $(or $(NODES),1) -proxy-mode $(or $(PROXY_MODE),nftables) -kube-router "$$router" $(addprefix -image ,$(IMAGES)) >$(KUBE_DIR)/up.log 2>&1 </dev/null & } && \
	pid=$$! && echo $$pid >$(KUBE_DIR)/pid && $(call kube-says,1)

kube-image: build #: Give the clusters of kube-up the current hanse binary, and print how to roll it out
	@pid=$$(cat $(KUBE_DIR)/pid) && line=$$(wc -l <$(KUBE_DIR)/up.log) && kill -USR1 $$pid && $(call kube-says,$$((line + 1)))

kube-down: #: Stop the clusters of kube-up
	@pid=$$(cat $(KUBE_DIR)/pid 2>/dev/null) && kill $$pid && while kill -0 $$pid 2>/dev/null; do sleep 0.2; done; rm -f $(KUBE_DIR)/pid

# Nodes fetch the URLs that the fuzzer writes into policies, so they run in a network namespace with loopback only.
fuzz: build #: Fuzz the REST API of three nodes by its OpenAPI document (EXAMPLES=10 for each operation and phase)
	@tool="$$(deploy/scripts/schemathesis.sh)" && HANSE_SCHEMATHESIS="$$tool" HANSE_FUZZ_EXAMPLES="$(EXAMPLES)" HANSE_BINARY="$(CURDIR)/$(BIN)" \
	$(LOUD) -exec "unshare --map-root-user --net sh -c 'ip link set lo up && exec \"\$$@\"' sh" -tags e2e -run 'TestFuzz$$' ./e2e

sim: #: Simulate more federations than make test-scenarios does, and find the injected defects (SEEDS=100000, FIRST=1)
	@$(LOUD) ./e2e/sim -timeout 0 -run 'TestSeeds$$|TestDefectsAreFound|TestAChangeReachesEveryNode' -seeds $(or $(SEEDS),10000) -first $(or $(FIRST),1)

generate: ## Generate code from api/proto, the REST API's document with its Go client, and the CRDs of policy objects
	$(GO) tool -modfile=tools/buf.mod buf generate
	$(GO) run ./tools/openapi >api/openapi.json
	$(GO) run ./tools/openapi -types >ui/src/api/types.gen.ts
	$(GO) run ./tools/openapi -definitions deploy/helm/hanse/crds
	@mkdir -p .cache && $(GO) run ./tools/openapi -client >.cache/openapi-client.json
	$(GO) tool -modfile=tools/oapi.mod oapi-codegen -config api/client/oapi-codegen.yaml .cache/openapi-client.json

docs: #: Update the generated parts of the manual, and the output of its commands
	$(GO) test ./cmd/hanse ./gateway/xds -count=1 -run 'Test(ReferenceIsCurrent|DocumentedCommands|PolicyCoverage)$$' -update

clean: #: Remove what was built and what the demo left
	rm -rf bin .cache .run
