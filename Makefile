# Every command that the README names. `make` alone lists them.
.DEFAULT_GOAL := help
.PHONY: help setup demo check test test-all lint bench package image lab-base lab-up lab-ssh lab-down
BASE ?= core
NODE ?= vps1
# DEBIAN=13: the lab's machines have that release.
export WINDLASS_LAB_DEBIAN = $(DEBIAN)
LAB = scripts/cargo.sh build --quiet -p windlass-tests --bin lab && $${CARGO_TARGET_DIR:-target}/debug/lab

help: ## List the commands
	@awk -F':.*## ' '/^[a-z-]+:.*## / { printf "  make %-10s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

setup: ## Install the Debian packages that building and all tests need
	@scripts/setup.sh

demo: ## Watch a push reach four machines of a lab, and go wrong safely (QUEUE=amqp: through RabbitMQ)
	@tests/lab/preflight.sh "make demo"
	@scripts/setup.sh demo
	@tests/demo/run.sh

# Searches, and what is fed with much, take minutes; `make test` has them.
LONG = members::search:: roll::tests::exhaustive:: roll::tests::random:: fuzz_tests hostile loading_ five_megabytes without_end
check: ## Compile the core and run its quick unit tests: within half a minute of each change
	@scripts/cargo.sh test --quiet -p windlass-core --lib -- $(addprefix --skip ,$(LONG))

test: setup ## Run the tests, of each series one example; as root also those that boot the lab (FILTER=name: only these)
	@scripts/test.sh $(FILTER)

test-all: setup ## Run every series whole (PART=2/4: the second quarter of it)
	@scripts/test.sh --all $(if $(PART),--part $(PART)) $(FILTER)

lint: ## Check format, lints, dependencies and shell scripts
	@scripts/lint.sh

bench: ## Measure Windlass beside a shell script, pyinfra and Ansible
	@tests/bench/run.sh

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
