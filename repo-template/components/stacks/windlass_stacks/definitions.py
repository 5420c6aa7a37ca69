"""What Windlass rendered for this node."""

import json
import os
import re
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cache, cached_property
from pathlib import Path

from windlass_lib.docker import Json
from windlass_lib.image_name import ImageName

from .errors import StepError
from .masks_plan import Masks
from .rendered import Compose, Kind, Login, Mount, Node, Recipe, Secrets, Server, Site, StackFile, parse

FOLDER = Path("/etc/windlass/stacks")
# Exists until `windlass rebuild` or `node replace` has finished.
REBUILDING = Path("/var/lib/windlass-rebuild")
# In rendered texts `$$` is a dollar sign and `${name}` a secret.
REFERENCE = re.compile(r"\$\$|\$\{([^}]+)\}")
# What belongs to the node itself. `windlass check` has the same list.
SYSTEM_PATH = re.compile(
    r"/(dev|proc|sys|run|var/run|tmp|lib/modules|var/lib/docker|etc/localtime|etc/timezone)(/|$)|/$|.*[.]sock$"
)
# How a database is recognised in an image of unknown name.
ENGINE_FOLDERS = {"/var/lib/postgresql": "postgres", "/var/lib/postgresql/data": "postgres", "/var/lib/mysql": "mariadb"}
# The name of a service or image that stands in front of the application.
PROXY = re.compile(r"nginx(-unprivileged)?|caddy|traefik|haproxy|httpd|varnish|(reverse[-_])?proxy")
# Settings that the node which asks for a build has sent along.
_overrides: Json = {}


def _read(name: str) -> Json:
    content: Json = json.loads((FOLDER / name).read_text(encoding="utf-8"))
    return content


@cache
def node() -> Node:
    content = _read("node.json")
    return parse(Node, content | {"vars": content["vars"] | _overrides})


def override_settings(values: Json) -> None:
    """Replaces some of the node's `vars` for the rest of this process."""
    _overrides.update(values)
    node.cache_clear()


def sites() -> list[Site]:
    return [parse(Site, site) for site in _read("sites.json")["sites"]]


def _maintained() -> list[str]:
    """An older copy of the component may have no sites.json."""
    return list(_read("sites.json").get("in_maintenance", [])) if (FOLDER / "sites.json").exists() else []


def health_paths(stack: str) -> list[str]:
    return [path for owner, path in _read("sites.json").get("health_paths", []) if owner == stack]


def has_own_logging(stack: str, service: str) -> bool:
    try:
        return bool(_read(f"{stack}/services/{service}.json").get("logging"))
    except FileNotFoundError:
        return False


def registry_logins() -> list[Login]:
    return [(address, user, password) for address, user, password in _read("logins.json")["logins"]]


def reserve_of(node_name: str) -> int:
    """That node's `build_reserve` in this node's release."""
    return node().reserves.get(node_name, node().vars.build_reserve)


def is_rollback() -> bool:
    return bool(os.environ.get("WINDLASS_ROLLBACK"))


def is_local_data(mount: Mount, system_path: re.Pattern[str] = SYSTEM_PATH) -> bool:
    if mount.type == "volume":
        is_remote = mount.driver_name != "local" or mount.options.get("type", "none") != "none"
        return bool(mount.source) and not is_remote
    return mount.type == "bind" and not mount.read_only and not system_path.match(mount.source)


