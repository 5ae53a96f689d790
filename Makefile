# The project's commands. On a fresh Debian machine, `make demo` and `make test` install what they
# need. Run them as root: they install packages and boot nodes in network namespaces.
#
# SUITE=trixie has the lab's nodes run Debian 13: `make demo SUITE=trixie`.

# Nodes run the distribution's Python, and all else the latest (ADR 96). Packages and the demo also do
# with the distribution's, on a machine that lacks the latest.
LATEST_PYTHON := $(shell cat .python-version)
PYTHON ?= $(shell PATH='$(PATH)'; command -v python$(LATEST_PYTHON) || echo python3)
VENV := .venv
BIN := $(VENV)/bin
# Most of the installed modules are never imported; the others are compiled at their first use.
PIP_INSTALL := pip install --quiet --disable-pip-version-check --no-compile
PACKAGES := PYTHONPATH=packaging $(BIN)/python -m muster_packages
SUITE ?= $(or $(MUSTER_SUITE),bookworm)
export MUSTER_SUITE := $(SUITE)
# The tests start hundreds of Python processes; without bytecode each would compile muster again.
unexport PYTHONDONTWRITEBYTECODE
# What runs on the lab's nodes without being a test.
ON_LAB := PYTHONPATH=tests/bench:tests/lab/support:tools $(BIN)/python

# The commit of the last release, and its package for Debian 12: upgrades and benchmarks start from it.
LAST_RELEASE := 72565398
RELEASED := build/released/$(LAST_RELEASE).deb
export PATH := $(PATH):$(CURDIR)/build/tofu/bin:$(CURDIR)/build/node/bin:$(CURDIR)/build/python/bin

# Packages for this machine; the lab's nodes have their own. For the demo, and for all lab work:
LAB_PACKAGES := binutils dpkg iproute2 mmdebstrap nftables openssl python3-venv systemd util-linux \
    xfsprogs
# For packages of other distributions and processors, and to look at packages:
PACKAGING_PACKAGES := binutils-aarch64-linux-gnu binutils-x86-64-linux-gnu lintian \
    qemu-user-static rpm rpmlint
TEST_PACKAGES := ansible-core chromium createrepo-c curl dnf gnupg gpgv mandoc qemu-utils rpm \
    socat tinyproxy-bin zsh
COCKPIT_PACKAGES := chromium cockpit-bridge cockpit-system cockpit-ws fonts-noto-cjk sudo

# Lists these targets. A target appears with the first sentence of the comment above its .PHONY line.
.PHONY: help
help:
	@awk '/^## / { print "\n" substr($$0, 4) } \
	    /^# / { comment = comment substr($$0, 2); next } \
	    /^\.PHONY: [^ ]+$$/ && comment { sub(/\.( .*)?$$/, "", comment); printf "  %-19s%s\n", $$2, comment } \
	    { comment = "" }' Makefile
	@printf '\nWith SUITE=trixie, the nodes of the lab run Debian 13 instead of 12.\n'

## Demo and tests

# Three nodes form a fenced nginx cluster on this machine. The page for Cockpit needs Node.js 26,
# which Debian lacks: the demo does not install it.
.PHONY: demo
demo: lab-venv lab-deps deb
	@if ! command -v npm >/dev/null; then \
	    echo 'no page in the browser: for that, install Node.js 26 and type `make demo` again'; \
	else \
	    $(MAKE) --no-print-directory cockpit-deb || echo 'no page in the browser: see above'; \
	fi
	tests/lab/demo

IN_PARALLEL := $(MAKE) --no-print-directory --jobs=2
# With --keep-going, which .ci/run uses, a failure does not prevent the recipe's next command.
OR_FAIL = || $(if $(findstring k,$(firstword -$(MAKEFLAGS))),failed=1,exit)
PYTEST := $(BIN)/pytest --durations 10 $(MUSTER_GATE_OPTIONS)
WORKERS := $(PYTEST) --dist loadfile --no-loadscope-reorder --numprocesses
# For tests that share no fixtures.
SPREAD := $(PYTEST) --dist worksteal --numprocesses 2
QUICK := -m 'not lab and not long and not slow'

