# The verbs.  Meson and Ninja do the work; tools/builds/ describes the builds.
.DEFAULT_GOAL := all
.PHONY: all go run install uninstall deb dist diagrams check test test-asan test-more test-full test-scylla lint soak bench fuzz cov docs format clean \
	setup setup-test setup-rust

SOURCES = $(shell git ls-files -co --exclude-standard '*.[ch]')
PREFIX ?= /usr/local
# of the test tiers: a regular expression that selects tests by name
export T
# of `make fuzz`: seconds for each target, and how many run at once
TIME ?= 60
JOBS ?= 1

all: setup ## build/pinfold, the tests and the benchmarks
	@tools/build release

run: setup ## Pinfold on this machine, with a Kubo of its own if there is none; NODES=3 starts three, CLUSTER=1 a whole cluster
	@$(if $(CLUSTER),tools/setup --cluster)
	@tools/build release pinfold
	@tools/run$(if $(CLUSTER),-cluster) $(ARGS)

go: setup ## build/ipfs-cluster-scylla, an ipfs-cluster peer with its pinset in ScyllaDB
	@flock Makefile tools/build release src/lib/libpinfold.a
	@flock Makefile tools/go build -ldflags='-s -w -r $$ORIGIN/src/lib:$$ORIGIN/../lib' -o ../build/ ./cmd/...

install: setup ## the program, libpinfold, the man page, completions and .proto files, under DESTDIR and PREFIX
	@tools/build release pinfold src/lib/libpinfold.a
	@tools/install "$(DESTDIR)$(PREFIX)"

uninstall: ## remove what install has put there; data is never removed
	@tools/install --remove "$(DESTDIR)$(PREFIX)"

deb: ## the Debian packages, in build-deb/
	@tools/setup --deb
	@tools/deb

dist: go ## a tarball with both programs and their libraries, in build-dist/
	@tools/setup --dist
	@tools/build release pinfold
	@tools/dist.py

setup: ## install what the build needs
	@tools/setup

setup-test: ## install what the tests need as well
	@tools/setup --test

setup-rust:
	@tools/setup --rust

check: ## unit, contract on mem and RocksDB, fuzz corpora, lint
	@tools/setup --check
	@tools/test-run check

test: ## unit and contract tests, the simulation, and a system test of each feature
	@tools/setup --test || { echo "0 passed, 1 failed"; exit 1; }
	@KUBO_QUICK=1 tools/test-run test

test-asan: ## unit tests, fuzz corpora and the longer store tests under ASan and UBSan
	@tools/setup --asan || { echo "0 passed, 1 failed"; exit 1; }
	@tools/test-run asan

test-more: ## the slower system and contract tests, contract tests under ASan, some TSan
	@tools/setup --more || { echo "0 passed, 1 failed"; exit 1; }
	@tools/test-run more

test-full: ## all of the above, and TSan, ASan over system tests, multi-node faults, foreign clients, packages
	@tools/setup --full
	@tools/test-run full

test-scylla: setup-test ## contract and system tests on HOSTS=10.0.0.1,10.0.0.2, or on nodes from your `scylla` program
	@tools/build release own-cluster
	@HOSTS='$(HOSTS)' OWN_NODES=scylla PYTHONDONTWRITEBYTECODE=1 tools/test-python test/system/database/own_cluster_test.py
	@test -n "$(HOSTS)" || PYTHONDONTWRITEBYTECODE=1 tools/test-python test/system/database/scylla_test.py

lint: ## the linters and the checks of the source tree
	@tools/setup --check || { echo "0 passed, 1 failed"; exit 1; }
	@tools/test-run lint

soak: all setup-rust ## the long tests
	@tools/test-run tools
	@meson test -C build --no-rebuild --suite soak --timeout-multiplier 0 --verbose

bench: all setup-rust ## every bench, one after the other
	@set -e; for b in $$(find bench -maxdepth 1 -type f -perm -u+x | sort); do $$b; done

bench-cql: setup-rust
bench-%: all ## one of them: bench/NAME
	@bench/$*

fuzz: ## every decoder for TIME seconds, JOBS at once
	@tools/setup --asan
	@tools/build fuzz
	@tools/fuzz --seconds $(TIME) --jobs $(JOBS)

cov: ## line coverage of src/ by the tests of `make test` and `make test-more`
	@tools/setup --more
	@tools/build cov
	@find build-cov -name '*.gcda' -delete
	@tools/test-run cov; tests=$$?; tools/coverage.py build-cov && exit $$tests

docs: all ## what the program prints of itself: options, metrics, manual page, document kinds
	@tools/lint/printed.py build/pinfold . --write
	@tools/lint/formats.py docs/development/formats.md build/tools/lint/formats_doc --write

diagrams: ## render docs/development/diagrams/ as SVG, and as PNG and PDF in build/diagrams/
	@tools/setup --diagrams
	@tools/diagrams.py

format:
	@tools/setup --check
	@clang-format-19 -i $(SOURCES)

clean:
	rm -rf build build-asan build-asan-quick build-tsan build-cov build-fuzz build-deb build-dist
