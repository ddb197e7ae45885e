# Needs Go 1.27 and a C compiler; bench and test-clients say what more
# they need. `make help` lists the targets.

GO      ?= go
SF      ?= 1
FUZZ    ?= 10s
SEED    ?= 1
SEEDS   ?= 100000
N       ?= 10000
SECONDS ?= 60
MINUTES ?= 45
FAULTS  ?= 0
CLIENTS ?= 100
VERSION ?=
LDFLAGS := $(if $(VERSION),-X main.release=$(VERSION))

PREFIX    ?= $(HOME)/.local
PLATFORMS ?= linux-amd64 linux-arm64 darwin-amd64 darwin-arm64
PLATFORM  := $(shell $(GO) env GOOS)-$(shell $(GO) env GOARCH)
PACKAGE   := skein$(if $(VERSION),-$(VERSION))
SHA256    := $(if $(shell command -v sha256sum),sha256sum,shasum -a 256)
CA_FILE   ?= $(firstword $(wildcard /etc/ssl/certs/ca-certificates.crt /etc/pki/tls/certs/ca-bundle.crt /etc/ssl/cert.pem))

# The commits of the releases 0.1 to 0.6.
RELEASES := 5dc2c47 fe1c4ab 512b66b 25cb0e2 15cc590 0d0e464
SHELL    := bash

GOFLAGS := $(shell $(GO) env GOFLAGS)

# $(call add-flag,FLAG) adds a flag unless GOFLAGS has it, as it does in a make that this one has started.
add-flag = $(if $(findstring $(1),$(GOFLAGS)),,$(eval GOFLAGS += $(1)))

# $(call add-tag,TAG) repeats the tags with one more, because only the last -tags counts.
comma     := ,
tags-flag  = $(lastword $(filter -tags=%,$(GOFLAGS)))
add-tag    = $(if $(findstring $(1),$(tags-flag)),,$(eval GOFLAGS += $(if $(tags-flag),$(tags-flag)$(comma),-tags=)$(1)))

# Without the checkout's path, all checkouts and all targets share one build cache.
$(call add-flag,-trimpath)

# The next flags shorten a build and leave the program's code as it is. clients/python/wheels/hook.py and the Dockerfile repeat them.
# The compiler and the linker collect their garbage less often.
$(call add-flag,'-toolexec=env GOGC=400 GOMEMLIMIT=2GiB')
# Pebble would compile zstd's C library, which the Raft logs never use.
$(call add-tag,pebblegozstd)
# Stack traces and profiles need no debug information. DEBUG=1 keeps it, for a debugger.
ifndef DEBUG
$(call add-flag,-gcflags=all=-dwarf=false)
export CGO_CFLAGS ?= -O2
LDFLAGS += -w
endif
export GOFLAGS

# Tests run with assertions, unless another goal builds the program as users get it.
TEST_GOALS := test test-% env chaos simulate fuzz fuzz-protocol
USER_GOALS := build run install cluster dist wheels image-root bench bench-% figures figures-smoke test-dist test-compose test-install test-wheels
ifneq ($(filter $(TEST_GOALS),$(MAKECMDGOALS)),)
ifeq ($(filter $(USER_GOALS),$(MAKECMDGOALS)),)
$(call add-tag,assertions)
endif
endif

# The packages of internal/raftdeps, under the names of the modules that they replace.
STAND_INS := github.com/lni/goutils/... github.com/lni/vfs/... github.com/cockroachdb/pebble github.com/cockroachdb/pebble/vfs github.com/dgraph-io/ristretto/v2/...

# GOTEST is `go test` with a line of output for each package. It writes the events to .cache/test.
# `go tool` would ignore GOFLAGS, and so compile the standard library a second time.
TEST_LOG ?= $@
GOTEST    = $(GO) run gotest.tools/gotestsum --format pkgname --format-hide-empty-pkg --hide-summary skipped --jsonfile .cache/test/$(TEST_LOG).json -- -vet=off

# PARTS=2,5/12 runs the second and the fifth of twelve parts of a suite. With BY_TEST, the parts are
# sets of tests. Without it, they are sets of the files in e2e/testdata/slt, or of the faults of e2e/damage.
RUNPART := $(CURDIR)/.cache/bin/runpart
BY_TEST := -exec 'env QUICK_LOG= $(RUNPART)'

# The same, without the tests that have passed in full in QUICK_LOG, a log of `make test` that .ci names.
BY_LONG_TEST := -exec $(RUNPART)

