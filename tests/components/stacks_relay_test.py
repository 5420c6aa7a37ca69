"""The relay holds output back only while its process runs. The lab tries it with Docker."""

import os
import subprocess
import threading
import unittest

import import_paths  # noqa: F401
from windlass_stacks.one_off import relay

PATIENCE = 60


class Relay(unittest.TestCase):
    def test_the_rest_is_taken_when_the_process_ends_although_nobody_reads(self) -> None:
        data = os.urandom(2 * relay.BUFFERED * relay.BLOCK)
        process = self.enterContext(subprocess.Popen(["cat"], stdin=subprocess.PIPE))
        client = self.enterContext(subprocess.Popen(["cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.addCleanup(client.kill)
        reader, writer = os.pipe()
        is_full = threading.Event()

        def find() -> list[int]:
            is_full.set()
            return [process.pid] if process.returncode is None else []

        def send() -> None:
            with client.stdin:
                client.stdin.write(data)

        channel = relay._Channel(client.stdout, writer, find)
        sender = threading.Thread(target=send, daemon=True)
        sender.start()
        self.assertTrue(is_full.wait(PATIENCE))
        self.assertTrue(sender.is_alive())
        process.communicate()
        sender.join(PATIENCE)
        self.assertFalse(sender.is_alive())
        with open(reader, "rb") as output:
            self.assertTrue(output.read(len(data)) == data)
        channel.writer.join(PATIENCE)
        os.close(writer)
