#!/bin/bash
# Runs ruff and mypy on the Python that nodes get and on the typed tools, and ruff on the other tests and the lab's images.
# Debian 12 has no ruff, so both come from PyPI.
set -euo pipefail
cd "$(dirname "$0")/.."

tools=${CARGO_TARGET_DIR:-target}/python-lint
if ! cmp -s scripts/lint-requirements.txt "$tools/installed"; then
    /usr/bin/python3 -m venv --clear "$tools"
    "$tools/bin/pip" install --quiet --disable-pip-version-check --requirement scripts/lint-requirements.txt
    cp scripts/lint-requirements.txt "$tools/installed"
fi

mapfile -t sources < <({
    git ls-files 'repo-template/*.py' 'tests/shellcheck/*.py' 'tests/manual/*.py' tests/bench/followed.py scripts/manual-site.py
    # Installed programs have no suffix. The one of consul-dns has no type annotations.
    git grep -lE '^#!.*python' -- repo-template ':!*.tera' ':!*.yaml' ':!repo-template/components/consul-dns'
} | sort -u)
"$tools/bin/ruff" check --quiet --no-cache "${sources[@]}" tests/components tests/tests/onboarding/faults tests/packets tests/lab/images worker/catalog/examples
"$tools/bin/ruff" format --quiet --no-cache --check "${sources[@]}" tests/components tests/tests/onboarding/faults tests/packets tests/lab/images worker/catalog/examples
"$tools/bin/mypy" --strict --python-version 3.11 --scripts-are-modules --no-error-summary --cache-dir "$tools/cache" "${sources[@]}"
