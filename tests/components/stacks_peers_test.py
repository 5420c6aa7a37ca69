"""What a node makes of another's reply."""

import io
import json
import unittest
from contextlib import nullcontext
from unittest import mock

import stacks_fixture  # noqa: F401
from windlass_stacks.builds import builds, peers, transfer
from windlass_stacks.errors import OutdatedPeer


class PeerWithOnlyBuilds(io.BytesIO):
    """Answers as the server does when none of its other verbs matches."""

    def readline(self, size: int | None = -1) -> bytes:
        return json.dumps({"result": builds.perform(json.loads(self.getvalue()), print)}).encode() + b"\n"


class Replies(unittest.TestCase):
    def test_an_unknown_verb_is_told_from_a_query_about_images(self) -> None:
        self.enterContext(mock.patch.object(peers, "addresses", return_value={"vps2": "192.0.2.2"}))
        self.enterContext(mock.patch.object(peers.socket, "create_connection", return_value=nullcontext()))
        self.enterContext(mock.patch.object(peers, "secured", lambda *_, **__: PeerWithOnlyBuilds()))
        self.enterContext(mock.patch.object(transfer, "layers", dict.fromkeys))
        self.assertEqual(peers.ask("vps2", {"verb": "list", "images": ["shop"]}, print)["images"], {"shop": None})
        self.assertEqual(peers.ask("vps2", {"verb": "list", "images": []}, print)["images"], {})
        with self.assertRaisesRegex(OutdatedPeer, "vps2 has an older version"):
            peers.ask("vps2", {"verb": "runs", "stack": "shop"}, print)
