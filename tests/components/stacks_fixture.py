"""Services as Windlass renders them, and as Docker reports them."""

import unittest
from collections.abc import Callable

import import_paths  # noqa: F401
from windlass_lib.docker import Json
from windlass_stacks.definitions import Service, Stack
from windlass_stacks.rendered import Compose, Node, Settings, parse
from windlass_stacks.swarm import spec

ALL = ["vps1", "vps2", "vps3"]
NODE = Node("vps1", ALL, Settings(), "/srv/shared", {"single": "172.17.0.1"})
IMAGE = "shop:1@sha256:aaa"
LISTS = ("ports", "mounts", "files", "networks", "extra_hosts", "dns", "dns_search", "dns_opt", "cap_add", "cap_drop", "ulimits")
MAPS = ("environment", "labels", "limits", "reservations")


class Tables(unittest.TestCase):
    def check(self, decide: Callable[..., object], rows: list[tuple]) -> None:
        """A row has a description, the arguments, and the expected answer."""
        for description, *arguments, expected in rows:
            with self.subTest(description):
                self.assertEqual(decide(*arguments), expected)


def service(name: str, kind: str = "internal", nodes: list[str] = ALL, writer: str = "", **keys: object) -> Service:
    compose = {"name": name, "kind": kind, "nodes": nodes, "image": "shop:1", "pinned": len(nodes) == 1}
    compose |= {"global": False, "replicas": 1, "no_new_privileges": False}
    compose |= {key: [] for key in LISTS} | {key: {} for key in MAPS}
    return Service("shop", parse(Compose, compose | keys), {"password": "hunter2"}, writer)


def shop(*services: Service) -> Stack:
    return Stack("shop", list(services))


def volume(source: str, target: str = "/data", **keys: object) -> Json:
    return {"type": "volume", "source": source, "target": target, "read_only": False, "nocopy": False, "options": {}} | keys


def bind(source: str, **keys: object) -> Json:
    return {"type": "bind", "source": source, "target": "/data", "read_only": False} | keys


def built(of: Service, image: str = IMAGE, digest: str = "same") -> Json:
    """The specification for the service's first node."""
    wanted = spec.build(of, image, of.nodes[0], spec.Context(NODE, [], []))
    wanted["Labels"][spec.DIGEST] = digest
    return wanted


def deployed(of: Service, image: str = IMAGE, digest: str = "same") -> Json:
    return {"Spec": built(of, image, digest)}


WEB = service("web", "published")
CACHE = service("cache")
MIGRATE = service("migrate", "job")
NIGHTLY = service("nightly", "scheduled")