# What `make test` runs; .ci/run adds all other tests that are not long.
FIRST_TESTS := $(wildcard tests/test_*.py) tests/unit tests/api tests/aws tests/docs tests/recorded tests/released
FIRST_SEEDS := tests/sim/test_life.py $(wildcard tests/sim/test_postgresql_*.py)
FIRST_STEPS := $(addprefix tests/lab/life/,test_1_founding.py test_3_failures.py)
# The later steps need the history of the failures, but not these.
NOT_REPEATED := $(addprefix tests/lab/life/,test_1_founding.py test_3_failures.py::test_an_outage_of_the_api)

# The checks, the unit tests, a few seeds, and one real cluster with a power cut. Two steps, whose
# jobs keep both processors busy. The lab's nodes often wait, but their bursts can starve a test that
# uses real time; only mypy and the simulation, in virtual time, run beside them.
.PHONY: test
test: venv test-deps postgresql-deps deb
	+@failed=0; \
	$(IN_PARALLEL) lint $(OR_FAIL); \
	$(IN_PARALLEL) stage-unit scan stage-image $(OR_FAIL); \
	$(IN_PARALLEL) stage-cluster types stage-seeds $(OR_FAIL); \
	exit $$failed

# The checks and all quick tests that need neither root nor apt.
.PHONY: test-rootless
test-rootless: check stage-region
	$(WORKERS) auto -m 'not lab and not long and not system'

# The stages of `make test`. Each step of a cluster builds on the one before, so a failure ends it.
.PHONY: stage-unit stage-image stage-cluster stage-seeds
stage-unit:
	$(WORKERS) 3 $(QUICK) $(FIRST_TESTS)

stage-image:
	@tests/lab/lab image > /dev/null

stage-cluster:
	$(PYTEST) --exitfirst $(FIRST_STEPS)

# It prints at its end, so that it does not mix with the cluster's progress.
stage-seeds:
	@mkdir -p build
	nice -n 5 $(SPREAD) $(FIRST_SEEDS) > build/$@.log 2>&1; code=$$?; cat build/$@.log; exit $$code

# The further stages of .ci/run. tests/ci/test_stages.py fails if they leave a test out.
.PHONY: stage-packages stage-images stage-rest stage-region stage-slow stage-simulation stage-lab stage-life
stage-packages: deb cockpit-deb

stage-images:
	@tests/lab/lab image --cockpit > /dev/null
	@$(ON_LAB) tests/lab/support/ci_images.py

stage-rest:
	$(WORKERS) 3 $(QUICK) tests $(FIRST_TESTS:%=--ignore %) --ignore tests/sim

stage-region: venv
	$(PYTEST) tools/fake_ec2

stage-slow:
	$(SPREAD) -m 'slow and not long' tests/unit tests/postgresql

stage-simulation:
	nice -n 5 $(SPREAD) tests/sim $(FIRST_SEEDS:%=--ignore %)

stage-lab:
	$(PYTEST) -m 'lab and not long' $(addprefix --ignore tests/,lab/life postgresql sim unit)

stage-life:
	$(PYTEST) --exitfirst tests/lab/life $(NOT_REPEATED:%=--deselect %)

# The quick tests of the product, with RHEL's Python 3.12.
.PHONY: test-rhel-python
test-rhel-python: build/venv-rhel/.ready test-deps postgresql-deps
	$(<D)/$(REPEAT) $(QUICK) $(FIRST_TESTS) tests/postgresql

REPEAT := $(WORKERS:$(VENV)/%=%) 2
build/venv-node/.ready: INTERPRETER := /usr/bin/python3
build/venv-rhel/.ready: INTERPRETER := build/rhel-python/bin/python3.12
build/venv-rhel/.ready: | rhel-python
build/venv-%/.ready: pyproject.toml
	$(INTERPRETER) -m venv --clear $(@D)
	$(@D)/bin/$(PIP_INSTALL) --upgrade 'pip>=25.1'
	$(@D)/bin/$(PIP_INSTALL) --group dev --editable .
	$(call ADD_SYSTEM_CALLS,$(@D))
	touch $@

