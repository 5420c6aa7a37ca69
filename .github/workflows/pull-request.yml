# Lint and the tests that need no lab. They need Debian's packages, so they run in a container.
name: pull request

on: pull_request

permissions:
  contents: read

concurrency:
  group: pull-request-${{ github.ref }}
  cancel-in-progress: true

jobs:
  check:
    name: ${{ matrix.name }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        include:
          - { name: lint, make: lint }
          - { name: test, make: test }
          - { name: suites, make: 'test SUITE="searches app-add previews queue"' }
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      # The key `container` would leave no step on the host, where this must be set.
      - name: Let bubblewrap create user namespaces
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      # bubblewrap needs the three security options. Only root gets the capability, with which
      # mmdebstrap unpacks RabbitMQ 4.
      - name: Start Debian 12
        run: |
          docker run --detach --init --name debian --cap-add SYS_ADMIN \
              --security-opt seccomp=unconfined --security-opt apparmor=unconfined --security-opt systempaths=unconfined \
              --volume "$PWD:/src" --workdir /src --env CARGO_INCREMENTAL=0 rust:1.100-bookworm sleep infinity
          docker exec debian useradd --create-home --uid "$(id -u)" tester
      - name: Install packages
        run: |
          docker exec debian make setup
          docker exec debian rustup component add clippy rustfmt
      - name: Install cargo-nextest
        if: matrix.name != 'lint'
        run: docker exec --user tester debian cargo install --locked --debug cargo-nextest@0.9.155
      # An ordinary user cannot boot the lab, so its tests are listed as skipped.
      - name: make ${{ matrix.make }}
        run: docker exec --user tester debian make ${{ matrix.make }}
