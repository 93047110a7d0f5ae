# labrun: build, run the reference lab, test. Each target installs what is missing first.
# The servers come from the packages of Debian or Ubuntu, Rust from rustup.rs.

CARGO ?= cargo
# rustup installs Rust here. A shell that was started before does not have the folder in PATH.
export PATH := $(PATH):$(or $(CARGO_HOME),$(HOME)/.cargo)/bin
# ru or en; by default the language of the locale.
LANG_OF_REPORT ?=

# Only the tests of this share, such as 3/16, and only those whose names contain one of these words.
SHARE ?=
ONLY ?=
# With any value, the tests are only listed.
LIST =
# For `make test-changed`: the commit to compare with, the time for which tests are selected, the minutes after which they must
# have ended, and what decides between them. The hash of a commit's files stays the same if only its message or author changes.
BASE ?=
MINUTES ?= 30
DEADLINE = $(MINUTES)
SEED = $(shell git rev-parse --quiet --verify 'HEAD^{tree}' 2>/dev/null)

# The commit for `--version`. The tests do without it, so that a commit makes them link nothing again. Sources without .git
# may lie in the repository of something else.
build run dist: export LABRUN_COMMIT ?= $(shell [ -e .git ] && git describe --always --dirty --abbrev=8 --exclude='*' 2>/dev/null)

.PHONY: help run test test-changed test-full build programs dist dist-test lint packages patroni simulate replay soak conformance soak-faults attached bench docs pictures clean

help: ## List the targets.
	@sed -n 's/^\([a-z-]*\):.*## /\1\t/p' $(MAKEFILE_LIST) | expand -t 12

packages: ## Install what all labs and tests need: PostgreSQL, ZooKeeper, etcd, HAProxy, PgBouncer, pgBackRest, Prometheus, Ansible, Caddy, sshd, ip, nft, a C compiler, Rust.
	@sh scripts/packages.sh all
	@sh scripts/rust.sh

build: packages ## Build optimised programs: labrun, labrun-agent, and a static labrun-agent for images.
	$(CARGO) build --release --workspace --locked --bin labrun --bin labrun-agent
	@CARGO="$(CARGO)" sh scripts/static-agent.sh

programs: build

# Without optimisation, labrun is built in a few minutes. The lab is not slower, because it mostly waits for servers.
run: ## Run the reference lab: deploy the cluster, verify it, write the report, and remove the cluster.
	@sh scripts/packages.sh reference
	@sh scripts/rust.sh
	$(CARGO) build --config scripts/first-build.toml --locked --bin labrun
	./target/debug/labrun run ha-postgres --clean-on-success $(if $(LANG_OF_REPORT),--lang $(LANG_OF_REPORT))

# Tests that are named, or whose times are stored, run on both stores.
STORE_SEED = $(if $(ONLY)$(LABRUN_WRITE_TIMES),,LABRUN_STORE_SEED='$(SEED)')
TESTS = @set -f; $(STORE_SEED) CARGO="$(CARGO)" sh scripts/test.sh $(if $(SHARE),--share $(SHARE)) $(if $(LIST),--list) $(ONLY)

test: packages ## Run the quick tier of the tests. ONLY=WORD: only those with this word in their names.
	$(TESTS) --tier quick

test-changed: packages patroni ## Run the journeys, and slow tests for what has changed and of SHARE. BASE=COMMIT, MINUTES=30, LIST=1.
	@mkdir -p target && sh scripts/changed.sh $(BASE) >target/changed.txt
	$(TESTS) --tier full --changed target/changed.txt --minutes $(MINUTES) --deadline $(DEADLINE) --seed '$(SEED)'

test-full: packages patroni ## Run all tests. SHARE=3/16: only one share of them. ONLY=WORD: as above.
	$(TESTS) --tier full

dist: packages ## Build the files of a release in target/dist: archive, Debian packages, container image, checksums.
	@CARGO="$(CARGO)" sh scripts/dist.sh

dist-test: ## Install each file of `make dist` in a clean container and run the reference lab there (ten minutes).
	@sh scripts/dist/test.sh

lint: ## Check the formatting, the scripts, the warnings of clippy and rustdoc, and the licences.
	@CARGO="$(CARGO)" sh scripts/lint.sh

SIMULATOR = $(CARGO) test --locked --test simulator

simulate: ## Simulate the agent in every focus and scenario (LABRUN_SIM_COUNT seeds), and check that weakened rules are detected.
	$(SIMULATOR) -- --include-ignored --skip a_sample --skip soak --nocapture

replay: ## Simulate only LABRUN_SIM_SEED of LABRUN_SIM_FOCUS and print its events.
	$(SIMULATOR) replay -- --nocapture

soak: ## Simulate the agent with new seeds until you stop it.
	$(SIMULATOR) soak -- --ignored --nocapture

conformance: packages patroni ## Run all scenarios with labrun-agent, with Patroni, and with both in one cluster (two hours).
	LABRUN_TEST_TIER=full LABRUN_CONFORMANCE=full LABRUN_CONFORMANCE_DCS=$${LABRUN_CONFORMANCE_DCS:-zookeeper} $(CARGO) test -p labrun-agent --test conformance -- --test-threads 3

soak-faults: ## Inject random faults into a cluster of three nodes under load. LABRUN_FAULTS: how many (200); also LABRUN_FAULTS_SEED, LABRUN_FAULTS_LONGEST, LABRUN_FAULTS_MODE (synchronous, quorum or asynchronous), LABRUN_FAULTS_TAKEOVER, LABRUN_CONFORMANCE_DCS=etcd.
	LABRUN_FAULTS=$${LABRUN_FAULTS:-200} $(CARGO) test -p labrun-agent --test conformance -- --exact $${LABRUN_CONFORMANCE_DCS:-zookeeper}::labrun::random_faults

attached: packages build ## Attach to twelve faulty compose projects, verify each, and print the findings (half an hour). LABRUN_VARIANT: only one.
	$(CARGO) test --test conditional -- --ignored --exact attached::live::twelve --nocapture

patroni: ## Install Patroni from PyPI in a virtual environment (LABRUN_PATRONI_DIR, by default /opt/labrun-patroni).
	@sh scripts/patroni.sh

# Only the measured agent is optimised. The program that measures it mostly waits.
bench: packages patroni ## Measure labrun-agent and Patroni on both stores and write docs/benchmark.md (45 minutes, on an idle machine).
	$(CARGO) build --release --locked -p labrun-agent
	$(CARGO) test --locked --workspace --features labrun-agent/benchmark --bench against_patroni

docs: ## Build the manual as a site with search, in target/docs/site. It needs mdBook.
	@sh scripts/docs.sh

pictures: packages ## Create the pictures of the manual and the sample report again. It needs Chromium.
	$(CARGO) build --locked --bin labrun
	@sh scripts/pictures.sh "$${CARGO_TARGET_DIR:-target}/debug/labrun"

clean: ## Remove the build files. `labrun destroy` removes deployments.
	$(CARGO) clean