# The further stages of `make release-check`. The nodes run by themselves, in two labs.
.PHONY: stage-node-python stage-long stage-long-labs
stage-node-python: build/venv-node/.ready
	$(<D)/$(REPEAT) $(QUICK) tests/unit tests/api

LONG := --verbose --tb short --durations 0 --durations-min 20
stage-long:
	$(WORKERS) 3 $(LONG) -m 'long and (no_nodes or not lab)'

stage-long-labs:
	$(PYTEST) --dist loadgroup --no-loadscope-reorder --numprocesses 2 $(LONG) -m 'long and lab and not no_nodes'

# Programs that Debian lacks come from conda-forge, unless they are in PATH.
.PHONY: tofu node python rhel-python
tofu: PROGRAMS := tofu packer actionlint jq
tofu: FROM_CONDA := opentofu terraform-provider-aws terraform-provider-external packer actionlint jq
node: PROGRAMS := npm
node: FROM_CONDA := nodejs=26
python: PROGRAMS := python$(LATEST_PYTHON)
python: FROM_CONDA := python=$(LATEST_PYTHON)
rhel-python: PROGRAMS := build/rhel-python/bin/python3.12
rhel-python: FROM_CONDA := python=3.12
tofu node python rhel-python:
	@which $(PROGRAMS) >/dev/null && exit 0; \
	command -v micromamba >/dev/null || { \
	    echo 'this needs $(PROGRAMS) in PATH. Or install micromamba, and run: make $@' >&2; exit 1; }; \
	micromamba create --yes --quiet --prefix '$(CURDIR)/build/$@' --channel conda-forge $(FROM_CONDA)

# The tests never use the host's AWS CLI: one before 2.13 ignores AWS_ENDPOINT_URL, and would call
# the real AWS. The link has its own folder, because `bin` also has a Python.
build/aws/command/aws:
	@command -v micromamba >/dev/null || { echo 'the AWS CLI needs micromamba. Install that.' >&2; exit 1; }
	rm -rf build/aws
	micromamba create --yes --quiet --prefix '$(CURDIR)/build/aws' --channel conda-forge 'awscli>=2.13'
	mkdir $(@D) && ln -s ../bin/aws $@

# Every test: .ci/run, and then the long tests.
.PHONY: release-check
release-check:
	@MAKEFLAGS= .ci/run release-check

# Installs and builds what the long tests need, so that pytest can run any of them.
.PHONY: long-deps
long-deps: tofu python test-deps postgresql-deps packaging-deps cockpit-deps softdog-deps cockpit \
    build/aws/command/aws $(RELEASED)
	@for suite in bookworm trixie; do \
	    $(PACKAGES) deb $$suite && MUSTER_SUITE=$$suite tests/lab/lab image > /dev/null || exit; \
	done
	@$(MAKE) --no-print-directory stage-images