# Each lane of .ci may build it, so the program appears only when it is complete.
$(RUNPART): $(wildcard internal/testing/testtier/*.go internal/testing/testtier/runpart/*.go)
	$(GO) build -o $@.$$$$ ./internal/testing/testtier/runpart && mv $@.$$$$ $@

# $(call install-once,COMMAND) runs a command that installs into the target's folder, and touches the target.
# Two steps of .ci may need one target at the same time. The second waits for the first, where there is flock.
install-once = mkdir -p $(@D) && $(if $(shell command -v flock),flock $(@D)) $(SHELL) -c '$(foreach file,$^,[ $@ -nt $(file) ] &&) true || { $(1) && touch $@; }'

# A build for the detector compiles all C code again. The tests spend less time in it than the optimizer would.
RACE_ENV := CGO_ENABLED=1 CGO_CFLAGS=-O0

# The detector would otherwise sleep for a second at the end of each package.
export GORACE ?= atexit_sleep_ms=0

# Property tests draw the same cases in every run, so that a commit passes or fails each time. 0 draws new ones.
export RAPID_SEED ?= 1

# With COVER=1, bin/skein counts the statements that it runs, and each of its processes saves the counts. See .ci/coverage.
ifdef COVER
COVER_FLAGS       := $(shell .ci/coverage --flags)
export GOCOVERDIR := $(CURDIR)/.cache/coverage/processes
endif

# The Python code that ruff and mypy check.
PYTHON := bench/python clients/python/wheels examples/defaults_adbc.py examples/proxy internal/files/parquetread/testdata site

.PHONY: help
help: ## List the targets
	@grep -hE '^[a-z-]+:.*##' $(MAKEFILE_LIST) | sed -E 's/:[^#]*## /\t/' | expand -t 16

.PHONY: env
env: ## Print the tests' build flags; after eval "$(make env)", your own go commands share their build cache
	@printf 'export GOFLAGS=%q CGO_CFLAGS=%q\n' "$$GOFLAGS" "$$CGO_CFLAGS"

POSTGRES ?= 127.0.0.1:5433

.PHONY: run
run: build ## Run Skein on this machine with sample tables, until Ctrl-C; POSTGRES=ADDR moves the listener for PostgreSQL clients
	./bin/skein dev --demo --postgres "$(POSTGRES)"

.PHONY: build
build: ## Build bin/skein
	@test -x bin/skein || echo "The first build takes 4 to 10 minutes on two cores: it downloads the dependencies and compiles PostgreSQL's parser."
	$(GO) build $(COVER_FLAGS) -ldflags "$(LDFLAGS)" -o bin/skein ./cmd/skein

.PHONY: install
install: build ## Copy bin/skein to PREFIX/bin; PREFIX is ~/.local
	install -d "$(DESTDIR)$(PREFIX)/bin"
	install -m 755 bin/skein "$(DESTDIR)$(PREFIX)/bin/skein"

# Static binaries need no C compiler. They run PostgreSQL's parser as WebAssembly.
dist/bin/%/skein: FORCE
	CGO_ENABLED=0 GOOS=$(word 1,$(subst -, ,$*)) GOARCH=$(word 2,$(subst -, ,$*)) $(GO) build -ldflags "-s -w $(LDFLAGS)" -o $@ ./cmd/skein

dist/$(PACKAGE)-%.tar.gz: dist/bin/%/skein LICENSE README.md deploy/systemd
	rm -rf $(@:.tar.gz=) && mkdir $(@:.tar.gz=) && cp -R $^ $(@:.tar.gz=)
	tar -C dist -czf $@ $(PACKAGE)-$*
	rm -r $(@:.tar.gz=)

.PHONY: dist FORCE
.PRECIOUS: dist/bin/%/skein
dist: $(PLATFORMS:%=dist/$(PACKAGE)-%.tar.gz) ## Make archives and SHA256SUMS in dist/, for Linux and macOS on amd64 and arm64, or for PLATFORMS
	cd dist && $(SHA256) $(notdir $^) > SHA256SUMS

.PHONY: test-dist
test-dist: ## Unpack this platform's archive elsewhere, and run a load and a query with it
	$(MAKE) dist PLATFORMS=$(PLATFORM)
	E2E_BINARY=unused $(GO) test ./e2e -run '^TestArchive$$' -count=1 -args -archive $(CURDIR)/dist/$(PACKAGE)-$(PLATFORM).tar.gz
	CGO_ENABLED=0 $(GO) test ./sql/parse

.PHONY: image-root
image-root: dist/bin/linux-$(shell $(GO) env GOARCH)/skein ## Put the files of the Dockerfile's target "local" into dist/image
	rm -rf dist/image && mkdir -p dist/image/tmp dist/image/var/lib/skein dist/image/etc/ssl/certs
	cp $< dist/image/skein
	$(if $(CA_FILE),cp $(CA_FILE) dist/image/etc/ssl/certs/ca-certificates.crt,@echo "No CA_FILE: the image cannot verify the certificates of S3 stores.")

.PHONY: test-compose
test-compose: image-root ## Load, kill and recreate the compose cluster: with Docker, or else in Linux namespaces, and there also with a bucket
	E2E_BINARY=unused $(GO) test ./e2e -run '^TestComposeCluster' -count=1 -v -args -compose.image $(CURDIR)/dist/image

# The end-to-end tests come first because they take longest. The other packages run beside them,
# and more of them than there are cores, because their tests wait much of the time.
.PHONY: test
test: ## Run the quick tests; RACE=1 adds test-race
	@echo "The first run takes 8 to 28 minutes on two cores. The end-to-end tests report last."
	$(GOTEST) -short -timeout 20m -p $$(($$(getconf _NPROCESSORS_ONLN) + 2)) ./e2e ./internal/testing/{archtest,doctest} \
	  $$($(GO) list -find ./... | grep -Ev '^skein/(e2e|internal/testing)/') $(STAND_INS) $(TEST_FLAGS)
	$(if $(RACE),$(MAKE) test-race)

.PHONY: test-e2e
test-e2e: $(RUNPART) ## Run the short end-to-end tests that need no other program, the simulation, and the tests of the test tools
	$(GOTEST) $(BY_LONG_TEST) -short -timeout 40m -run . \
	  $$($(GO) list -find ./e2e/... ./internal/testing/... | grep -Ev '/(programs|mirror|soak|kafka|debezium|telegraf|sso|kubernetes|archtest|doctest)$$') $(TEST_FLAGS)

.PHONY: test-long
test-long: ## Run all Go tests that need no other program at full size, with the crash and chaos tests, and then test-race
	$(GOTEST) -timeout 120m ./e2e ./... $(STAND_INS) $(TEST_FLAGS)
	$(MAKE) test-race

# One package runs at a time: under the detector, the elections of the consensus tests need two cores.
# The packages are built first, because -p 1 would compile on one core.
.PHONY: test-race
test-race: $(RUNPART) ## Run the concurrent packages with the race detector; IN=A,B or EXCEPT=A,B selects folders
	packages=$$(.ci/concurrent '$(IN)' '$(EXCEPT)') && export $(RACE_ENV) && $(GO) build -race $$packages && \
	  $(GOTEST) $(BY_TEST) -race -short -timeout 30m -p 1 $$packages $(TEST_FLAGS)

# The next targets divide the Go tests of test-long among them.
UPGRADE_TESTS := Upgrade|Release|Conversion

.PHONY: test-long-packages
test-long-packages: $(RUNPART) ## Run the packages that have long or reduced tests and no target of their own, at full size
	$(GOTEST) $(BY_LONG_TEST) -timeout 30m $(TEST_FLAGS) \
	  $$(git grep --untracked -lE 'testtier\.(Long|Reduced)' -- '*_test.go' | sed -E 's,(.*)/.*,./\1,' | sort -u | grep -Evx './e2e(/archive|/clocks|/cold|/consume|/damage|/faults|/programs|/restarts|/soak|/sorting)?')

.PHONY: test-long-e2e
test-long-e2e: $(RUNPART) ## Run the end-to-end tests at full size, except the SQL suites and the upgrades
	$(GOTEST) $(BY_LONG_TEST) -timeout 120m ./e2e -skip '^TestSLT|UnderChurn$$|$(UPGRADE_TESTS)' $(TEST_FLAGS)

.PHONY: test-archive
test-archive: build $(RUNPART) ## Follow clusters through kills and outages, and restore random moments
	E2E_BINARY=$(CURDIR)/bin/skein $(GOTEST) $(BY_LONG_TEST) -count=1 -timeout 60m ./e2e/archive $(TEST_FLAGS)

.PHONY: test-damage
test-damage: build ## Damage each kind of file on one node and on one of three workers, and fail their volumes
	E2E_BINARY=$(CURDIR)/bin/skein $(GOTEST) -count=1 -timeout 180m ./e2e/damage $(TEST_FLAGS)

.PHONY: test-restarts
test-restarts: build $(RUNPART) ## Restart, kill and upgrade the workers of running exports and loads
	E2E_BINARY=$(CURDIR)/bin/skein $(GOTEST) $(BY_LONG_TEST) -count=1 -timeout 30m ./e2e/restarts $(TEST_FLAGS)

.PHONY: test-sorting
test-sorting: build $(RUNPART) ## Compare tables that have a sort key with unsorted twins, under seeded workloads
	E2E_BINARY=$(CURDIR)/bin/skein $(GOTEST) $(BY_LONG_TEST) -count=1 -timeout 30m ./e2e/sorting $(TEST_FLAGS)

.PHONY: test-faults
test-faults: build ## Run reads, writes and DDL beside each fault of one worker, disk, link or client
	E2E_BINARY=$(CURDIR)/bin/skein $(GOTEST) -count=1 -timeout 180m ./e2e/faults $(TEST_FLAGS)

.PHONY: test-cold
test-cold: build ## Pause, kill and lose workers around their requests to the bucket of cold rows
	E2E_BINARY=$(CURDIR)/bin/skein $(GOTEST) -count=1 -timeout 60m ./e2e/cold $(TEST_FLAGS)

.PHONY: test-clocks
test-clocks: build $(RUNPART) ## Commit, read and expire rows while the clocks of workers and gateways are wrong
	E2E_BINARY=$(CURDIR)/bin/skein $(GOTEST) $(BY_LONG_TEST) -count=1 -timeout 30m ./e2e/clocks $(TEST_FLAGS)

.PHONY: test-upgrade
test-upgrade: $(RUNPART) ## Open the data and backups of the releases, upgrade a cluster, and try mixed releases
	$(GOTEST) $(BY_LONG_TEST) -count=1 -timeout 40m ./e2e -run '$(UPGRADE_TESTS)' $(TEST_FLAGS)

.PHONY: test-slt
test-slt: ## Run the SQL suites of e2e/testdata/slt
	$(GOTEST) -count=1 ./e2e -run '^TestSLT$$'

.PHONY: test-slt-cluster
test-slt-cluster: ## Run the SQL suites on three workers
	$(GOTEST) -count=1 -timeout 30m ./e2e -run '^TestSLTOnCluster$$'

.PHONY: test-slt-postgres
test-slt-postgres: ## Run the SQL suites through PostgreSQL's protocol
	$(GOTEST) -count=1 -timeout 30m ./e2e -run '^TestSLTOverPostgres$$'

.PHONY: test-plans
test-plans: ## Run the SQL suites with the smallest thresholds, and without each rule of the planner
	$(GOTEST) -count=1 -timeout 180m ./e2e -run '^TestSLT(AtSmallestThresholds|WithoutEachRule)$$'

.PHONY: test-churn test-churn-slt test-churn-random
test-churn: test-churn-slt test-churn-random ## Run SQL suites and random queries on 1, 3 and 8 workers, during splits, moves, pauses and kills
test-churn-slt:
	$(GOTEST) -count=1 -timeout 60m ./e2e -run '^TestSLTUnderChurn$$'
test-churn-random:
	$(GOTEST) -count=1 -timeout 60m ./e2e -run '^TestRandomQueriesUnderChurn$$'

ADBC_LIBRARY := $(CURDIR)/.cache/adbc/adbc_driver_flightsql/libadbc_driver_flightsql.so

$(ADBC_LIBRARY): e2e/adbc/requirements.txt .cache/venv/.ci/installed
	.cache/venv/.ci/bin/pip install --quiet --disable-pip-version-check --no-deps --upgrade --target .cache/adbc -r $<
	touch $@

.PHONY: test-adbc
test-adbc: build $(ADBC_LIBRARY) ## Test through ADBC's driver in Go, and run its validation suite; also needs a C++ compiler and Python
	cd e2e/adbc && E2E_BINARY=$(CURDIR)/bin/skein ADBC_FLIGHTSQL_LIBRARY=$(ADBC_LIBRARY) $(GO) test -count=1 ./...

# A copy of go.mod keeps the command from writing to the checkout.
.PHONY: download
download: ## Check that the modules of every go.mod download into an empty cache
	@set -e; scratch=$$(mktemp -d); trap 'rm -rf "$$scratch"' EXIT; \
	for file in $$(git ls-files '*go.mod'); do \
	  echo "$$file"; dir=$$(dirname "$$file"); \
	  rm -f "$$scratch"/go.*; cp "$$dir"/go.* "$$scratch"; \
	  GOWORK=off GOMODCACHE="$$scratch/modules" $(GO) -C "$$dir" mod download -modcacherw -modfile "$$scratch/go.mod"; \
	done

.PHONY: test-lake
test-lake: .cache/venv/e2e/lake/installed build ## Read tables that deltalake and pyiceberg write; also needs Python
	$(<D)/bin/pytest -q -p no:cacheprovider e2e/lake

.cache/spark/installed: e2e/spark/pom.xml
	rm -rf $(@D)
	mvn --batch-mode --quiet --file $< dependency:copy-dependencies -DoutputDirectory=$(CURDIR)/$(@D)
	touch $@

# Spark 4.1 runs only on Java 17 and 21.
SPARK_JDK ?= $(CURDIR)/.cache/jdk21/lib/jvm

$(CURDIR)/.cache/jdk21/lib/jvm/bin/java:
	micromamba create --yes --quiet --prefix $(CURDIR)/.cache/jdk21 --channel conda-forge openjdk=21

.PHONY: test-spark
test-spark: .cache/venv/e2e/spark/installed .cache/spark/installed $(SPARK_JDK)/bin/java build ## Share Iceberg tables with Spark, also in Apache Iceberg's REST catalog; also needs Python, Maven, and micromamba or SPARK_JDK=DIR
	JAVA_HOME="$(SPARK_JDK)" PATH="$(CURDIR)/$(<D)/bin:$(SPARK_JDK)/bin:$$PATH" pytest -q -p no:cacheprovider e2e/spark

# $(call debian,PACKAGES) installs Debian's packages as root, and fails for other users.
debian = { if [ "$$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then \
	  echo "$@ is missing. Install it, for example from Debian's $(1)." >&2; exit 1; fi; \
	mkdir -p .cache && DEBIAN_FRONTEND=noninteractive flock .cache/apt.lock sh -c \
	  'apt-get update -qq && apt-get install -qq --yes --no-install-recommends $(1)' >/dev/null; }

# Each of these makes sure that a program is installed. Some tests skip a part without it, so .ci/suites names them.
.PHONY: libreoffice chromium nginx shellcheck npm
libreoffice:
	@command -v soffice >/dev/null || $(call debian,libreoffice-calc-nogui)
chromium:
	@command -v chromium >/dev/null || $(call debian,chromium fonts-dejavu-core)
nginx shellcheck npm:
	@command -v $@ >/dev/null || $(call debian,$@)

.PHONY: test-workbooks
test-workbooks: .cache/venv/e2e/workbooks/installed build libreoffice ## Exchange workbooks with openpyxl, XlsxWriter and LibreOffice; installs Debian's LibreOffice as root
	$(<D)/bin/pytest -q -p no:cacheprovider e2e/workbooks

# The folder of PostgreSQL's initdb. The default is the newest that Debian has installed.
PG_BIN ?= $(patsubst %/initdb,%,$(lastword $(sort $(wildcard /usr/lib/postgresql/*/bin/initdb))))

