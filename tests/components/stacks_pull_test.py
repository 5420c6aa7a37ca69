"""What a failed pull means for its roll."""

import tempfile
from pathlib import Path
from unittest import mock

from stacks_fixture import NODE, Tables, built, service, volume
from windlass_stacks.builds import peers as build_peers, plan as build_plan
from windlass_stacks.errors import OutdatedPeer, RetryLater, StepError
from windlass_stacks.images import prefetch, pull_plan, pulls
from windlass_stacks.images.pull_plan import MIB, Cause, Failure
from windlass_stacks.storage import plan as storage_plan
from windlass_stacks.swarm import helpers, spec

# A cause and an error of Docker or BuildKit on each line.
ERRORS = """\
rate_limit toomanyrequests: You have reached your pull rate limit
rate_limit pulling from host r:5003 failed with status code [manifests 1]: 429 Too Many Requests
server received unexpected HTTP status: 503 Service Unavailable
server failed to authorize: failed to fetch anonymous token: unexpected status: 522
server error parsing HTTP 408 response body: invalid character '<'
network Get "https://r/v2/": dial tcp: lookup r on 127.0.0.1:53: server misbehaving
server invalid character '<' looking for beginning of value
network Get "https://r/v2/": net/http: TLS handshake timeout
network error pulling image configuration: download failed after attempts=6: unexpected EOF
no_host Get "https://r/v2/": dial tcp: lookup r: no such host
refused Get "https://r:500/v2/": dial tcp 192.0.2.1:500: connect: connection refused
refused Get "https://r/v2/": remote error: tls: certificate required
untrusted Get "https://r/v2/": x509: certificate signed by unknown authority
missing manifest for r:500/timeout/denied:429 not found: manifest unknown
denied pull access denied for shop, repository does not exist or may require 'docker login'
denied unauthorized: authentication required
no_room failed to register layer: write /a: no space left on device
zstd failed to register layer: Error processing tar file(exit status 1): archive/tar: invalid tar header
platform no matching manifest for linux/amd64 in the manifest list entries
platform no match for platform in manifest sha256:aaa: not found
format unsupported media type application/vnd.cncf.helm.config.v1+json
unknown something new"""


class Names(Tables):
    def test_a_registry_s_port_hides_no_change_of_repository(self) -> None:
        def data(image: str) -> str:
            database = service("db", mounts=[volume("a", "/var/lib/postgresql/data")])
            successor = built(database, image)
            successor["Labels"][spec.DATA] = "/other"
            return storage_plan.known_data(built(database, "r:5000/postgres@sha256:a"), successor, "postgres")

        self.assertEqual(data("r:5000/bitnami/postgresql@sha256:b"), "/var/lib/postgresql/data")
        self.assertEqual(data("r:5000/postgres:15@sha256:a"), "/other")


class Failures(Tables):
    def test_causes(self) -> None:
        rows = [(error, error, 20, Cause(cause)) for cause, error in (line.split(" ", 1) for line in ERRORS.splitlines())]
        rows.append(("a name that has resolved before", "lookup r: no such host", 20, True, Cause.NETWORK))
        rows.append(("a port that has worked before", "connect: connection refused", 20, True, Cause.NETWORK))
        self.check(pull_plan.cause_of, [*rows, ("Debian 13 reads zstd", "archive/tar: invalid tar header", 26, Cause.FORMAT)])

    def test_when_the_roll_fails(self) -> None:
        rows = [
            ("an outage never", Cause.SERVER, 9999, 60, False, False),
            ("zstd at once", Cause.ZSTD, 0, 60, True, True),
            ("CI is still pushing", Cause.MISSING, 59, 60, False, False),
            ("a typing error", Cause.MISSING, 60, 60, False, True),
            ("a rebuild", Cause.MISSING, 9999, 60, True, False),
            ("an unknown error", Cause.UNKNOWN, 60, 60, False, True),
        ]
        self.check(pull_plan.is_final, rows)

    def test_room(self) -> None:
        rows = [
            ("the first attempt", MIB, None, True),
            ("below the reserve", -1, None, False),
            ("a log was rotated", 510 * MIB, 500 * MIB, False),
            ("the owner made room", 900 * MIB, 500 * MIB, True),
        ]
        self.check(pull_plan.is_worth_trying, rows)

    def test_every_cause_has_a_message_without_a_signed_address(self) -> None:
        for cause in Cause:
            self.assertRegex(
                str(Failure("a:1", "vps1", cause, 'Get "https://cdn/b?key=s": EOF')), r'\): Get "https://cdn/b": EOF$'
            )

    def test_only_a_step_that_fetches_an_image_blames_the_registry(self) -> None:
        rows = [
            ("FROM", "[internal] load metadata for r/a:1", "r/a:1"),
            ("its layers", "[app 1/2] FROM r/a:1@sha256:b", "r/a:1@sha256:b"),
            ("COPY --from", "FROM r/a:1", "r/a:1"),
            ("syntax", "resolve image config for docker-image://r/a:1", "r/a:1"),
            ("the application's own download", "[2/2] RUN curl r", None),
        ]
        self.check(lambda title: build_plan.failed_image(["#1 FROM x", f"#12 {title}", "#12 0.1 FROM y", "#12 ERROR: 503"]), rows)


class OtherNodes(Tables):
    def test_what_a_reply_means_before_the_node_s_turn(self) -> None:
        self.enterContext(mock.patch.object(pulls, "FAILURES", Path(self.enterContext(tempfile.TemporaryDirectory()))))
        self.enterContext(mock.patch.object(pulls, "node", return_value=NODE))
        self.enterContext(mock.patch.object(prefetch, "reserve_of", return_value=1))
        self.enterContext(mock.patch.object(pulls, "login_for", return_value=""))
        self.enterContext(mock.patch.object(prefetch, "progress"))

        def outcome(reply: object, is_needed_now: bool) -> object:
            pairs = [("vps2", "a:1")]
            with mock.patch.object(build_peers, "ask", side_effect=[reply]), mock.patch.object(helpers, "provide") as by_swarm:
                try:
                    prefetch.deliver(pairs if is_needed_now else [], pairs)
                except StepError as error:
                    return type(error)
                return "Swarm pulls" if by_swarm.called else None

        def failure(cause: Cause) -> object:
            return {"failure": {"image": "a:1", "node": "vps2", "cause": str(cause), "detail": ""}}

        rows = [
            ("pulled", {"failure": None}, True, None),
            ("an older copy", OutdatedPeer("vps2"), True, "Swarm pulls"),
            ("a closed port", RetryLater("refused"), False, None),
            ("its turn may bring the CA", failure(Cause.UNTRUSTED), False, None),
            ("but that is too late", failure(Cause.UNTRUSTED), True, RetryLater),
            ("no room", failure(Cause.NO_ROOM), False, RetryLater),
            ("an older Debian", failure(Cause.ZSTD), False, StepError),
        ]
        self.check(outcome, rows)