# A released commit builds its package with its own code.
build/released/%.deb: | $(BIN)/pip
	@git cat-file -e $* || { echo 'this clone lacks commit $*. Run: git fetch --unshallow' >&2; exit 1; }
	rm -rf $(@D)/$* && git clone --quiet --shared --no-checkout . $(@D)/$*
	cd $(@D)/$* && git checkout --quiet $* \
	    && PYTHONPATH=packaging:common:daemon:client $(abspath $(BIN))/python -m muster_packages deb bookworm
	mv $(@D)/$*/dist/*.deb $@ && rm -rf $(@D)/$*

COVER ?= tests/unit tests/postgresql tests/sim
# Branch coverage of the unit tests and the simulation. COVER= selects other tests.
.PHONY: coverage
coverage: venv $(if $(filter 0,$(shell id -u)),postgresql-deps)
	@mkdir -p build
	$(WORKERS) 2 --quiet -m 'not lab and not long' --cov --cov-report term --cov-report html $(COVER)

## Checks

# Lint, types and the scan for banned constructs.
.PHONY: check
check: lint scan types

# mypy on the source.
.PHONY: types
types: venv
	$(BIN)/mypy

# Banned constructs in the source. `lint` also has bandit's rules (ruff's S).
.PHONY: scan
scan: venv
	$(BIN)/pytest --quiet tests/security/test_source.py

# Known vulnerabilities of the bundled libraries. Not part of `check`: it needs PyPI itself, because a
# mirror has only packages. It fails if it cannot look a library up.
.PHONY: audit
audit:
	$(PYTHON) -m venv --clear build/audit
	build/audit/bin/$(PIP_INSTALL) --upgrade 'pip>=25.1'
	build/audit/bin/$(PIP_INSTALL) --group audit
	build/audit/bin/pip-audit --strict --disable-pip --require-hashes \
	    --progress-spinner off --requirement packaging/requirements.lock

# Ruff's rules and formatting.
.PHONY: lint
lint: venv
	$(BIN)/ruff check
	$(BIN)/ruff format --check

## Packages

# Only the command line sets these: the environment may have them for other purposes.
RELEASE =
ARCH =

# One .deb and its checksum, without root: RELEASE=12 or 13, ARCH=x86_64 or aarch64. By default it is
# the one for the lab's nodes.
.PHONY: deb
deb: | $(BIN)/pip
	@$(PACKAGES) deb $(or $(RELEASE),$(SUITE)) $(ARCH)

# One .rpm and its checksum, without root: RELEASE=8, 9 or 10, ARCH=x86_64 or aarch64.
.PHONY: rpm
rpm: | $(BIN)/pip
	@$(PACKAGES) rpm $(or $(RELEASE),9) $(ARCH)

# All packages, linted: Debian 12 and 13, RHEL 8 to 10, x86-64 and Arm.
.PHONY: packages
packages: venv packaging-deps
	@$(PACKAGES) all
	$(BIN)/pytest -m long tests/packaging/test_linters.py tests/packaging/test_targets.py

PAGE := client/cockpit-muster
PACK_PAGE := PYTHONPATH=packaging $(BIN)/python -m muster_packages.cockpit
# The page for Cockpit, as .deb and .rpm. It is built with the versions of package-lock.json.
.PHONY: cockpit
cockpit: venv packaging-deps $(PAGE)/dist/index.js
	@$(PACK_PAGE) deb rpm

.PHONY: cockpit-page cockpit-deb
cockpit-page: $(PAGE)/dist/index.js
cockpit-deb: lab-venv lab-deps $(PAGE)/dist/index.js
	@$(PACK_PAGE) deb

$(PAGE)/dist/index.js: $(PAGE)/node_modules/.package-lock.json \
    $(wildcard $(PAGE)/*.* $(PAGE)/po/* $(PAGE)/public/* $(PAGE)/src/*)
	cd $(PAGE) && npm run build

$(PAGE)/node_modules/.package-lock.json: $(PAGE)/package-lock.json | node
	cd $(PAGE) && npm ci --no-audit --no-fund

## Generated files

SITE := tools/muster_site
SITE_TOOLS := build/site-tools
# The manual as a site with search, in build/site. A broken link or anchor fails it.
.PHONY: docs
docs: $(SITE_TOOLS)/.ready
	rm -rf build/site
	$(SITE_TOOLS)/bin/sphinx-build --quiet --fail-on-warning --fresh-env --conf-dir $(SITE) \
	    --doctree-dir $(SITE_TOOLS)/doctrees . build/site
	@echo 'open build/site/index.html'

$(SITE_TOOLS)/.ready: pyproject.toml $(SITE)/package-lock.json | node
	@$(PYTHON) -c 'import ensurepip' 2>/dev/null || $(MAKE) --no-print-directory lab-deps WANTED=python3-venv
	$(PYTHON) -m venv --clear $(@D)
	$(@D)/bin/$(PIP_INSTALL) --upgrade 'pip>=25.1'
	$(@D)/bin/$(PIP_INSTALL) --group docs
	cp $(SITE)/package*.json $(@D) && cd $(@D) && npm ci --ignore-scripts --no-audit --no-fund
	touch $@

# Updates the versions of the bundled libraries, and of pandoc and shtab. Commit the result.
.PHONY: lock
lock: venv
	@$(PACKAGES) lock

# Writes the schemas and the tables in two pages, which you commit. The manual pages, completions and
# reference pages go to build/pages, as in every build of a package.
.PHONY: pages
pages: venv
	@PYTHONPATH=tools:packaging:common:daemon:client $(BIN)/python -m muster_pages
	@$(PACKAGES) pages

# Rewrites the commands, plans and exports in tests/recorded. Review the diff.
.PHONY: recordings
recordings: venv
	@PYTHONPATH=common:daemon:client:tests/fakes $(BIN)/python tests/fakes/recordings.py

# At a release, records the documented interfaces in tests/released/surface.txt.
.PHONY: surface
surface: venv
	@PYTHONPATH=tests/released:tools:packaging:common:daemon:client $(BIN)/python -m muster_surface \
	    --write tests/released/surface.txt

# Copies the policies into the CloudFormation template. Commit the result.
.PHONY: stack
stack: venv
	@$(PACKAGES) stack

# Writes the AWS policy for `muster image` from the calls in its code. Commit the result.
.PHONY: policy
policy: venv
	@$(PACKAGES) policy

## Benchmarks and long runs on the lab

# Each benchmark prints its figures; `make bench-cli BENCH=--write` writes them to docs/reference/benchmarks.md.
BENCH ?=

# Time and CPU to form a cluster, against a pcs script.
.PHONY: bench-form
bench-form: venv lab-deps deb
	$(ON_LAB) tests/bench/form.py $(BENCH)

# How long a client misses the address when its node fails. Hours for all of it: BENCH='--minutes 9'
# ends it in time, and the next run goes on. OLDER=FILE measures an older package in turn with it.
.PHONY: bench-failover
bench-failover: venv lab-deps deb
	$(ON_LAB) tests/bench/failover.py $(if $(OLDER),--older $(OLDER)) $(BENCH)

# A switchover and a crash of PostgreSQL's primary, beside Patroni. The next run adds missing rounds.
.PHONY: bench-postgresql
bench-postgresql: venv lab-deps deb
	$(ON_LAB) tests/bench/database.py $(BENCH)

# CPU time of a service's monitor, for each kind of health check. OLDER=FILE measures an older package
# beside it.
.PHONY: bench-health
bench-health: venv lab-deps deb
	$(ON_LAB) tests/bench/health.py $(if $(OLDER),--older $(OLDER)) $(BENCH)

# Whether Corosync gives up nodes that are only busy, or paused for seconds.
.PHONY: bench-false-alarms
bench-false-alarms: venv lab-deps deb
	$(ON_LAB) tests/bench/false_alarms.py $(BENCH)

# Foundings of 3, 5, 8 and 16 nodes, and what EC2's limits make of 100 such clusters at once.
.PHONY: bench-scale
bench-scale: venv lab-deps deb
	$(ON_LAB) tests/bench/scale.py $(BENCH)

# A cluster with 500 resources: founding, plan, apply, spec push, backup and restore.
.PHONY: bench-resources
bench-resources: venv lab-deps deb
	$(ON_LAB) tests/bench/resources.py $(BENCH)

# Memory and CPU of an idle cluster, beside the last release. OLDER=FILE names another package.
.PHONY: bench-footprint
bench-footprint: venv lab-deps deb $(if $(OLDER),,$(RELEASED))
	$(ON_LAB) tests/bench/footprint.py --older $(or $(OLDER),$(RELEASED)) $(BENCH)

# `muster apply` of one option of PostgreSQL, beside the last release. OLDER=FILE names another package.
.PHONY: bench-apply
bench-apply: venv lab-deps deb $(if $(OLDER),,$(RELEASED))
	$(ON_LAB) tests/bench/apply.py --older $(or $(OLDER),$(RELEASED)) $(BENCH)

# CPU time of the supervisor's look at where a service writes, also among a million files.
.PHONY: bench-observation
bench-observation: venv lab-deps deb
	$(ON_LAB) tests/bench/observation.py $(BENCH)

# What a node adds to its root disk per day, at rest and while it flaps.
.PHONY: bench-writes
bench-writes: venv lab-deps deb
	$(ON_LAB) tests/bench/writes.py $(BENCH)

CHAOS_PYTHON := PYTHONPATH=tests/bench:tests/lab/support:tests/fakes:tools $(BIN)/python
option = $(if $(filter command line,$(origin $(1))),--$(2)='$($(1))')
# Random faults and planned work under a recording client: SEED=N. contributing/chaos.md has the options.
.PHONY: chaos
chaos: venv lab-deps deb
	$(CHAOS_PYTHON) -m muster_chaos $(strip $(call option,SEED,seed) $(call option,MINUTES,minutes) \
	    $(call option,WORKLOAD,workload) $(call option,ONLY,only) $(call option,WITHOUT,without) \
	    $(call option,PACKAGE,package) $(call option,REPLAY,replay) $(call option,SHORTEN,shorten) $(CHAOS))

# The outage and the recovery after single faults, with real timers.
.PHONY: bench-faults
bench-faults: venv lab-deps deb
	$(CHAOS_PYTHON) tests/bench/faults.py $(BENCH)

# The real softdog module resets a node that has lost quorum, in a guest under QEMU.
.PHONY: softdog
softdog: venv softdog-deps deb
	$(BIN)/pytest -m long -s tests/lab/zone_loss/test_softdog.py

# The agents in a guest that enforces SELinux: POLICY=DIRECTORY with the policy's source.
.PHONY: selinux
selinux: venv softdog-deps deb
	$(ON_LAB) tests/selinux/record.py $(POLICY)

# CPU time of a drift check for 100 and 1,000 resources; fails if it is slow or not linear.
.PHONY: bench-drift
bench-drift: venv
	PYTHONPATH=common:daemon:client:tests/fakes $(BIN)/python tests/bench/drift.py

# What the examination adds to a restore of PostgreSQL, at two sizes. It needs root, but no nodes.
.PHONY: bench-restore
bench-restore: venv
	PYTHONPATH=common:daemon:client:tests/fakes $(BIN)/python tests/bench/restore.py $(BENCH)

# The time that `muster status` takes. OLDER=FILE measures an older package beside it.
.PHONY: bench-cli
bench-cli: venv lab-deps deb
	$(ON_LAB) tests/bench/cli.py $(if $(OLDER),--older $(OLDER)) $(BENCH)

# Forms clusters while 200 callers at a time read the status. Half an hour on two processors.
.PHONY: bench-crowd
bench-crowd: venv lab-deps deb
	$(ON_LAB) tests/bench/crowd.py $(BENCH)

# Runs the demo, and draws its failover for the README.
.PHONY: captures
captures: venv lab-deps deb
	$(ON_LAB) tests/lab/support/captures.py

## Simulation and fuzzing

# Every order of the election's messages and crashes, within limits (contributing/testing.md).
.PHONY: explore
explore: venv
	$(SIM) --explore

# The simulation uses all processors; PROCESSES= limits them. KEEP= names a file for the results.
# SIM_PYTHON= names another Python: PyPy is faster (contributing/testing.md).
SEEDS ?= 2000
SIM_PYTHON ?= $(BIN)/python
SIM := PYTHONPATH=tests/sim:tests/fakes:tests/bench:common:daemon:client nice $(SIM_PYTHON) -m muster_sim

# Complete daemons in virtual time, in SEEDS=2000 random failure scenarios. These are foundings, or with
# SCENARIO=mixed foundings amid membership changes, with lives formed clusters, with hard lost majorities,
# with supervised the supervisor amid planned work, with postgresql the database's agent.
.PHONY: sim
sim: venv
	$(SIM) $(SCENARIO:%=--%) --seeds $(SEEDS) $(PROCESSES:%=--processes %) $(KEEP:%=--keep %)

# Breaks the election in ten ways, and shows which test finds each, and how soon. With
# SCENARIO=postgresql it breaks that agent.
.PHONY: sim-broken
sim-broken: venv
	$(SIM) $(SCENARIO:%=--%) --broken --seeds $(SEEDS)

# Messages that 3, 7, 15 and 100 nodes need to form a cluster. The last takes a while.
.PHONY: sim-cost
sim-cost: venv
	$(SIM) --cost 3 7 15 100

INPUTS ?= 20000
# Random input for the peer port, the control socket, the helper and the token parser.
.PHONY: fuzz
fuzz: venv
	PYTHONPATH=tests/fuzz:tests/sim:tests/fakes:tests/bench:common:daemon:client nice $(BIN)/python -m muster_fuzz --inputs $(INPUTS)

## Dependencies and cleanup

# The virtualenv, with pytest and the linters.
.PHONY: venv
venv: $(VENV)/.ready

.PHONY: lab-venv
# The demo and the packages need only a part of it.
lab-venv: $(VENV)/.lab

# A package needs no more than this.
$(BIN)/pip:
	@$(PYTHON) -c 'import tomllib' 2>/dev/null || { \
	    echo '$(PYTHON) is older than 3.11. Name another, such as PYTHON=python3.12' >&2; exit 1; }
	$(PYTHON) -m venv $(VENV)

$(VENV)/.lab: pyproject.toml
	@$(PYTHON) -c 'import ensurepip' 2>/dev/null || $(MAKE) --no-print-directory lab-deps
	test -x $(BIN)/pip || $(PYTHON) -m venv $(VENV)
	$(BIN)/$(PIP_INSTALL) --upgrade 'pip>=25.1'
	$(BIN)/$(PIP_INSTALL) --group lab --editable .
	touch $@

$(VENV)/.ready: $(VENV)/.lab
	$(BIN)/$(PIP_INSTALL) --group dev
	$(call ADD_SYSTEM_CALLS,$(VENV))
	touch $@

ADD_SYSTEM_CALLS = cp tests/fakes/system_calls.py "$$(echo $(1)/lib/python3*/site-packages)/sitecustomize.py"

