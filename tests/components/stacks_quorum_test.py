"""A step that fails on a node without the swarm's quorum is tried again."""

import contextlib
import io
import os
import unittest
from unittest import mock

from stacks_fixture import NODE
from windlass_lib.docker import DockerError
from windlass_stacks.errors import NoQuorum, RetryLater
from windlass_stacks.roll import deploy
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
