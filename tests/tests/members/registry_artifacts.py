"""Collects garbage beside odd manifests and a slow upload, in a real registry of its own. Argument: windlass-registry-gc."""

import contextlib
import gzip
import hashlib
import http.client
import json
import os
import runpy
import socket
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from pathlib import Path

GC = runpy.run_path(sys.argv.pop())["main"].__globals__
IMAGE, INDEX = "application/vnd.oci.image.manifest.v1+json", "application/vnd.oci.image.index.v1+json"


def describe(data, media_type):
    return {"mediaType": media_type, "digest": "sha256:" + hashlib.sha256(data).hexdigest(), "size": len(data)}


class Collection(unittest.TestCase):
    def setUp(self):
        self.folder = folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        config = {
            "version": 0.1,
            "storage": {"filesystem": {"rootdirectory": str(folder)}},
            "http": {"net": "unix", "addr": str(folder / "socket"), "relativeurls": True},
        }
        (folder / "config").write_text(json.dumps(config))
        command = ["docker-registry", "serve", folder / "config"]
        self.addCleanup(self.enterContext(subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)).kill)
        self.await_file("socket")
        settings = {"directory": str(folder), "keep_releases": 1, "keep_tags": 1, "keep_days": 1, "keep_images": [], "images": []}
        (folder / "gc.json").write_text(json.dumps(settings))
        GC.update(SETTINGS=folder / "gc.json", HISTORY=folder / "history", LOCK=folder / "lock", read_only=contextlib.nullcontext)
        self.pushed = []
        old = self.image("shop", "old")
        self.image("shop", old["digest"].replace(":", "-") + ".sig")
        self.image("shop", None, subject=old)
        self.garbage, self.pushed = self.pushed, []
        self.current = self.image("shop", "new")

    def await_file(self, pattern):
        deadline = time.monotonic() + 60
        while not any(self.folder.glob(pattern)):
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.1)

    def request(self, method, path, body=None, media_type="application/octet-stream"):
        with contextlib.closing(http.client.HTTPConnection("registry")) as connection:
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.settimeout(60)
            connection.sock.connect(str(self.folder / "socket"))
            connection.request(method, path, body, {"Content-Type": media_type, "Accept": f"{IMAGE}, {INDEX}"})
            response = connection.getresponse()
            response.read()
            return response

    def begin_upload(self, name):
        return self.request("POST", f"/v2/{name}/blobs/uploads/").getheader("Location")

    def blob(self, name, data, media_type="application/vnd.oci.image.layer.v1.tar+gzip"):
        blob = describe(data, media_type)
        self.assertEqual(self.request("PUT", f"{self.begin_upload(name)}&digest={blob['digest']}", data).status, 201)
        self.pushed.append(f"/v2/{name}/blobs/{blob['digest']}")
        return blob

    def manifest(self, name, tag, media_type, **keys):
        data = json.dumps({"schemaVersion": 2, "mediaType": media_type, **keys}).encode()
        manifest = describe(data, media_type)
        self.pushed.append(f"/v2/{name}/manifests/{tag or manifest['digest']}")
        self.assertEqual(self.request("PUT", self.pushed[-1], data, media_type).status, 201)
        return manifest

    def image(self, name, tag, **keys):
        config = self.blob(name, json.dumps({"id": os.urandom(8).hex()}).encode(), "application/vnd.oci.image.config.v1+json")
        return self.manifest(name, tag, IMAGE, config=config, layers=[self.blob(name, os.urandom(99))], **keys)

    def stored(self, descriptor):
        return next(self.folder.glob(f"**/blobs/sha256/*/{descriptor['digest'][7:]}/data"))

    def age(self):
        for path in self.folder.glob("docker/**/*"):
            os.utime(path, (0, path.stat().st_mtime - 30 * 24 * 3600))

    def assert_collected(self):
        for paths, status in (self.pushed, 200), (self.garbage, 404):
            self.assertEqual([path for path in paths if self.request("GET", path).status != status], [])

    def test_build_caches_and_artifacts(self):
        config = self.blob("cache", b'{"layers": [{"blob": "x", "parent": -1}]}', "application/vnd.buildkit.cacheconfig.v0")
        self.manifest("cache", "main", INDEX, manifests=[self.blob("cache", gzip.compress(b"layer")), config])
        mislabelled = [self.blob("odd", b"[1]", IMAGE), {**self.image("odd", None), "mediaType": ""}]
        self.manifest("odd", "1", INDEX, manifests=[self.manifest("odd", None, INDEX, manifests=mislabelled)], blobs=[7, {}])
        self.image("chart", "1", blobs=[self.blob("chart", b"values")], subject="none")
        self.image("shop", None, subject=self.current)
        self.image("shop", self.current["digest"].replace(":", "-") + ".sig")
        self.age()
        GC["main"]()
        self.assert_collected()

    def test_missing_and_damaged_children(self):
        for name in "missing", "damaged":
            child = self.image(name, None)
            del self.pushed[-3 if name == "missing" else -1 :]
            self.manifest(name, "1", INDEX, manifests=[child, self.image(name, None)])
            file = self.stored(child)
            file.write_text("{")
            if name == "missing":
                file.unlink()
                file.parent.rmdir()
        self.age()
        with self.assertRaisesRegex(SystemExit, f"are damaged: damaged@{child['digest']}$"):
            GC["main"]()
        self.assert_collected()

    def test_a_slow_upload_is_awaited_and_an_abandoned_one_deleted(self):
        def slowly():
            for _ in range(40):
                time.sleep(0.2)
                yield bytes(2**16)

        self.begin_upload("abandoned")
        self.age()
        digest = describe(bytes(40 * 2**16), "")["digest"]
        self.pushed.append(f"/v2/slow/blobs/{digest}")
        threading.Thread(target=self.request, args=["PUT", f"{self.begin_upload('slow')}&digest={digest}", slowly()]).start()
        GC["UPLOAD_PAUSE"] = 4
        GC["main"]()
        self.assert_collected()
        self.assertEqual(list(self.folder.glob("**/_uploads/*")), [])


unittest.main()
