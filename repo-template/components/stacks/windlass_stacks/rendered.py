"""The forms of the JSON files that Windlass renders. No I/O: `definitions` reads the files.

The resident process also meets the files of other releases, so unknown keys are ignored and later keys have defaults.
"""

from dataclasses import asdict, dataclass, field, fields, is_dataclass
from types import UnionType
from typing import Any, Literal, TypeVar, get_args, get_origin

from windlass_lib.docker import Json
from windlass_lib.image_name import ImageName

T = TypeVar("T")
Kind = Literal["published", "internal", "job", "scheduled"]
# A registry's address, the user and the password.
Login = tuple[str, str, str]
# The build argument and the variable with the application's commit. Coolify has the same name.
COMMIT_VARIABLE = "SOURCE_COMMIT"


def parse(form: type[T], content: Json) -> T:
    parsed: T = _convert(form, content)
    return parsed


def _convert(form: Any, value: Any) -> Any:
    origin = get_origin(form)
    if value is None:
        return None
    if origin is UnionType:
        return _convert(get_args(form)[0], value)
    if origin is list:
        return [_convert(get_args(form)[0], item) for item in value]
    if origin is tuple:
        return tuple(value)
    if origin is dict:
        # Templates write some maps as lists of pairs.
        return {key: _convert(get_args(form)[1], item) for key, item in dict(value).items()}
    if isinstance(form, type) and is_dataclass(form):
        known = {member.metadata.get("key", member.name): member for member in fields(form)}
        return form(**{member.name: _convert(member.type, value[key]) for key, member in known.items() if key in value})
    return value


@dataclass(frozen=True)
class Settings:
    """The variables of component.yaml, in seconds and bytes."""

    deadline: int = 120
    job_deadline: int = 3600
    drain: int = 30
    notice: int = 5
    keep: int = 2
    image_wait: int = 7200
    builders: list[str] = field(default_factory=list)
    build_memory: int = 0
    build_cache: int = 2 << 30
    build_reserve: int = 1 << 30
    log_age: int = 14 * 86400
    log_space: int = 0


@dataclass(frozen=True)
class Edge:
    """The node's HAProxy, whose limits the proxy of a trial shares."""

    connections: int
    buffer_size: int
    error_page: str


@dataclass(frozen=True)
class Node:
    """node.json."""

    name: str
    members: list[str]
    vars: Settings
    shared_folder: str
    # The proxy's address for each writer policy.
    db_hosts: dict[str, str]
    # Each node's `build_reserve`.
    reserves: dict[str, int] = field(default_factory=dict)
    # The nodes that have the shared folder.
    sharing: list[str] = field(default_factory=list)
    # The component backups restores the stacks in a rebuild, and then starts them.
    has_restorer: bool = False
    edge: Edge | None = None


@dataclass(frozen=True)
class Site:
    """An entry of sites.json."""

    port: int
    scheme: str
    host: str
    path: str
    status: list[int | str]
    # Addresses by node.
    servers: dict[str, str]
    forwarded_https: bool = False
    name: str = ""
    # Only where they tell it from another site of its port.
    hosts: list[str] = field(default_factory=list)
    paths: list[str] = field(default_factory=list)
    has_server_options: bool = False

    @property
    def is_plain(self) -> bool:
        """Whether the edges speak nothing but HTTP/1.1 to it."""
        return self.scheme == "http" and not self.has_server_options


@dataclass(frozen=True)
class Server:
    """A well-known database or cache, and its data folder. Both are empty for any other service."""

    engine: str = ""
    data: str = ""


@dataclass(frozen=True)
class StackFile:
    """STACK/stack.json. Its maps are by service."""

    order: list[str]
    writer: str
    postgresql: str = ""
    database: str = ""
    servers: dict[str, Server] = field(default_factory=dict)
    dependencies: dict[str, list[str]] = field(default_factory=dict)
    service_labels: dict[str, list[str]] = field(default_factory=dict)
    replacement: dict[str, str] | None = None
    late_jobs: list[str] = field(default_factory=list)
    # By image: the commit that it is built from.
    commits: dict[str, str] = field(default_factory=dict)
    stopped: list[str] = field(default_factory=list)


