# Every command that the README names. `make` alone lists them.
.DEFAULT_GOAL := help
.PHONY: help setup demo check test test-due test-release test-all suites lint docs bench dist package image lab-base lab-up lab-ssh lab-down
BASE ?= core
NODE ?= vps1
# DEBIAN=12: the lab's machines have that release instead of 13.
export WINDLASS_LAB_DEBIAN = $(DEBIAN)
# OPTIMISED=1: the suites run the optimised program, as in `make test-release`.
export WINDLASS_OPTIMISED = $(OPTIMISED)
LAB = scripts/cargo.sh build --quiet -p windlass-tests --bin lab && $${CARGO_TARGET_DIR:-target}/debug/lab

help: ## List the commands
	@awk -F':.*## ' '/^[a-z-]+:.*## / { printf "  make %-12s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

setup: ## Install the Debian packages that building and all tests need
	@scripts/setup.sh

demo: ## Watch a push reach four machines of a lab, and go wrong safely (QUEUE=amqp: through RabbitMQ; STACK=1: the whole stack)
	@tests/lab/preflight.sh "make demo"
	@scripts/setup.sh demo
	@tests/demo/run.sh

# Searches, and what is fed with much, take minutes; `make test` and its suites have them.
LONG = members::search:: traffic::simulation:: roll::tests::exhaustive:: roll::tests::random:: fuzz_tests hostile loading_ five_megabytes without_end
PURE = model render engine report import
check: ## Compile the pure crates and run their quick unit tests (CRATE=engine: only that one)
	@scripts/cargo.sh test --quiet $(addprefix -p windlass-,$(or $(CRATE),$(PURE))) --lib -- $(addprefix --skip ,$(LONG))

test: ## Run the quick tests, as root also in the lab (SUITE=name: that suite, with RESUME=1 what has not passed of it; FILTER=word: tests with that in their name)
	@scripts/suites.sh $(if $(filter 1,$(RESUME)),resume,test) $(addprefix --suite ,$(SUITE)) $(FILTER)

test-due: ## Run the suites whose inputs changed since they last passed
	@scripts/suites.sh due

test-release: ## Prove a release with the optimised program, within 150 minutes; after an interruption or a failure it resumes
	@scripts/suites.sh release

test-all: ## Run every suite; after an interruption or a failure it resumes (PART=2/4: the second quarter)
	@WINDLASS_WHOLE_SERIES=1 scripts/suites.sh $(if $(FILTER),test $(FILTER),all $(addprefix --part ,$(PART)))

suites: ## List the suites, with their times and whether they are due
	@scripts/suites.sh list

lint: ## Check format, lints, dependencies and shell scripts
	@scripts/lint.sh

docs: ## Build the manual as a site with search (target/site)
	@scripts/setup.sh docs
	@scripts/manual-site.py $${CARGO_TARGET_DIR:-target}/site

bench: ## Measure Windlass beside a shell script, pyinfra and Ansible (ONLY=new-tag,first-push: only these parts)
	@tests/bench/run.sh

dist: ## Build signed tarballs, Debian packages and an apt repository for amd64 and arm64 (target/dist)
	@scripts/setup.sh dist
	@scripts/setup.sh packers
	@packaging/dist.sh

package: ## Build the Debian package and try it on Debian 12 and 13 (target/package)
	@tests/lab/preflight.sh "make package"
	@scripts/setup.sh package
	@scripts/setup.sh packers
	@packaging/build.sh

image: setup ## Build the worker's image without Docker and try it (target/windlass-image.tar)
	@scripts/setup.sh image
	@docker/build.sh

lab-base: ## Build the lab's base image (BASE=core, members or stack, DEBIAN=12 or 13)
	@tests/lab/preflight.sh "make lab-base"
	@scripts/setup.sh lab
	@tests/lab/base/build.sh $(BASE)

lab-up: ## Boot vps1 to vps3 and homelab, to stay (BASE=core, members or stack, DEBIAN=12 or 13)
	@tests/lab/preflight.sh "make lab-up"
	@scripts/setup.sh lab
	@tests/lab/base/build.sh $(BASE)
	@$(LAB) up --base $(BASE)

lab-ssh: ## Log in to a machine of the lab (NODE=vps1)
	@$(LAB) ssh $(NODE)

lab-down: ## Remove the lab that lab-up booted
	@$(LAB) down