@dataclass(frozen=True)
class Service:
    stack: str
    # As `windlass check` normalised it; docs/compose.md lists the keys.
    compose: Compose
    secrets: dict[str, str]
    # The writer policy of the stack's database, if it has one.
    writer: str
    server: Server = Server()
    # The services that it depends on.
    needs: list[str] = field(default_factory=list)
    # The keys of `deploy.labels`.
    service_labels: list[str] = field(default_factory=list)
    # It is a job that needs a published service, or it waits for such a job.
    is_late: bool = False
    # It runs the application's image, not that of a database or proxy beside it.
    is_main: bool = True
    # A new container may run beside the old one.
    starts_first: bool = False
    # The name of the stack's database, if the cluster's PostgreSQL has it.
    postgresql: str = ""
    # The commit that its image is built from, if any.
    commit: str = ""
    # It has `x-stopped`, or is a job that cannot run for that reason.
    is_stopped: bool = False

    def __str__(self) -> str:
        return f"{self.stack}: {self.name} ({short_image(self.compose.image)})"

    @property
    def release(self) -> str:
        """As a headline names it: "cms 2.0.0", or "redis 7 of cms"."""
        version = version_of(self.compose.image)
        if self.is_main:
            return f"{self.stack} {version}"
        return self.stack if self.kind in ("job", "scheduled") else f"{self.name} {version} of {self.stack}"

    @property
    def name(self) -> str:
        return self.compose.name

    @property
    def kind(self) -> Kind:
        return self.compose.kind

    @property
    def nodes(self) -> list[str]:
        return list(self.compose.nodes)

    @property
    def may_run_here(self) -> bool:
        return node().name in self.nodes

    @property
    def is_bound(self) -> bool:
        """Whether each of its nodes has a Swarm service of its own."""
        return self.kind == "published" or (self.kind == "internal" and self.compose.pinned)

    @property
    def local_data(self) -> list[Mount]:
        """The mounts whose content would be missing on another machine."""
        return [mount for mount in self.compose.mounts if is_local_data(mount)] if len(self.nodes) == 1 else []

    @property
    def _written_paths(self) -> list[str]:
        mounts = [mount for mount in self.compose.mounts if mount.source and not mount.read_only]
        return [mount.target for mount in mounts if not SYSTEM_PATH.match(mount.source)]

    @property
    def has_data(self) -> bool:
        return bool(self._written_paths or self.writer or self.server.engine)

    @property
    def engine(self) -> str:
        if self.kind in ("job", "scheduled"):
            return ""
        return self.server.engine or next(filter(None, map(ENGINE_FOLDERS.get, self._written_paths)), "")

    @property
    def tcp_ports(self) -> set[int]:
        return {port.published for port in self.compose.ports if port.protocol == "tcp"}

    def swarm_name(self, node_name: str) -> str:
        return f"{self.stack}_{self.name}" + (f"_{node_name}" if self.is_bound else "")

    def expand(self, text: str) -> str:
        return REFERENCE.sub(lambda found: self.secrets[found[1]] if found[1] else "$", text)

    @cached_property
    def masks(self) -> Masks:
        return Masks({value: name for name, value in self.secrets.items()})

    def mask(self, text: str) -> str:
        return self.masks.mask(text)


@dataclass(frozen=True)
class Stack:
    name: str
    # Dependencies come before the services that need them.
    services: list[Service]
    # The services as they were rendered. Nodes compare digests of these, also across releases of this program.
    documents: list[Json] = field(default_factory=list)
    # Its `x-database`.
    database: str = ""
    # `windlass app maintenance` has closed all of its sites.
    is_in_maintenance: bool = False

    @property
    def home(self) -> str | None:
        """The only node that runs any of it. Such a stack changes in that node's turn alone."""
        names = {name for service in self.services for name in service.nodes}
        return names.pop() if len(names) == 1 else None

    @property
    def active(self) -> list[Service]:
        """The services that are not stopped by their definition."""
        return [service for service in self.services if not service.is_stopped]

    def select(self, name: str) -> list[Service]:
        """The service of that name, or all without one."""
        found = [service for service in self.services if name in ("", service.name)]
        if name and not found:
            raise StepError(f"{self.name} has no service {name!r}; it has {', '.join(s.name for s in self.services)}")
        return found


def stack_names() -> list[str]:
    return sorted(path.parent.name for path in FOLDER.glob("*/stack.json"))


def load(name: str) -> Stack:
    if name not in stack_names():
        raise StepError(f"there is no stack {name!r}; there are: {', '.join(stack_names()) or 'none'}")
    stack = parse(StackFile, _read(f"{name}/stack.json"))
    # Each service gets all of them, because its output may quote another's.
    secrets = {key: value for service in stack.order for key, value in _secrets(name, service).items()}
    services, late = [], set(stack.late_jobs)
    # After a rollback to an older copy of the component, the resident process still has to reload the proxies.
    is_older = stack.replacement is None
    documents = {service: _document(name, service, is_older) for service in stack.order}
    composed = {service: parse(Compose, document) for service, document in documents.items()}
    main = main_image(list(composed.values()), stack.servers)
    for service, compose in composed.items():
        needs = stack.dependencies.get(service, [])
        if late.intersection(needs):
            late.add(service)
        services.append(
            Service(
                stack=name,
                compose=compose,
                secrets=secrets,
                writer=stack.writer,
                server=stack.servers.get(service, Server()),
                needs=needs,
                service_labels=stack.service_labels.get(service, []),
                is_late=service in late,
                is_main=compose.image == main,
                starts_first=(stack.replacement or {}).get(service) == "beside",
                postgresql=stack.postgresql,
                commit=stack.commits.get(compose.image, ""),
                is_stopped=service in stack.stopped,
            )
        )
    return Stack(name, services, list(documents.values()), stack.database, name in _maintained())