@dataclass(frozen=True)
class Secrets:
    """STACK/secrets/SERVICE.json."""

    named: dict[str, str] = field(repr=False)
    private: dict[str, str] = field(repr=False)


@dataclass(frozen=True)
class Port:
    published: int
    target: int
    protocol: str


@dataclass(frozen=True)
class Network:
    name: str
    aliases: list[str] = field(default_factory=list)
    internal: bool = False


@dataclass(frozen=True)
class Mount:
    type: Literal["volume", "shared", "bind", "tmpfs"]
    target: str
    source: str = ""
    read_only: bool = False
    nocopy: bool = False
    driver: str | None = None
    options: dict[str, str] = field(default_factory=dict)
    create: bool = False
    size: int = 0
    mode: int = 0

    @property
    def driver_name(self) -> str:
        return "local" if self.driver is None else self.driver


@dataclass(frozen=True)
class MountedFile:
    target: str
    mode: int
    uid: str
    gid: str
    secret: bool
    text: str = ""
    base64: str | None = None


@dataclass(frozen=True)
class Ulimit:
    name: str
    soft: int
    hard: int


@dataclass(frozen=True)
class ExtraHost:
    host: str
    address: str


@dataclass(frozen=True)
class Logging:
    options: dict[str, str]
    driver: str = "local"


@dataclass(frozen=True)
class Healthcheck:
    test: list[str] = field(default_factory=list)
    interval: int | None = None
    timeout: int | None = None
    start_period: int | None = None
    retries: int = 0


@dataclass(frozen=True)
class Resources:
    memory: int | None = None
    # Thousandths of a processor.
    cpus: int | None = None
    pids: int | None = None


@dataclass(frozen=True)
class Compose:
    """STACK/services/SERVICE.json. Times are in milliseconds, and None leaves a setting to the image or to Docker."""

    name: str
    kind: Kind
    nodes: list[str]
    pinned: bool
    replicas: int
    is_global: bool = field(metadata={"key": "global"})
    image: str
    environment: dict[str, str]
    labels: dict[str, str]
    cap_add: list[str]
    cap_drop: list[str]
    ulimits: list[Ulimit]
    dns: list[str]
    dns_search: list[str]
    dns_opt: list[str]
    extra_hosts: list[ExtraHost]
    no_new_privileges: bool
    limits: Resources
    reservations: Resources
    ports: list[Port]
    networks: list[Network]
    mounts: list[Mount]
    files: list[MountedFile]
    entrypoint: list[str] | None = None
    command: list[str] | None = None
    user: str | None = None
    working_dir: str | None = None
    hostname: str | None = None
    stop_signal: str | None = None
    init: bool | None = None
    read_only: bool | None = None
    tty: bool | None = None
    stdin_open: bool | None = None
    stop_grace_period: int = 10_000
    group_add: list[str] | None = None
    sysctls: dict[str, str] | None = None
    logging: Logging | None = None
    healthcheck: Healthcheck | None = None


@dataclass(frozen=True)
class PinnedCommit:
    url: str
    commit: str
    folder: str


@dataclass(frozen=True)
class Recipe:
    """STACK/builds/SERVICE.json. `definitions.recipe_of` fills in the sources, secrets and logins."""

    image: str
    dockerfile: str
    instructions: list[str]
    # Each as `MODE DIGEST SIZE PATH`. `data` has their contents in Base64.
    files: list[str]
    data: str = field(repr=False)
    git: PinnedCommit | None = None
    target: str | None = None
    network: str | None = None
    args: dict[str, str] = field(default_factory=dict)
    labels: dict[str, str] = field(default_factory=dict)
    extra_hosts: list[ExtraHost] = field(default_factory=list)
    no_cache: bool = False
    pull: bool = False
    secrets: dict[str, str] = field(default_factory=dict, repr=False)
    logins: list[Login] = field(default_factory=list, repr=False)
    # The addresses of the logins that the build does not get, each with the name of its file in registries/, if it has one.
    withheld: dict[str, str] = field(default_factory=dict)

    @property
    def stack(self) -> str:
        return ImageName.parse(self.image).base.removesuffix("-build")

    def as_json(self) -> Json:
        """The form for another node. An older release there would take a null for a value."""
        return {key: value for key, value in asdict(self).items() if value is not None}
