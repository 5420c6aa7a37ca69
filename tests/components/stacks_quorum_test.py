"""A step that fails on a node without the swarm's quorum is tried again, and so is a rollback that left a service out."""

import contextlib
import io
import os
import unittest
from unittest import mock

from stacks_fixture import CACHE, MIGRATE, NODE, built, deployed
from windlass_lib.docker import DockerError
from windlass_stacks.errors import NoQuorum, RetryLater
from windlass_stacks.roll import deploy
from windlass_stacks.roll.update_plan import Update
from windlass_stacks.swarm import records

WITH_LEADER = {"Swarm": {"Cluster": {"ID": "abc"}}}
WITHOUT_LEADER = {"Swarm": {"Cluster": {"ID": ""}, "Error": "The swarm does not have a leader."}}


class Quorum(unittest.TestCase):
    def test_only_a_missing_leader_excuses_an_error_of_docker(self):
        self.addCleanup(records.swarm.cache_clear)
        for answer, expected in [
            (WITH_LEADER, DockerError),
            (WITHOUT_LEADER, NoQuorum),
            (DockerError("no socket"), DockerError),
        ]:
            self.enterContext(mock.patch.object(records.docker, "call", side_effect=[answer]))
            with self.subTest(answer), self.assertRaises(expected), records.retried_without_quorum():
                raise DockerError(f"{NODE.name}: context deadline exceeded")

    def test_a_rollback_goes_on_after_any_error_but_a_missing_leader(self):
        self.addCleanup(records.swarm.cache_clear)
        self.enterContext(mock.patch.dict(os.environ, {"WINDLASS_ROLLBACK": "yes"}))
        self.enterContext(mock.patch.object(records.docker, "call", side_effect=[WITH_LEADER, WITHOUT_LEADER]))
        printed = self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        for error in (RetryLater("the registry is down"), DockerError("no such image")):
            with deploy._lenient_in_rollback():
                raise error
            self.assertIn(f"after the rollback, {error}", printed.getvalue())
        with self.assertRaises(NoQuorum), deploy._lenient_in_rollback():
            raise DockerError("context deadline exceeded")

    def test_a_rollback_is_deferred_while_a_service_lacks_its_previous_specification(self):
        failed = deployed(CACHE, "shop:2@sha256:bbb", "other")
        for description, service, is_planned, afterwards, is_deferred in [
            ("it has returned, healthy or not", CACHE, True, deployed(CACHE), False),
            ("it keeps the failed release", CACHE, True, failed, True),
            ("it was removed and not created again", CACHE, True, None, True),
            ("its previous image is unknown", CACHE, False, failed, True),
            ("a rollback runs no job", MIGRATE, False, None, False),
        ]:
            planned = [Update(service, built(service), failed)] if is_planned else []
            expected = self.assertRaisesRegex(RetryLater, "shop: cache") if is_deferred else contextlib.nullcontext()
            with self.subTest(description), mock.patch.object(deploy.services, "deployed", return_value=afterwards), expected:
                deploy._require_returned([service], planned)