def main_image(composed: list[Compose], servers: dict[str, Server]) -> str:
    """The image with the application's own code: that of most services, or else of a published service."""
    counts = Counter(compose.image for compose in composed)
    lasting = {compose.image for compose in composed if compose.kind in ("published", "internal")}

    def rank(compose: Compose) -> tuple[int, ...]:
        is_server = bool(servers.get(compose.name, Server()).engine)
        is_proxy = any(map(PROXY.fullmatch, (compose.name, ImageName.parse(compose.image).base)))
        return compose.image in lasting, not is_server, not is_proxy, counts[compose.image], compose.kind == "published"

    return max(composed, key=rank).image if composed else ""


def _document(stack: str, service: str, may_lack_listing: bool) -> Json:
    document = _read(f"{stack}/services/{service}.json")
    listing = FOLDER / stack / "files" / f"{service}.txt"
    if document["files"] and (listing.exists() or not may_lack_listing):
        texts = mounted_texts(listing.read_bytes().decode())
        for file in (file for file in document["files"] if file["target"] in texts):
            file["text"] = texts[file["target"]]
    return document


def mounted_texts(listing: str) -> dict[str, str]:
    """By target, from what files.txt.tera wrote."""
    texts = {}
    for paragraph in filter(str.strip, listing.split("\n\n")):
        header, *lines = paragraph.strip("\n").split("\n")
        kind, _, target = header.partition(" ")
        text = "\n".join(line.partition("| ")[2] for line in lines)
        texts[json.loads(target)] = text if kind == "template" else text.replace("$", "$$")
    return texts


def load_all() -> list[Stack]:
    return [load(name) for name in stack_names()]


def _secrets(stack: str, service: str) -> dict[str, str]:
    file = parse(Secrets, _read(f"{stack}/secrets/{service}.json"))
    # A secret that was typed or piped in ends with a line break that is no part of it.
    named = {name: value.removesuffix("\n") if value.count("\n") == 1 else value for name, value in file.named.items()}
    return named | file.private


def secret_names(stack: str) -> dict[str, str]:
    """By value. Empty for a stack that was removed."""
    names: dict[str, str] = {}
    for path in sorted((FOLDER / stack).glob("secrets/*.json")):
        # A roll may be removing it.
        with suppress(FileNotFoundError):
            names |= {value: name for name, value in _secrets(stack, path.stem).items()}
    return names


def recipe_of(service: Service) -> Recipe:
    for path in (FOLDER / service.stack).glob("builds/*.json"):
        recipe = parse(Recipe, _read(str(path)))
        if recipe.image == service.compose.image:
            secrets = {name: service.expand(text) for name, text in recipe.secrets.items()}
            _begin, data, _end = path.with_suffix(".base64").read_text().splitlines()
            logins, withheld = build_logins(service.stack, _read("logins.json"))
            return replace(recipe, secrets=secrets, data=data, logins=logins, withheld=withheld)
    raise StepError("no `build` of this stack makes that image")


def build_logins(stack: str, content: Json) -> tuple[list[Login], dict[str, str]]:
    """A recipe's `logins` and `withheld`, from logins.json."""
    logins: list[Login] = []
    files: dict[str, str] = {}
    for (address, user, password), (file, stacks) in zip(content["logins"], content["grants"], strict=True):
        files.setdefault(address, file)
        if stack in stacks:
            logins.append((address, user, password))
    granted = {address for address, _user, _password in logins}
    return logins, {address: file for address, file in files.items() if address not in granted}


def short_image(image: str) -> str:
    return ImageName.parse(image).short


def version_of(image: str) -> str:
    return ImageName.parse(image).version