.PHONY: postgresql
postgresql:
	@[ -n "$(PG_BIN)" ] || $(call debian,postgresql)

# Make caches directory listings, so the shell looks for a PostgreSQL that was installed just now.
FIND_PG_BIN = $(or $(PG_BIN),$$(dirname $$(ls /usr/lib/postgresql/*/bin/initdb | tail -1)))

.PHONY: test-last-release
test-last-release: ## Run the SQL suites of the last release on it and on this build, and compare the results; builds that release once
	$(GOTEST) -short -timeout 40m ./e2e/programs $(TEST_FLAGS)

.PHONY: test-programs
test-programs: build postgresql ## Compare the SQL suites of releases 0.4 to 0.6 with those releases, also after an upgrade and from their dumps
	E2E_BINARY=$(CURDIR)/bin/skein E2E_PG_BIN=$(FIND_PG_BIN) $(GOTEST) ./e2e/programs -count=1 -timeout 240m $(TEST_FLAGS)

.PHONY: test-mirror
test-mirror: build postgresql $(RUNPART) ## Test skein mirror against a scratch PostgreSQL, under pgbench with kills; installs Debian's postgresql as root
	E2E_BINARY=$(CURDIR)/bin/skein E2E_PG_BIN=$(FIND_PG_BIN) $(GOTEST) $(BY_TEST) ./e2e/mirror -count=1 -timeout 120m $(TEST_FLAGS)

# The test logs its progress, which GOTEST would hide.
.PHONY: test-soak
test-soak: build postgresql ## Run all features at once under faults for MINUTES=45 with SEED=1; copies must agree, and nothing may leak
	mkdir -p .cache/soak
	E2E_BINARY=$(CURDIR)/bin/skein E2E_PG_BIN=$(FIND_PG_BIN) $(GO) test ./e2e/soak -vet=off -count=1 -v -timeout $$(($(MINUTES) + 30))m \
	  -artifacts -outputdir $(CURDIR)/.cache/soak $(TEST_FLAGS) -args -minutes=$(MINUTES) -seed=$(SEED)

PG_VERSIONS ?= 14 17 18

# Under root the server runs as nobody, who may be unable to enter the checkout. So the programs go to a temporary folder.
.PHONY: test-mirror-versions
test-mirror-versions: ## The same on PG_VERSIONS="14 17 18" from conda-forge; also needs micromamba
	@set -e; scratch=$$(mktemp -d); trap 'rm -rf "$$scratch"' EXIT; chmod 755 "$$scratch"; umask 022; \
	for version in $(PG_VERSIONS); do \
	  micromamba create --yes --quiet --prefix "$$scratch/$$version" --channel conda-forge postgresql=$$version; \
	  $(MAKE) test-mirror PG_BIN="$$scratch/$$version/bin"; \
	done

# INSTALL_PG17 begins a recipe that finds PostgreSQL 17's programs in $$pg17. They go to a temporary folder for the same reason.
INSTALL_PG17 = set -e; scratch=$$(mktemp -d); trap 'rm -rf "$$scratch"' EXIT; chmod 755 "$$scratch"; umask 022; pg17="$(or $(PG17_BIN),$$scratch/17/bin)"; \
	$(if $(PG17_BIN),,micromamba create --yes --quiet --prefix "$$scratch/17" --channel conda-forge postgresql=17;)

KAFKA    := .cache/java/kafka
DEBEZIUM := .cache/java/debezium

$(KAFKA)/installed: internal/testing/kafkatest/pom.xml
$(DEBEZIUM)/installed: e2e/debezium/pom.xml
$(KAFKA)/installed $(DEBEZIUM)/installed:
	rm -rf $(@D)
	mvn --batch-mode --quiet --file $< dependency:copy-dependencies -DoutputDirectory=$(CURDIR)/$(@D)
	touch $@

.PHONY: test-consume
test-consume: build $(RUNPART) ## Test skein consume against an in-process fake of Kafka, at full size
	E2E_BINARY=$(CURDIR)/bin/skein $(GOTEST) $(BY_LONG_TEST) -count=1 -timeout 30m ./e2e/consume $(TEST_FLAGS)

.PHONY: test-kafka
test-kafka: build $(KAFKA)/installed ## Test skein consume and its guide against a real broker; also needs JDK 25 and Maven
	E2E_BINARY=$(CURDIR)/bin/skein E2E_KAFKA=$(CURDIR)/$(KAFKA) $(GOTEST) -count=1 -timeout 20m ./e2e/kafka $(TEST_FLAGS)

.PHONY: test-debezium
test-debezium: build $(KAFKA)/installed $(DEBEZIUM)/installed ## Compare tables that Debezium feeds with their source; also needs JDK 25, Maven, and micromamba or PG17_BIN=DIR
	$(INSTALL_PG17) E2E_BINARY=$(CURDIR)/bin/skein E2E_PG_BIN="$$pg17" E2E_KAFKA=$(CURDIR)/$(KAFKA) E2E_DEBEZIUM=$(CURDIR)/$(DEBEZIUM) \
	  $(GOTEST) ./e2e/debezium -count=1 -timeout 20m $(TEST_FLAGS)

.PHONY: test-telegraf
test-telegraf: build postgresql ## Compare the tables that Telegraf writes in Skein and in PostgreSQL; installs Debian's postgresql as root
	$(GO) -C e2e/telegraf/agent build -o $(CURDIR)/.cache/bin/telegraf-agent .
	E2E_BINARY=$(CURDIR)/bin/skein E2E_PG_BIN=$(FIND_PG_BIN) E2E_TELEGRAF=$(CURDIR)/.cache/bin/telegraf-agent $(GOTEST) ./e2e/telegraf -count=1 $(TEST_FLAGS)

.cache/node/postgres/installed: e2e/postgres/node/package.json
.cache/node/migrations/installed: e2e/postgres/migrations/package.json
.cache/node/eslint/installed: .ci/eslint/package.json
.cache/node/postgres/installed .cache/node/migrations/installed .cache/node/eslint/installed:
	$(call install-once,cp $< $(@D) && npm install --silent --no-fund --no-audit --prefix $(@D))

PGJDBC_VERSION := 42.7.15
PGJDBC         := .cache/java/postgresql-$(PGJDBC_VERSION).jar

$(PGJDBC):
	mvn --batch-mode --no-transfer-progress --quiet dependency:copy -Dartifact=org.postgresql:postgresql:$(PGJDBC_VERSION) -DoutputDirectory=$(@D)

POSTGRES_CLIENTS := .cache/venv/e2e/postgres/installed $(if $(shell command -v npm),.cache/node/postgres/installed)
POSTGRES_ENV      = E2E_BINARY=$(CURDIR)/bin/skein E2E_PG_BIN=$(FIND_PG_BIN) E2E_PYTHON=$(CURDIR)/.cache/venv/e2e/postgres/bin/python \
	E2E_NODE=$(if $(shell command -v npm),$(CURDIR)/.cache/node/postgres)

.PHONY: test-postgres
test-postgres: build postgresql $(POSTGRES_CLIENTS) ## Test PostgreSQL's protocol with psql and drivers; also needs Python, and installs Debian's postgresql as root
	$(POSTGRES_ENV) $(GOTEST) ./e2e/postgres -count=1 -short $(TEST_FLAGS)

.PHONY: test-write-paths test-write-paths-slt test-write-paths-locks
test-write-paths: test-write-paths-slt test-write-paths-locks ## Run the SQL and interleaving suites with each write path forced; installs Debian's postgresql as root
test-write-paths-slt:
	$(GOTEST) -count=1 -timeout 120m ./e2e -run '^TestSLTOnEachWritePath$$'
test-write-paths-locks: postgresql
	E2E_WRITE_PATHS=1 E2E_PG_BIN=$(FIND_PG_BIN) $(GOTEST) -count=1 -timeout 30m ./e2e/postgres -run '^TestInterleavingsOnEachWritePath$$'

# A test ends its server with a kill, so the reports go to files.
.PHONY: test-postgres-race
test-postgres-race: postgresql $(POSTGRES_CLIENTS) ## The same against a server that is built with the race detector
	rm -rf .cache/race && $(RACE_ENV) $(GO) build -race -o .cache/race/skein ./cmd/skein
	$(POSTGRES_ENV) E2E_BINARY=$(CURDIR)/.cache/race/skein GORACE="$(GORACE) log_path=$(CURDIR)/.cache/race/report" \
	  $(GOTEST) ./e2e/postgres -count=1 -short -timeout 30m $(TEST_FLAGS); \
	  status=$$?; ! cat .cache/race/report.* 2>/dev/null && exit $$status

# It pins another psycopg than the drivers' tests use.
MELTANO := .cache/venv/e2e/postgres/meltano

.PHONY: test-postgres-all
test-postgres-all: build postgresql $(POSTGRES_CLIENTS) $(PGJDBC) .cache/node/migrations/installed $(MELTANO)/installed $(RUNPART) ## The same with the slow clients; also needs a JDK, Maven and Node
	$(POSTGRES_ENV) E2E_MELTANO=$(CURDIR)/$(MELTANO)/bin/target-postgres E2E_JDBC=$(CURDIR)/$(PGJDBC) E2E_MIGRATIONS=$(CURDIR)/.cache/node/migrations E2E_THOROUGH=1 $(GOTEST) $(BY_TEST) ./e2e/postgres -count=1 -timeout 60m $(TEST_FLAGS)

.cache/java/tools/installed: e2e/postgres/java/pom.xml $(wildcard e2e/postgres/java/*.java)
	rm -rf $(@D)
	mvn --batch-mode --quiet --file $< dependency:copy-dependencies -DoutputDirectory=$(CURDIR)/$(@D)
	javac -proc:none -cp '$(@D)/*' -d $(@D) $(filter %.java,$^)
	touch $@

.PHONY: test-postgres-java
test-postgres-java: build postgresql .cache/java/tools/installed ## Compare Flyway, Liquibase and Hibernate on Skein and on PostgreSQL; also needs JDK 25 and Maven
	$(POSTGRES_ENV) E2E_JAVA_TOOLS=$(CURDIR)/.cache/java/tools $(GOTEST) ./e2e/postgres -count=1 -timeout 20m -run '^TestTool(Flyway|Liquibase|Hibernate)$$' $(TEST_FLAGS)

.PHONY: test-postgres-browsers
test-postgres-browsers: .cache/venv/e2e/postgres/browsers/installed build postgresql ## Compare DuckDB's ATTACH and pgcli on Skein and PostgreSQL; also needs Python
	$(POSTGRES_ENV) E2E_BROWSERS=$(CURDIR)/$(<D)/bin/python $(GOTEST) ./e2e/postgres -run '^TestTool(DuckDB|Pgcli)$$' -count=1 $(TEST_FLAGS)

.PHONY: test-pgadmin
test-pgadmin: .cache/venv/e2e/postgres/pgadmin/installed build postgresql chromium ## The same for pgAdmin, and use it in a headless browser. SCREENSHOTS=DIR saves pictures
	$(if $(SCREENSHOTS),mkdir -p $(SCREENSHOTS))
	$(POSTGRES_ENV) E2E_PGADMIN=$(CURDIR)/$(<D)/bin/python E2E_CHROMIUM=$$(command -v $(CHROMIUM)) E2E_SCREENSHOTS=$(abspath $(SCREENSHOTS)) \
	  $(GOTEST) ./e2e/postgres -run '^TestToolPgAdmin$$' -count=1 -timeout 20m $(TEST_FLAGS)

WEED ?= $(or $(shell command -v weed),$(CURDIR)/.cache/seaweedfs/bin/weed)

.PHONY: test-seaweedfs
test-seaweedfs: build $(WEED) ## Test the S3 client, an encrypted archive and cold rows against SeaweedFS; also needs weed, or micromamba to install it
	$(GO) test ./internal/files/store ./internal/files/coldstore -run '^TestSeaweedFS$$' -count=1 -v -args -weed $(abspath $(WEED))
	E2E_BINARY=$(CURDIR)/bin/skein $(GOTEST) -p 1 ./e2e/archive ./e2e/cold -run 'SeaweedFS$$' -count=1 -args -weed $(abspath $(WEED))

$(CURDIR)/.cache/seaweedfs/bin/weed:
	micromamba create --yes --quiet --prefix $(CURDIR)/.cache/seaweedfs --channel conda-forge seaweedfs

# The folders of helm alone, and of helm, kubectl, etcd and Kubernetes' servers.
HELM_BIN       ?= $(or $(patsubst %/helm,%,$(shell command -v helm)),$(CURDIR)/.cache/helm/bin)
KUBERNETES_BIN ?= $(CURDIR)/.cache/kubernetes/bin

.PHONY: test-chart
test-chart: build $(HELM_BIN)/helm ## Lint and render the Helm chart, and check its settings; also needs helm, or micromamba to install it
	E2E_BINARY=$(CURDIR)/bin/skein $(GOTEST) ./e2e/kubernetes -run '^TestChart' -count=1 -args -kubernetes.programs $(abspath $(HELM_BIN))

.PHONY: test-kubernetes
test-kubernetes: build $(KUBERNETES_BIN)/kube-apiserver $(RUNPART) ## Install, scale, break and upgrade the chart under a real control plane; also needs Linux, root and micromamba
	E2E_BINARY=$(CURDIR)/bin/skein $(GOTEST) $(BY_TEST) ./e2e/kubernetes -run '^TestCluster' -count=1 -timeout 30m $(TEST_FLAGS) -args -kubernetes.programs $(abspath $(KUBERNETES_BIN))

$(CURDIR)/.cache/helm/bin/helm:
	micromamba create --yes --quiet --prefix $(CURDIR)/.cache/helm --channel conda-forge kubernetes-helm=4

$(CURDIR)/.cache/kubernetes/bin/kube-apiserver:
	micromamba create --yes --quiet --prefix $(CURDIR)/.cache/kubernetes --channel conda-forge kubernetes-helm=4 kubernetes-server=1.34 kubernetes-client=1.34 etcd

CHROMIUM ?= chromium

.PHONY: test-console
test-console: ## Test the console in a headless browser; also needs chromium. SCREENSHOTS=DIR saves pictures
	$(if $(SCREENSHOTS),mkdir -p $(SCREENSHOTS))
	$(GOTEST) ./e2e -run '^TestBrowser' -count=1 -args -console.browser=$(CHROMIUM) -console.screenshots=$(abspath $(SCREENSHOTS))

.cache/node/sso/installed: e2e/sso/provider/package.json
	mkdir -p $(@D) && cp $< $(@D)
	npm install --silent --no-fund --no-audit --prefix $(@D)
	touch $@

# Node looks for packages beside the script.
.cache/node/sso/provider.js: e2e/sso/provider/provider.js .cache/node/sso/installed
	cp $< $@

FLIGHT_JDBC_VERSION := 19.0.0
FLIGHT_JDBC         := .cache/java/flight-sql-jdbc-driver-$(FLIGHT_JDBC_VERSION).jar

$(FLIGHT_JDBC):
	mvn --batch-mode --no-transfer-progress --quiet dependency:copy -Dartifact=org.apache.arrow:flight-sql-jdbc-driver:$(FLIGHT_JDBC_VERSION) -DoutputDirectory=$(@D)

SSO_NEEDS := build .cache/node/sso/provider.js .cache/venv/clients/python/tests/installed .cache/venv/e2e/postgres/installed
SSO_ENV    = E2E_BINARY=$(CURDIR)/bin/skein E2E_PROVIDER=$(CURDIR)/.cache/node/sso E2E_CHROMIUM=$$(command -v $(CHROMIUM)) E2E_PSQL=$$(command -v psql) \
	E2E_PYTHON=$(CURDIR)/$(CLIENT_VENV)/bin/python E2E_PSYCOPG=$(CURDIR)/.cache/venv/e2e/postgres/bin/python E2E_SCREENSHOTS=$(abspath $(SCREENSHOTS))

.PHONY: test-sso
test-sso: $(SSO_NEEDS) ## Test single sign-on against npm's oidc-provider; also needs Node and Python, and uses chromium and psql
	$(if $(SCREENSHOTS),mkdir -p $(SCREENSHOTS))
	$(SSO_ENV) $(GOTEST) ./e2e/sso -count=1 $(TEST_FLAGS)

.PHONY: test-sso-all
test-sso-all: $(SSO_NEEDS) $(FLIGHT_JDBC) ## The same with JDBC, Ibis, dbt and logins that expire; also needs a JDK and Maven
	$(SSO_ENV) E2E_JDBC=$(CURDIR)/$(FLIGHT_JDBC) E2E_THOROUGH=1 $(GOTEST) ./e2e/sso -count=1 $(TEST_FLAGS)

.PHONY: test-sessions
test-sessions: .cache/venv/e2e/sessions/installed build $(FLIGHT_JDBC) ## Test Flight sessions through ADBC, JDBC and pyarrow; also needs Python, a JDK and Maven
	E2E_BINARY=$(CURDIR)/bin/skein E2E_SESSIONS_PYTHON=$(CURDIR)/$(<D)/bin/python E2E_JDBC=$(CURDIR)/$(FLIGHT_JDBC) \
	  $(GOTEST) ./e2e/sessions -count=1 $(TEST_FLAGS)

PROMTOOL ?= $(or $(shell command -v promtool),$(CURDIR)/.cache/prometheus/usr/bin/promtool)

.PHONY: test-alerts
test-alerts: $(PROMTOOL) ## Test the alert rules; also needs promtool, or apt-get to download it
	$(PROMTOOL) check config examples/cluster/prometheus.yml
	$(PROMTOOL) test rules examples/cluster/alerts_test.yml

PROMETHEUS ?= $(dir $(PROMTOOL))prometheus

.PHONY: test-grafana
test-grafana: build $(PROMTOOL) ## Run the Grafana dashboard's queries on a Prometheus that scrapes a cluster; needs prometheus beside promtool
	E2E_BINARY=$(CURDIR)/bin/skein $(GOTEST) ./e2e -run '^TestGrafanaDashboard$$' -count=1 -args -prometheus=$(PROMETHEUS)

$(CURDIR)/.cache/prometheus/usr/bin/promtool:
	mkdir -p .cache/prometheus
	cd .cache/prometheus && apt-get download prometheus && dpkg --extract prometheus_*.deb . && rm prometheus_*.deb

STATICCHECK := GOGC=400 GOMEMLIMIT=4GiB $(CURDIR)/.cache/bin/staticcheck

# `go list` checks that e2e/adbc/go.mod is complete, which the workspace there would hide.
.PHONY: staticcheck
staticcheck:
	$(GO) build -ldflags=-w -o .cache/bin/staticcheck honnef.co/go/tools/cmd/staticcheck

# $(call lint-modules,FOLDERS) runs vet and staticcheck in nested modules.
lint-modules = set -e; for module in $(1); do (cd $$module && $(GO) vet ./... && $(STATICCHECK) ./...); done

.PHONY: lint
lint: staticcheck ## Check formatting, vet and staticcheck, also of the nested modules that import Skein
	@unformatted=$$(gofmt -l $$(git ls-files -co --exclude-standard '*.go')); \
	if [ -n "$$unformatted" ]; then echo "not formatted: $$unformatted" >&2; exit 1; fi
	$(GO) vet ./... $(STAND_INS)
	$(STATICCHECK) ./... $(STAND_INS)
	$(call lint-modules,e2e/adbc bench)
	GOWORK=off $(GO) -C e2e/adbc list -deps -test ./... >/dev/null

# The linters must compile and analyze all that these small programs import, which is about a million lines.
# They import nothing of Skein, so only a change of their own can break them.
.PHONY: lint-standalone
lint-standalone: staticcheck ## Run vet and staticcheck on the nested modules that do not import Skein
	$(call lint-modules,e2e/telegraf/agent examples/go_adbc)

# Node looks for packages beside the configuration.
.PHONY: lint-js
lint-js: npm .cache/node/eslint/installed ## Run ESLint; also needs Node
	cp .ci/eslint/eslint.config.mjs .cache/node/eslint
	.cache/node/eslint/node_modules/.bin/eslint --config .cache/node/eslint/eslint.config.mjs $$(git ls-files -co --exclude-standard '*.js' '*.mjs')

.PHONY: lint-shell
lint-shell: shellcheck ## Check the shell scripts, and the compose file if Docker's client is installed
	shellcheck --external-sources .ci/run .ci/full .ci/base .ci/concurrent .ci/coverage e2e/programs/python.sh
	bash -n examples/run.sh && bash -n examples/cluster/run.sh
	if docker compose version >/dev/null 2>&1; then docker compose config --quiet; fi

# The environment in which the Python package is tested. It cannot hold mypy, whose dependencies conflict with dbt's.
CLIENT_VENV := .cache/venv/clients/python/tests
PYTEST      := $(CURDIR)/$(CLIENT_VENV)/bin/pytest -q -p no:cacheprovider
PIP         := pip --quiet --disable-pip-version-check
ALL_EXTRAS  := sqlalchemy,dbt,ibis

.PHONY: lint-python
lint-python: .cache/venv/.ci/installed $(CLIENT_VENV)/installed ## Run ruff and mypy; also needs Python
	$(<D)/bin/ruff check --no-cache $(PYTHON) clients/python e2e/lake e2e/postgres e2e/sessions e2e/spark e2e/sso e2e/workbooks
	$(<D)/bin/ruff format --no-cache --check $(PYTHON) clients/python e2e/lake e2e/postgres e2e/sessions e2e/spark e2e/sso e2e/workbooks
	$(<D)/bin/mypy --cache-dir .cache/mypy --strict --ignore-missing-imports $(PYTHON)
	cd clients/python && $(CURDIR)/$(<D)/bin/mypy --cache-dir $(CURDIR)/.cache/mypy-client --python-executable $(CURDIR)/$(CLIENT_VENV)/bin/python src

# The tests use the package as pip installs it.
.PHONY: python-wheel
python-wheel: $(CLIENT_VENV)/installed
	rm -rf .cache/wheel
	SKEIN_BUILD_SERVER=0 $(<D)/bin/$(PIP) wheel --no-deps --wheel-dir .cache/wheel ./clients/python

# $(call install-wheel,EXTRAS) installs it in the environment of the first prerequisite. That
# fails if the pinned versions do not satisfy the package.
install-wheel = $(<D)/bin/$(PIP) install --no-index --no-deps --force-reinstall .cache/wheel/*.whl && \
	$(<D)/bin/$(PIP) install --no-index "skein-client[$(1)]"

.PHONY: python-package
python-package: $(CLIENT_VENV)/installed python-wheel
	$(call install-wheel,$(ALL_EXTRAS))

.PHONY: test-python
test-python: build python-package test-python-oldest ## Run the quick tests of the Python package; also needs Python, and micromamba or OLDEST_PYTHON=PROGRAM
	cd clients/python && $(PYTEST)

.PHONY: test-programs-python
test-programs-python: build python-package ## Run the Python tests of releases 0.4 to 0.6, or of COMMITS
	set -e; for commit in $(or $(COMMITS),$(wordlist 4,$(words $(RELEASES)),$(RELEASES))); do \
	  SKEIN_BINARY=$(CURDIR)/bin/skein e2e/programs/python.sh $(CURDIR)/$(CLIENT_VENV)/bin/python $$commit; \
	done

# Each of these directories of clients/python/suites has an environment of its own.
PYTHON_SUITES := $(addprefix test-python-,oldest superset ibis dlt marimo notebook)

.PHONY: $(PYTHON_SUITES)
$(PYTHON_SUITES): test-python-%: .cache/venv/clients/python/suites/%/installed build python-wheel
	$(call install-wheel,$(if $(filter ibis,$*),ibis,sqlalchemy))
	set -e; for file in $$(find clients/python/suites/$* -name pytest.ini); do \
	  (cd $$(dirname $$file) && $(CURDIR)/$(<D)/bin/pytest -q -p no:cacheprovider); \
	done

WHEEL_VENV := .cache/venv/clients/python/wheels

# The platform tags. Go 1.27 needs macOS 13.
TAG_linux-amd64  := manylinux_2_17_x86_64.manylinux2014_x86_64
TAG_linux-arm64  := manylinux_2_17_aarch64.manylinux2014_aarch64
TAG_darwin-amd64 := macosx_13_0_x86_64
TAG_darwin-arm64 := macosx_13_0_arm64

# Zig compiles the native parser for glibc 2.17 and the architecture's baseline processor, with PostgreSQL's
# flags. The tags leave all other C code out. The build cache knows CC by its text, so that has no path.
dist/native/linux-%/skein: $(WHEEL_VENV)/zig/installed FORCE
	PATH="$(CURDIR)/$(<D)/bin:$$PATH" CGO_ENABLED=1 GOOS=linux GOARCH=$* \
	  CC="python -m ziglang cc -target $(if $(filter amd64,$*),x86_64,aarch64)-linux-gnu.2.17 -mcpu=baseline" \
	  CGO_CFLAGS="-O2 -fwrapv -fno-strict-aliasing -fno-sanitize=undefined" \
	  $(GO) build -tags netgo,osusergo,pebblegozstd -ldflags "-s -w -extldflags=-s $(LDFLAGS)" -o $@ ./cmd/skein

# Compiling C for macOS needs Apple's SDK, so those wheels have the binaries of `make dist`.
wheel-binary = dist/$(if $(filter linux-%,$(1)),native,bin)/$(1)/skein
with-server  = SKEIN_BUILD_SERVER=1 SKEIN_WHEEL_BINARY="$(CURDIR)/$(2)" SKEIN_WHEEL_TAG=$(TAG_$(1))
HATCHLING    = "$(CURDIR)/$(WHEEL_VENV)/bin/hatchling" build

.PHONY: wheels
wheels: $(WHEEL_VENV)/installed $(foreach p,$(PLATFORMS),$(call wheel-binary,$(p))) ## Make wheels with the server for PLATFORMS, a client-only wheel and a source archive in dist/wheels; needs Python
	rm -rf dist/wheels
	cd clients/python && SKEIN_BUILD_SERVER=0 $(HATCHLING) -d "$(CURDIR)/dist/wheels" -t sdist -t wheel
	cd clients/python $(foreach p,$(PLATFORMS),&& $(call with-server,$(p),$(call wheel-binary,$(p))) $(HATCHLING) -d "$(CURDIR)/dist/wheels" -t wheel)

.PHONY: test-wheels
test-wheels: $(CLIENT_VENV)/installed wheels ## Install the wheel, the source archive, a git URL and a path outside the checkout, and use each
	cd clients/python/suites/install && $(PYTEST)

# It shares all compiled packages with build and test-dist, and needs no Zig.
.PHONY: test-install
test-install: $(CLIENT_VENV)/installed $(WHEEL_VENV)/installed dist/bin/$(PLATFORM)/skein ## The quick part of test-wheels, with a wheel of the static binary
	rm -rf .cache/install
	cd clients/python && $(call with-server,$(PLATFORM),dist/bin/$(PLATFORM)/skein) $(HATCHLING) -d "$(CURDIR)/.cache/install" -t sdist -t wheel
	cd clients/python/suites/install && $(PYTEST) -m 'not thorough' --wheels="$(CURDIR)/.cache/install"

# .python-version names 3.14, because dlt, pyiceberg, pgAdmin's psycopg, pandas 2 and DuckDB 1.5 have no build for 3.15.
VENV_PYTHON = python$(shell cat .python-version)

# One Python environment for each requirements.txt. Its folder may hold other environments, which must stay.
.cache/venv/%/installed: %/requirements.txt .python-version
	$(call install-once,rm -rf $(@D)/{bin$(comma)lib} && $(VENV_PYTHON) -m venv $(@D) && $(@D)/bin/$(PIP) install --no-compile -r $<)

# Users build the manual and the wheels with the newest Python, and these suites test the package on it.
NEWEST_VENVS := $(patsubst %,.cache/venv/%/installed,site $(addprefix clients/python/,wheels wheels/zig suites/marimo suites/notebook))

$(NEWEST_VENVS): VENV_PYTHON = python3.15

# The oldest Python that the package supports. Superset 6.1 and pyarrow 18 do not run on 3.14.
OLDEST_PYTHON ?= $(CURDIR)/.cache/python3.11/bin/python
OLDEST_VENVS  := $(patsubst %,.cache/venv/clients/python/suites/%/installed,oldest superset)

$(OLDEST_VENVS): VENV_PYTHON = $(OLDEST_PYTHON)
$(OLDEST_VENVS): | $(OLDEST_PYTHON)

$(CURDIR)/.cache/python3.11/bin/python:
	micromamba create --yes --quiet --prefix $(CURDIR)/.cache/python3.11 --channel conda-forge python=3.11

# The script that draws the site's diagrams.
MERMAID := 12.4.0

.cache/mermaid-$(MERMAID).js:
	set -e; scratch=$$(mktemp -d); trap 'rm -rf "$$scratch"' EXIT; \
	(cd "$$scratch" && tar -xzf "$$(npm pack --silent @mermaid-js/tiny@$(MERMAID))"); \
	mkdir -p $(@D); cp "$$scratch/package/dist/mermaid.tiny.js" $@

.PHONY: docs
docs: .cache/venv/site/installed .cache/mermaid-$(MERMAID).js ## Build the manual as a site in dist/docs, and check its links; needs Python, and npm
	$(<D)/bin/python site/build.py .cache/mermaid-$(MERMAID).js dist/docs
	@echo "Open dist/docs/index.html"

.PHONY: test-docs
test-docs: docs ## Also test the site's parser and checks, and how make figures writes its pages
	.cache/venv/site/bin/python -B -m unittest discover --quiet site
	.cache/venv/site/bin/python -B -m unittest discover --quiet --top-level-directory bench/python bench/python/figures

.PHONY: apidiff
apidiff: ## Check that the exported Go names of the releases still compile; needs the git history
	@set -eo pipefail; for release in $(RELEASES); do \
	  git cat-file -e $$release || { echo "This checkout lacks the release $$release. Fetch the full history." >&2; exit 1; }; \
	  dir=.cache/release/$$release; rm -rf $$dir; mkdir -p $$dir; \
	  git archive $$release | tar -x -C $$dir; \
	  $(GO) run ./internal/testing/apicheck $$dir .; \
	done
	@rm -rf .cache/release

.PHONY: cluster
cluster: build ## Run three workers and a gateway on this machine, until Ctrl-C
	./examples/cluster/run.sh

.PHONY: bench
bench: .cache/venv/bench/python/installed .cache/venv/bench/python/tpcds/installed build ## Suites of queries and writes against DuckDB, DataFusion and ClickHouse at SF=1; also needs Python
	$(<D)/bin/python bench/python/suites.py --sf $(SF) --tpcds-python $(<D)/tpcds/bin/python $(BENCH_FLAGS)

# DuckDB's libraries get the usual linker.
.PHONY: figures figures-smoke
figures: ## Measure the published figures in about 90 minutes, and write their tables and the chart; needs CLICKBENCH=DIR, JSONBENCH=DIR, JDK 25 and Maven; FIGURES="files memory" measures some sections again
figures-smoke: ## The same at tiny sizes and without copies of the suites, into a copy of the pages in bench/results/smoke
figures figures-smoke: .cache/venv/bench/python/installed .cache/venv/bench/python/tpcds/installed $(KAFKA)/installed build postgresql
	$(GO) -C bench build -ldflags= -o bin/ ./cmd/{cold,consume,dashboards,failover,idle,postgres,store}
	$(GO) test -vet=off -c -o bench/bin/sql.test ./sql
	PYTHONPATH=bench/python $(<D)/bin/python -m figures --go $(GO) --pg-bin $(FIND_PG_BIN) --tpcds-python $(<D)/tpcds/bin/python \
	  --kafka $(CURDIR)/$(KAFKA) --clickbench "$(CLICKBENCH)" --jsonbench "$(JSONBENCH)" $(if $(filter %-smoke,$@),--smoke) $(FIGURES)

.PHONY: bench-scaling
bench-scaling: .cache/venv/bench/python/installed build ## The modelled speed-up of TPC-H at SF=1 on 2, 4 and 8 workers, and of an ideal cluster; BENCH_FLAGS="tablets throttle delay" for the other modes
	$(<D)/bin/python bench/python/scaling.py --sf $(SF) $(BENCH_FLAGS)

.PHONY: bench-capacity
bench-capacity: .cache/venv/bench/python/installed build ## The CPU time of short statements on 1, 3 and 6 workers
	$(<D)/bin/python bench/python/capacity.py $(BENCH_FLAGS)

# With one thread for each worker, the paths do not depend on which thread gets which rows.
.PHONY: test-fast-paths
test-fast-paths: .cache/venv/bench/python/installed build ## Check that TPC-H on two and three workers has the rows and the fast paths of one worker; needs Python
	GOMAXPROCS=1 $(<D)/bin/python bench/python/scaling.py paths --workers 1,2,3 --calm 4 $(BENCH_FLAGS)

.PHONY: bench-events
bench-events: .cache/venv/bench/python/installed build ## Events, logs and metrics against ClickHouse and DuckDB: loads, sizes, queries beyond the cache, and keys
	$(<D)/bin/python bench/python/events.py $(BENCH_FLAGS)

.PHONY: test-events
test-events: .cache/venv/bench/python/installed build ## Run bench-events on small tables, whose rows must agree with ClickHouse's and DuckDB's; needs Python
	$(<D)/bin/python bench/python/events.py load warm blocks large dashboard --rows 150000 --quiet 1 --runs 1
	$(<D)/bin/python bench/python/events.py cold ingest documents keys waits --baseline bin/skein --only top_score,unique --rows 10000 --quiet 1 --rounds 1 \
	  --key-rows 50000 --key-batches 2 --wait-rows 50000

.PHONY: bench-public
bench-public: .cache/venv/bench/python/installed build ## Public suites on generated data, against ClickHouse and DuckDB; name their copies with CLICKBENCH=DIR, JSONBENCH=DIR or DBBENCHMARK=DIR
	$(<D)/bin/python bench/python/public.py --clickbench "$(CLICKBENCH)" --jsonbench "$(JSONBENCH)" --dbbenchmark "$(DBBENCHMARK)" $(BENCH_FLAGS)

.PHONY: test-public
test-public: SAMPLES = --clickbench bench/testdata/public/hits --jsonbench bench/testdata/public/documents --dbbenchmark bench/testdata/public/frames --rows 20000 --quiet 1 --runs 1
test-public: .cache/venv/bench/python/installed build ## Run bench-public on small tables with queries of our own, whose rows must agree with the peers'; needs Python
	PYTHONPATH=bench/python $(<D)/bin/python -B -m unittest --quiet test_public
	$(<D)/bin/python bench/python/public.py load warm postgres $(SAMPLES)
	$(<D)/bin/python bench/python/public.py little cold $(SAMPLES) --suites jsonbench --queries 1 --before bin/skein

.PHONY: bench-files
bench-files: .cache/venv/bench/python/installed build ## Load lineitem from CSV and Parquet and export it, against DuckDB at SF=1
	$(<D)/bin/python bench/python/files.py --sf $(SF) $(BENCH_FLAGS)

.PHONY: bench-lake
bench-lake: .cache/venv/e2e/lake/installed build ## TPC-H over Delta and Iceberg tables, against the same files by read_parquet at SF=1
	$(<D)/bin/python bench/python/lake.py --sf $(SF) $(BENCH_FLAGS)

.PHONY: bench-lake-files
bench-lake-files: .cache/venv/bench/python/lakes/installed build ## One partition of Delta and Iceberg tables with 1 M files, against DuckDB
	$(<D)/bin/python bench/python/lake_files.py $(BENCH_FLAGS)

.PHONY: bench-lake-store
bench-lake-store: .cache/venv/bench/python/lakes/installed build ## TPC-H in an S3 mock that delays each request by 20 ms, against DuckDB
	$(GO) -C bench build -o ../bin/slowstore ./cmd/slowstore
	$(<D)/bin/python bench/python/lake_store.py --sf $(SF) $(BENCH_FLAGS)

.PHONY: bench-changes
bench-changes: ## Read the changes of 10 to 100,000 updates from tablets of 100,000 to 10 million rows
	$(GO) test ./storage -run '^$$' -bench 'BenchmarkChanges' $(BENCH_FLAGS)

.PHONY: bench-consume
bench-consume: build $(KAFKA)/installed ## skein consume against skein load, its memory, and the lag from a producer to a view; also needs JDK 25 and Maven
	cd bench && $(GO) build -o bin/consume ./cmd/consume && ./bin/consume --skein ../bin/skein --kafka $(CURDIR)/$(KAFKA) $(BENCH_FLAGS)

.PHONY: bench-mirror
bench-mirror: build postgresql ## skein mirror under pgbench, in large transactions, with 500 tables, and in its first copy
	cd bench && $(GO) build -o bin/mirror ./cmd/mirror && ./bin/mirror --skein ../bin/skein --pg-bin $(FIND_PG_BIN) $(BENCH_FLAGS)

.PHONY: bench-views
bench-views: build postgresql ## Incremental against full refreshes, their cost to writers and when idle, and a view's lag under pgbench
	cd bench && $(GO) build -o bin/views ./cmd/views && ./bin/views --skein ../bin/skein --pg-bin $(FIND_PG_BIN) $(BENCH_FLAGS)

.PHONY: bench-backup
bench-backup: .cache/venv/bench/python/installed build postgresql ## Backup and restore, encryption, the follower under load and when idle, and the replay
	$(<D)/bin/python bench/python/backup.py --sf $(SF) --pg-bin $(FIND_PG_BIN) $(BENCH_FLAGS)

.PHONY: bench-size
bench-size: .cache/venv/bench/python/installed build ## A cold start and idling with 1, 5 and 10 GB, and the metadata of a million segments
	$(<D)/bin/python bench/python/size.py $(BENCH_FLAGS)
	$(GO) test ./storage -run '^$$' -bench BenchmarkManySegments -benchtime 1x -segments 1000000

.PHONY: bench-cold
bench-cold: build ## Cold rows in an S3 mock against local ones, on three workers: bytes, moves, queries and the cost of cooling
	cd bench && $(GO) build -o bin/cold ./cmd/cold && ./bin/cold --skein ../bin/skein $(BENCH_FLAGS)

.PHONY: test-bench-cold
test-bench-cold: ## Run bench-cold on small tables, whose cold rows must agree with the local ones
	$(MAKE) bench-cold BENCH_FLAGS="--only bytes,queries,move,keyed,ingest --rows 40000 --rounds 2 --runs 1 --seconds 2 --rate 8000 --quiet 1s --settle 5s"

.PHONY: bench-dashboards
bench-dashboards: build ## Twenty panels over 100 M rows under a steady ingest, plain, sorted and cold, with and without the query cache
	cd bench && $(GO) build -o bin/dashboards ./cmd/dashboards && ./bin/dashboards --skein ../bin/skein $(BENCH_FLAGS)

.PHONY: test-bench-dashboards
test-bench-dashboards: ## Run bench-dashboards on small tables, whose results must not depend on the query cache
	$(MAKE) bench-dashboards BENCH_FLAGS="--rows 600000 --rounds 1"

.PHONY: bench-create
bench-create: .cache/venv/bench/python/installed build ## New tables and their first write, in single-row INSERTs, on one node and on three workers
	$(<D)/bin/python bench/python/create.py $(BENCH_FLAGS)

.PHONY: bench-numeric
bench-numeric: .cache/venv/bench/python/installed build ## TPC-H through PostgreSQL's protocol with plain numeric columns, against declared decimals, and buckets of the epoch against date_bin
	$(<D)/bin/python bench/python/numeric.py $(BENCH_FLAGS)

.PHONY: bench-policies
bench-policies: .cache/venv/bench/python/installed build ## Point reads, aggregates and joins under a row-level policy, against its condition written out
	$(<D)/bin/python bench/python/policies.py $(BENCH_FLAGS)

.PHONY: bench-concurrency
bench-concurrency: .cache/venv/bench/python/installed build ## A small report beside two long window queries, against DuckDB, on one node and on three workers
	$(<D)/bin/python bench/python/concurrency.py $(BENCH_FLAGS)

.PHONY: bench-shares
bench-shares: .cache/venv/bench/python/installed build ## One user's panel beside another user's 100 joins, on one node and on three workers with two gateways
	$(<D)/bin/python bench/python/shares.py $(BENCH_FLAGS)

.PHONY: test-shares
test-shares: .cache/venv/bench/python/installed build ## Run bench-shares on a small table, where no query may fail or return other rows; needs Python
	$(<D)/bin/python bench/python/shares.py --rows 50000 --panels 3

.PHONY: bench-frames
bench-frames: .cache/venv/clients/python/suites/notebook/installed build ## Query a frame of 5 M rows against DuckDB, and write and read it against hand-tuned ADBC
	PYTHONPATH=clients/python/src $(<D)/bin/python bench/python/frames.py $(BENCH_FLAGS)

.PHONY: bench-embedded
bench-embedded: .cache/venv/bench/python/installed build ## Open a database through skein.connect(path=...): time, memory and disk, against DuckDB
	PYTHONPATH=clients/python/src $(<D)/bin/python bench/python/embedded.py $(BENCH_FLAGS)

.PHONY: bench-cluster
bench-cluster: build ## Cancel latency and 100 clients at once, on three workers with TPC-H
	cd bench && $(GO) build -o bin/cluster ./cmd/cluster && ./bin/cluster --sf $(SF) --skein ../bin/skein $(BENCH_FLAGS)

.PHONY: bench-lifecycle
bench-lifecycle: SF = 10
bench-lifecycle: build ## A keyless table of SF=10 on three workers of 2 GiB: changes, kills, a sort; checks rows, disk and memory
	cd bench && $(GO) build -o bin/lifecycle ./cmd/lifecycle && ./bin/lifecycle --sf $(SF) --skein ../bin/skein $(BENCH_FLAGS)

.PHONY: bench-soak
bench-soak: build ## CLIENTS=100 read, write, ingest and cancel at once for SECONDS=60, twice; nothing may stay behind
	cd bench && $(GO) build -o bin/cluster ./cmd/cluster && ./bin/cluster --only soak --sf 0.1 --clients $(CLIENTS) --soak $(SECONDS)s --skein ../bin/skein $(BENCH_FLAGS)

.PHONY: bench-rebalance
bench-rebalance: build ## A fourth worker joins three with 24 tablets of TPC-H and is filled under query load
	cd bench && $(GO) build -o bin/cluster ./cmd/cluster && ./bin/cluster --rebalance --tablets 4 --clients 4 --sf $(SF) --skein ../bin/skein $(BENCH_FLAGS)

.PHONY: chaos
chaos: ## Inject faults into a cluster under load for SECONDS=60, or FAULTS=1000 of them; SEED=0 picks a random seed
	$(GO) test ./e2e -run '^TestChaos$$' -count=1 -v -timeout 24h -args -chaos.lasts=$(SECONDS)s -chaos.faults=$(FAULTS) -chaos.seed=$(SEED)

# A seed that is given is replayed with its trace. Otherwise all cores share the seeds from FIRST on.
SIMULATE = $(if $(filter file,$(origin SEED)),-simulation.seed=$(or $(FIRST),1) -simulation.seeds=$(SEEDS) \
	-simulation.processes=$(shell getconf _NPROCESSORS_ONLN),-simulation.seed=$(SEED) -simulation.seeds=1 -simulation.trace)

.PHONY: simulate
simulate: ## Run SEEDS=100000 deterministic simulations of a cluster under faults; SEED=7 replays one and prints its trace
	$(GO) test ./internal/testing/simulation -run '^TestSeeds$$' -count=1 -v -timeout 0 -args $(SIMULATE) -simulation.table=$(TABLE)

.PHONY: bench-failover
bench-failover: build ## The worker that leads all tablets is killed 20 times while clients write and read
	cd bench && $(GO) build -o bin/failover ./cmd/failover && ./bin/failover --skein ../bin/skein $(BENCH_FLAGS)

.PHONY: bench-idle
bench-idle: build ## Processor time, memory and status traffic of 2,000 tablets that nobody uses
	cd bench && $(GO) build -o bin/idle ./cmd/idle && ./bin/idle --skein ../bin/skein $(BENCH_FLAGS)

.PHONY: bench-postgres
bench-postgres: build postgresql ## PostgreSQL's protocol: point reads against Flight, 1,000 idle connections, COPY, large results and pgbench against PostgreSQL, pipelines, and five minutes of pgbench
	cd bench && $(GO) build -o bin/postgres ./cmd/postgres && ./bin/postgres --skein ../bin/skein --pg-bin $(FIND_PG_BIN) $(BENCH_FLAGS)

.PHONY: bench-catalog
bench-catalog: build postgresql $(PGJDBC) ## DDL, psql, JDBC, pg_dump, a start and idling among 10,000 tables, against 100 tables and PostgreSQL; also needs a JDK and Maven
	cd bench && $(GO) build -o bin/catalog ./cmd/catalog && ./bin/catalog --skein ../bin/skein --pg-bin $(FIND_PG_BIN) --jdbc $(abspath $(PGJDBC)) $(BENCH_FLAGS)

.PHONY: bench-history
bench-history: build ## What the query history costs point reads
	cd bench && $(GO) build -o bin/history ./cmd/history && ./bin/history --skein ../bin/skein $(BENCH_FLAGS)

.PHONY: bench-store
bench-store: build ## Ingest, scans, point reads, disk and memory against DuckDB
	cd bench && $(GO) build -tags duckdb_arrow -o bin/store ./cmd/store && ./bin/store --skein ../bin/skein $(BENCH_FLAGS)

.PHONY: bench-split
bench-split: build ## The split of a tablet of a million rows while statements run on it
	cd bench && $(GO) build -o bin/split ./cmd/split && ./bin/split --skein ../bin/skein $(BENCH_FLAGS)

.PHONY: bench-transactions
bench-transactions: build ## Transactions against autocommit updates; BENCH_FLAGS="--before BINARY" compares with an older build
	cd bench && $(GO) build -o bin/transactions ./cmd/transactions && ./bin/transactions --skein ../bin/skein $(BENCH_FLAGS)

.PHONY: bench-diff
bench-diff: build ## N=10000 random queries of SEED=1 on Skein and DuckDB, with the usual and the smallest thresholds, and with each rule off
	cd bench && $(GO) build -o bin/sqldiff ./cmd/sqldiff
	cd bench && ./bin/sqldiff --skein ../bin/skein --seed $(SEED) --n $(N) --rules 30 $(BENCH_FLAGS)
	cd bench && ./bin/sqldiff --skein ../bin/skein --seed $(SEED) --n $(N) --rules 30 --smallest --large 0 $(BENCH_FLAGS)

.PHONY: bench-pgdiff test-pgdiff
bench-pgdiff: N = 100000
bench-pgdiff: ## N=100000 expressions of SEED=1 on Skein and a scratch PostgreSQL 17; needs micromamba or PG17_BIN=DIR
test-pgdiff: N = 5000
test-pgdiff: ## The same with N=5000
bench-pgdiff test-pgdiff: build
	$(GO) -C bench build -o bin/pgdiff ./cmd/pgdiff
	@$(INSTALL_PG17) for mode in --numeric "--numeric --workers 3" ""; do \
	  bench/bin/pgdiff --skein bin/skein --pg-bin "$$pg17" --seed $(SEED) --n $(N) $$mode $(BENCH_FLAGS); \
	done

.PHONY: bench-clients
bench-clients: build $(ADBC_LIBRARY) ## Loading from Python against Go, 5 M rows; test-clients makes its Python
	cd bench && $(GO) build -o bin/clients ./cmd/clients && ./bin/clients --skein ../bin/skein --library $(ADBC_LIBRARY) $(BENCH_FLAGS)

.PHONY: test-clients
test-clients: test-python test-adbc test-postgres-all test-slt-postgres test-sso-all $(PYTHON_SUITES) test-examples test-sqlalchemy test-dbt ## Run the tests of all clients; also needs Python, a JDK, Maven, Node and nginx

.PHONY: test-examples
test-examples: build ## Run examples/ and the programs of docs/clients against fresh servers
	./examples/run.sh

.PHONY: test-sqlalchemy test-dbt
test-sqlalchemy test-dbt: test-%: build python-package
	cd clients/python/suites/$* && $(PYTEST)

# DuckDB's libraries get the usual linker.
.PHONY: test-bench
test-bench: ## Test the benchmark module, which compares Skein's results with DuckDB's
	$(GO) -C bench test -ldflags= -count=1 ./...

# Making each new input smaller would take the time of all others: a minute by default.
.PHONY: fuzz
fuzz: ## Run each fuzz target for FUZZ=10s
	@set -e; for package in $$($(GO) list ./...); do \
	  for target in $$($(GO) test -list '^Fuzz' $$package | grep '^Fuzz' || true); do \
	    echo "$$package $$target"; \
	    $(GO) test $$package -run '^$$' -fuzz "^$$target$$" -fuzztime $(FUZZ) -fuzzminimizetime 100x; \
	  done; \
	done

.PHONY: fuzz-protocol
fuzz-protocol: ## N=10000 calls with malformed Flight messages of SEED=1 against a server
	$(GO) test ./e2e -run '^TestProtocol$$' -count=1 -v -timeout 60m -args -protocol.calls=$(N) -protocol.seed=$(SEED)

.PHONY: clean
clean: ## Remove what the other targets made
	rm -rf bin dist .cache .cluster bench/bin bench/.data bench/results examples/.cache examples/java_jdbc/target
