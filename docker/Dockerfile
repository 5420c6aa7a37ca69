# The worker's image, which is also the client on a Mac or Windows. From the project's root:
#   docker build -f docker/Dockerfile -t windlass .
# `make image` builds this same file where there is neither a Docker engine nor a registry; see docs/worker.md.
ARG RUST_IMAGE=docker.io/library/rust:1.100-bookworm
ARG DEBIAN_IMAGE=docker.io/library/debian:bookworm-slim

FROM ${RUST_IMAGE} AS build
WORKDIR /src
COPY . .
# cargo's files stay in the builder's cache; only the program is copied. The sources are touched
# because cargo compares times: a file that was edited during an earlier build would count as built.
RUN --mount=type=cache,target=/src/target \
    find Cargo.* ./*.md docs repo-template schemas tests worker -type f -exec touch {} + \
    && cargo build --release --locked --package windlass \
    && install -D --mode=0755 target/release/windlass /out/windlass

FROM ${DEBIAN_IMAGE}
# To reach nodes and Git: openssh-client, git, ca-certificates. To run checks: bubblewrap, and
# the packages of the components whose checks run on the worker, as the starter repository has them.
# `windlass rebuild` reads the off-site copy with restic.
# tini is process 1, because ssh leaves processes behind that process 1 must reap. Keys that
# packages create during installation would be the same in every copy of the image.
RUN export DEBIAN_FRONTEND=noninteractive \
    && apt-get update \
    && apt-get install --yes --no-install-recommends \
        ca-certificates git openssh-client restic tini \
        age bubblewrap bind9 bind9-utils haproxy iptables openssh-server \
    && apt-get clean \
    && rm -rf /var/lib/apt/lists/* /var/cache/debconf/*-old /var/log/* \
        /etc/ssh/ssh_host_* /etc/bind/rndc.key /etc/machine-id /var/lib/dbus/machine-id
# The number is fixed, so that secrets and volumes can be assigned to it from outside.
RUN useradd --uid 10001 --user-group --no-create-home --home-dir /nonexistent --shell /usr/sbin/nologin windlass \
    && install --directory --owner=windlass --group=windlass --mode=0700 /var/lib/windlass-worker \
    && install --directory /etc/windlass
COPY --from=build /out/windlass /usr/local/bin/windlass
COPY docker/client.sh /usr/local/bin/windlass-client

# compose and swarm put secrets there; so `$CREDENTIALS_DIRECTORY/…` in worker.yaml means the same
# as with systemd.
ENV CREDENTIALS_DIRECTORY=/run/secrets
USER windlass
WORKDIR /
VOLUME /var/lib/windlass-worker
EXPOSE 8320
# A start may have to end the roll that the last worker left; failures do not count until it was
# ready once.
HEALTHCHECK --interval=10s --timeout=10s --start-period=15m --retries=3 CMD ["windlass", "health"]
ENTRYPOINT ["/usr/bin/tini", "--", "/usr/local/bin/windlass"]
CMD ["worker"]
