"""A step that fails on a node without the swarm's quorum is tried again."""

import unittest
from unittest import mock

from stacks_fixture import NODE
from windlass_lib.docker import DockerError
from windlass_stacks.errors import RetryLater
from windlass_stacks.swarm import records


class Quorum(unittest.TestCase):
    def test_only_a_missing_leader_excuses_an_error_of_docker(self):
        self.addCleanup(records.swarm.cache_clear)
        for answer, expected in [
            ({"Swarm": {"Cluster": {"ID": "abc"}}}, DockerError),
            ({"Swarm": {"Cluster": {"ID": ""}, "Error": "The swarm does not have a leader."}}, RetryLater),
            (DockerError("no socket"), DockerError),
        ]:
            self.enterContext(mock.patch.object(records.docker, "call", side_effect=[answer]))
            with self.subTest(answer), self.assertRaises(expected), records.retried_without_quorum():
                raise DockerError(f"{NODE.name}: context deadline exceeded")