# Fast if nothing is missing. Fetches the package lists only if a package is unknown. A new cockpit-ws
# would offer a login to this machine on port 9090; the tests need only its program.
.PHONY: lab-deps packaging-deps test-deps cockpit-deps softdog-deps
lab-deps: WANTED := $(LAB_PACKAGES)
packaging-deps: WANTED := $(LAB_PACKAGES) $(PACKAGING_PACKAGES)
test-deps: WANTED := $(LAB_PACKAGES) $(TEST_PACKAGES)
cockpit-deps: WANTED := $(COCKPIT_PACKAGES)
softdog-deps: WANTED := $(LAB_PACKAGES) e2fsprogs qemu-system-x86
lab-deps packaging-deps test-deps cockpit-deps softdog-deps:
	@missing=; for name in $(WANTED); do \
	    dpkg-query --show --showformat='$${db:Status-Status}\n' $$name 2>/dev/null \
	        | grep -qx installed || missing="$$missing $$name"; \
	done; \
	[ -z "$$missing" ] && exit 0; \
	echo "installing$$missing"; \
	install='apt-get install --yes --quiet --no-install-recommends'; \
	export DEBIAN_FRONTEND=noninteractive; \
	$$install $$missing || { apt-get update && $$install $$missing; } || exit; \
	case $$missing in *cockpit-ws*) systemctl stop cockpit.socket; systemctl disable cockpit.socket;; esac

# The agent's tests start servers of their own. Debian's package would create and start one too,
# unless this file exists during its installation.
NO_DEFAULT_SERVER := /etc/postgresql-common/createcluster.d/muster-tests.conf
# An existing server is enough, and the installation of another version could restart it.
INITDB := /usr/lib/postgresql/*/bin/initdb
# A recipe that names $(MAKE) itself would also run with --dry-run.
INSTALL_POSTGRESQL = $(MAKE) --no-print-directory lab-deps WANTED="$(if $(wildcard $(INITDB)),,postgresql) pgbackrest"

.PHONY: postgresql-deps
postgresql-deps:
	@ls $(INITDB) /usr/bin/pgbackrest >/dev/null 2>&1 && exit 0; \
	set -e; trap 'rm -f $(NO_DEFAULT_SERVER)' EXIT; trap 'exit 1' HUP INT TERM; \
	mkdir -p $(dir $(NO_DEFAULT_SERVER)); \
	echo 'create_main_cluster = false' > $(NO_DEFAULT_SERVER); \
	$(INSTALL_POSTGRESQL)

# Deletes build/, dist/ and the virtualenv.
.PHONY: clean
clean:
	rm -rf build dist $(VENV)
