"""The HTTP interfaces of Patroni and etcd. Both require the node's certificate."""

import http.client
import json
import ssl
from base64 import b64decode, b64encode
from collections.abc import Callable
from contextlib import closing, suppress
from urllib.parse import urlsplit

from . import node
from .config_plan import API_PORT, CA, CERTIFICATE, KEY, Json
from .node import Failure, NotYet

PREFIX = "/windlass/postgresql/"


class TimedOut(Failure):
    pass


def request(address: str, port: int, path: str, body: Json | None, timeout: float) -> tuple[int, str]:
    try:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        # The CA signs only members, and a node behind NAT reaches itself at another address.
        context.check_hostname = False
        context.load_verify_locations(CA)
        context.load_cert_chain(CERTIFICATE, KEY)
        with closing(http.client.HTTPSConnection(address, port, timeout=timeout, context=context)) as connection:
            connection.request("GET" if body is None else "POST", path, None if body is None else json.dumps(body))
            response = connection.getresponse()
            return response.status, response.read().decode()
    except TimeoutError as error:
        raise TimedOut(f"{address}:{port} does not respond") from error
    except (OSError, http.client.HTTPException) as error:
        raise Failure(f"{address}:{port}: {error}") from error


def patroni(address: str, path: str, body: Json | None = None, timeout: float = 3) -> tuple[int, str]:
    return request(address, API_PORT, path, body, timeout)


def etcd(path: str, body: Json, only_local: bool = False) -> Json:
    config = node.config()
    others = [] if only_local else [address for name, address in config.members.items() if name != config.name]
    for address in ["127.0.0.1", *others]:
        with suppress(Failure):
            status, text = request(address, 2379, f"/v3/{path}", body, timeout=3)
            if status == 200:
                return dict(json.loads(text))
    raise NotYet("etcd does not respond, or has no quorum")


def encode(text: str) -> str:
    return b64encode(text.encode()).decode()


def keys(only_local: bool = False) -> dict[str, str]:
    """Patroni's keys, and our `id`."""
    found = etcd("kv/range", {"key": encode(PREFIX), "range_end": encode(PREFIX + "~")}, only_local).get("kvs", [])
    return {b64decode(pair["key"]).decode().removeprefix(PREFIX): b64decode(pair.get("value", "")).decode() for pair in found}


def store(values: dict[str, str | None], conditions: list[Json], lease: str = "0") -> bool:
    """One transaction. `None` deletes a key."""
    steps = []
    for name, value in values.items():
        key = {"key": encode(PREFIX + name)}
        steps.append(
            {"request_delete_range": key} if value is None else {"request_put": key | {"value": encode(value), "lease": lease}}
        )
    return bool(etcd("kv/txn", {"compare": conditions, "success": steps}).get("succeeded"))


def create(name: str, value: str) -> None:
    store({name: value}, [unchanged(name, None)])


def unchanged(name: str, value: str | None) -> Json:
    if value is None:
        return {"key": encode(PREFIX + name), "target": "CREATE", "create_revision": 0}
    return {"key": encode(PREFIX + name), "target": "VALUE", "value": encode(value)}


def change_config(change: Callable[[Json], Json]) -> None:
    def attempt() -> bool:
        with suppress(NotYet):
            if text := keys().get("config"):
                changed = change(json.loads(text))
                return changed == json.loads(text) or store({"config": json.dumps(changed)}, [unchanged("config", text)])
        return False

    if not node.poll(30, attempt):
        raise NotYet("etcd does not respond, or has lost Patroni's configuration")


def addresses(found: dict[str, str]) -> dict[str, str]:
    """During a roll, etcd may know members that this node's release does not."""
    config = node.config()
    running = {
        key.removeprefix("members/"): urlsplit(json.loads(value)["api_url"]).hostname
        for key, value in found.items()
        if key.startswith("members/")
    }
    return config.members | running | {config.name: config.listen}


def synchronous(found: dict[str, str]) -> list[str]:
    """The standbys that Patroni may promote."""
    names = json.loads(found.get("sync") or "{}").get("sync_standby")
    return names.split(",") if names else []
