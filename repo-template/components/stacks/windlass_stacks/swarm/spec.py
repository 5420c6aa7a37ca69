"""Translates a service into Swarm's specification. No I/O. A change here replaces every container: see `adjustments`."""

import base64
import copy
import hashlib
import json
import re
from dataclasses import dataclass

from windlass_lib.docker import Json

from ..definitions import Service, is_local_data
from ..rendered import Healthcheck, Mount, MountedFile, Network, Node, Resources

STACK, SERVICE, NODE, DIGEST = "windlass.stack", "windlass.service", "windlass.node", "windlass.digest"
KIND = "windlass.kind"
# The data folder of a well-known server.
DATA = "windlass.data"
# The service's database in the cluster's PostgreSQL.
POSTGRESQL = "windlass.postgresql"
# The component backups sets this label while it restores the stack.
PAUSED = "windlass.paused"
# The service is stopped by its definition, so a rollback of that starts it again.
STOPPED = "windlass.stopped"
# The service is stopped for the task `move`.
MOVING = "windlass.moving"
# On containers: the moves whose copies they use, although their definition names the sources.
REDIRECTED = "windlass.redirected"
# The task `move` has yet to copy the data out of its stopped containers.
HELD = "windlass.held"
# This constraint also stops global services, and jobs that a timer starts.
NOWHERE = "node.id==paused"
# Makes `docker stack ls` and Portainer group the services.
NAMESPACE = "com.docker.stack.namespace"
MILLISECOND = 1_000_000
SECOND = 1000 * MILLISECOND
# Swarm expands Go templates in the environment. Only its documented placeholders are left to it.
STRAY_BRACES = re.compile(r"\{\{(?!\s*\.(?:Node|Service|Task)\.[\w.]+\s*\}\})")
ESCAPED_BRACES = '{{"{{"}}'
# The system paths by which the digests of deployed services were made. `adjustments` corrects the marker.
DIGESTED_SYSTEM_PATH = re.compile(r"/(dev|etc|proc|run|sys|tmp|var/run)(/|$)|.*[.]sock$")


@dataclass(frozen=True)
class StoredFile:
    """A secret or a config of the swarm."""

    id: str
    name: str


@dataclass(frozen=True)
class Context:
    """What a specification depends on besides the service."""

    node: Node
    # Docker's list of nodes. A bound service does not need it.
    swarm_nodes: list[Json]
    # One for each of the service's files; None for an empty file.
    stored_files: list[StoredFile | None]


def build(service: Service, image: str, node_name: str, context: Context) -> Json:
    """Without the label DIGEST. `node_name` is the node of a bound service; others ignore it."""
    compose = service.compose
    labels = {STACK: service.stack, SERVICE: service.name, NAMESPACE: service.stack}
    task: Json = {
        "ContainerSpec": _container(service, image, labels, node_name, context),
        "Networks": [_network(network) for network in compose.networks],
        "Resources": {"Limits": _resources(compose.limits), "Reservations": _resources(compose.reservations)},
        "RestartPolicy": {"Condition": "none" if service.kind in ("job", "scheduled") else "any", "Delay": 2 * SECOND},
        "Placement": {"Constraints": _constraints(service, node_name, context.node.members)},
    }
    if compose.logging:
        task["LogDriver"] = {"Name": compose.logging.driver, "Options": compose.logging.options}
    ports = [
        {"Protocol": port.protocol, "TargetPort": port.target, "PublishedPort": port.published, "PublishMode": "host"}
        for port in ([] if uses_host_network(service) else compose.ports)
    ]
    spec: Json = {
        "Name": service.swarm_name(node_name),
        "Labels": labels | {KIND: service.kind} | ({NODE: node_name} if service.is_bound else {}),
        "TaskTemplate": task,
        "Mode": _mode(service),
        # Virtual IPs need IPVS, which the kernels of some VPSs lack.
        "EndpointSpec": {"Mode": "dnsrr", "Ports": ports},
        "UpdateConfig": {"Parallelism": 1, "Order": "stop-first", "FailureAction": "pause", "Monitor": 5 * SECOND},
    }
    if service.postgresql:
        spec["Labels"][POSTGRESQL] = service.postgresql
    if spec["Mode"].get("Replicated", {}).get("Replicas", 2) > 1:
        spec["UpdateConfig"]["Delay"] = 3 * SECOND
    return spec


def identity(service: Service, spec: Json) -> Json:
    """What the label DIGEST covers: not what changes while the definition stays, which would run a finished job again."""
    spec = copy.deepcopy(spec)
    container = spec["TaskTemplate"]["ContainerSpec"]
    for kind in ("Config", "Secret"):
        for file in container.get(f"{kind}s", []):
            del file[f"{kind}ID"]
    if service.kind == "job":
        del spec["TaskTemplate"]["Placement"]
        container["Env"] = [entry for entry in container["Env"] if not entry.startswith("WINDLASS_NODE=")]
    return spec


def data_marker(stack: str) -> str:
    """A folder that exists on the machine that has the stack's data. Swarm starts no task whose bind mount is missing."""
    return f"/var/lib/windlass-stacks/data-is-here/{stack}"


def marker_mount(stack: str) -> Json:
    return {"Type": "bind", "Source": data_marker(stack), "Target": "/.windlass", "ReadOnly": True}


def container_of(spec: Json) -> Json:
    container: Json = spec["TaskTemplate"]["ContainerSpec"]
    return container


def command_of(spec: Json) -> str:
    return " ".join([*container_of(spec).get("Command", []), *container_of(spec).get("Args", [])])


def environment_of(spec: Json) -> dict[str, str]:
    return dict(entry.partition("=")[::2] for entry in container_of(spec).get("Env", []))


def database_engine(spec: Json, db_hosts: dict[str, str]) -> str:
    """Of its `x-database`, if it has one."""
    if POSTGRESQL in spec["Labels"]:
        return "postgresql"
    hosts = container_of(spec).get("Hosts", [])
    return "mariadb" if any(f"{address} db" in hosts for address in db_hosts.values()) else ""


def stopped(spec: Json) -> Json:
    """A stopped service stays in the swarm, so that the next roll knows its storage and passwords."""
    labels = {key: value for key, value in spec["Labels"].items() if key != DIGEST}
    return spec | {"Labels": labels, "Mode": {"Replicated": {"Replicas": 0}}}


def is_stopped(spec: Json) -> bool:
    return DIGEST not in spec["Labels"]


def uses_host_network(service: Service) -> bool:
    return any(network.name == "host" for network in service.compose.networks)


def on_node(node_name: str) -> list[str]:
    return [f"engine.labels.{NODE}=={node_name}"]


def _constraints(service: Service, node_name: str, members: list[str]) -> list[str]:
    if service.is_bound:
        return on_node(node_name)
    if service.compose.pinned:
        return on_node(service.nodes[0])
    return [f"engine.labels.{NODE}!={other}" for other in members if other not in service.nodes]


def _mode(service: Service) -> Json:
    if service.kind != "internal":
        return {"Replicated": {"Replicas": 0 if service.kind == "scheduled" else 1}}
    return {"Global": {}} if service.compose.is_global else {"Replicated": {"Replicas": service.compose.replicas}}


def _given(values: Json, scale: int | None = None) -> Json:
    """Leaves out what is None. Zero and False are settings too, and part of the digest."""
    return {key: value * scale if scale else value for key, value in values.items() if value is not None}


def _resources(values: Resources) -> Json:
    return _given({"MemoryBytes": values.memory, "Pids": values.pids}) | _given({"NanoCPUs": values.cpus}, MILLISECOND)


def _container(service: Service, image: str, labels: dict[str, str], node_name: str, context: Context) -> Json:
    compose = service.compose
    environment = {key: STRAY_BRACES.sub(ESCAPED_BRACES, service.expand(value)) for key, value in compose.environment.items()}
    environment.setdefault("WINDLASS_NODE", node_name if service.is_bound else _node_name_template(context.swarm_nodes))
    optional = {
        "User": compose.user,
        "Dir": compose.working_dir,
        "Hostname": compose.hostname,
        "StopSignal": compose.stop_signal,
        "Init": compose.init,
        "ReadOnly": compose.read_only,
        "TTY": compose.tty,
        "OpenStdin": compose.stdin_open,
        "Groups": compose.group_add,
        "Sysctls": compose.sysctls,
    }
    container: Json = _given(optional) | {
        "Image": image,
        "Labels": {key: service.expand(value) for key, value in compose.labels.items()} | labels,
        "Env": [f"{key}={value}" for key, value in sorted(environment.items())],
        "Hosts": _hosts(service, context.node.db_hosts),
        "DNSConfig": {"Nameservers": compose.dns, "Search": compose.dns_search, "Options": compose.dns_opt},
        "CapabilityAdd": [_capability(name) for name in compose.cap_add],
        "CapabilityDrop": [_capability(name) for name in compose.cap_drop],
        "Ulimits": [{"Name": limit.name, "Soft": limit.soft, "Hard": limit.hard} for limit in compose.ulimits],
        "Mounts": [swarm_mount(mount, context.node.shared_folder) for mount in compose.mounts],
        "StopGracePeriod": compose.stop_grace_period * MILLISECOND,
    }
    for words, key in ((compose.entrypoint, "Command"), (compose.command, "Args")):
        if words is not None:
            container[key] = [service.expand(word) for word in words]
    if compose.entrypoint == []:
        # Swarm takes an empty entrypoint for none; the command then replaces the image's.
        container["Command"] = container.pop("Args", [])
    if compose.no_new_privileges:
        container["Privileges"] = {"NoNewPrivileges": True}
    if service.kind in ("job", "scheduled"):
        container["Healthcheck"] = {"Test": ["NONE"]}
    elif compose.healthcheck:
        container["Healthcheck"] = _healthcheck(service, compose.healthcheck)
    if len(service.nodes) == 1 and any(is_local_data(mount, DIGESTED_SYSTEM_PATH) for mount in compose.mounts):
        container["Mounts"].append(marker_mount(service.stack))
    _add_files(service, container, context.stored_files)
    return container


def _capability(name: str) -> str:
    name = name.upper()
    return name if name == "ALL" or name.startswith("CAP_") else f"CAP_{name}"


def _hosts(service: Service, db_hosts: dict[str, str]) -> list[str]:
    hosts = [f"{entry.address} {entry.host}" for entry in service.compose.extra_hosts]
    if service.writer:
        hosts.append(f"{db_hosts[service.writer]} db")
    return hosts


def _healthcheck(service: Service, check: Healthcheck) -> Json:
    result = _given({"Interval": check.interval, "Timeout": check.timeout, "StartPeriod": check.start_period}, MILLISECOND)
    return result | {"Test": [service.expand(word) for word in check.test], "Retries": check.retries}


def _node_name_template(swarm_nodes: list[Json]) -> str:
    """A template that Swarm expands to the name of the task's node, which need not be its host name."""
    cases = ""
    for member in sorted(swarm_nodes, key=lambda member: member["ID"]):
        description = member.get("Description", {})
        name = description.get("Engine", {}).get("Labels", {}).get(NODE)
        if name and name != description["Hostname"]:
            cases += f'{{{{{"else if" if cases else "if"} eq .Node.ID "{member["ID"]}"}}}}{name}'
    return f"{cases}{{{{else}}}}{{{{.Node.Hostname}}}}{{{{end}}}}" if cases else "{{.Node.Hostname}}"


def shared_path(shared_folder: str, mount: Mount) -> str:
    return f"{shared_folder}/{mount.source}"


def swarm_mount(mount: Mount, shared_folder: str) -> Json:
    result: Json = {"Target": mount.target, "ReadOnly": mount.read_only}
    if mount.type == "tmpfs":
        return result | {"Type": "tmpfs", "TmpfsOptions": {"SizeBytes": mount.size, "Mode": mount.mode}}
    if mount.type == "bind":
        return result | {"Type": "bind", "Source": mount.source}
    options: Json = {"NoCopy": mount.nocopy}
    source = mount.source
    if mount.type == "shared":
        # Unlike a bind mount, a volume gets its first content and its owner from the image.
        device = shared_path(shared_folder, mount)
        options["DriverConfig"] = {"Name": "local", "Options": {"type": "none", "o": "bind", "device": device}}
        source = "shared." + source.replace("/", ".")
    elif mount.options or mount.driver is not None:
        options["DriverConfig"] = {"Name": mount.driver_name, "Options": mount.options}
        if source and mount.options and mount.driver_name == "local":
            # Docker would keep the options of an existing volume, such as the address of a former NFS server.
            source += "." + hashlib.sha256(json.dumps(mount.options, sort_keys=True).encode()).hexdigest()[:8]
    return result | {"Type": "volume", "Source": source, "VolumeOptions": options}


def file_content(service: Service, file: MountedFile) -> bytes:
    return base64.b64decode(file.base64) if file.base64 is not None else service.expand(file.text).encode()


def file_kind(file: MountedFile) -> str:
    quotes_secret = "${" in file.text.replace("$$", "")
    return "Secret" if file.secret or quotes_secret else "Config"


def _add_files(service: Service, container: Json, stored_files: list[StoredFile | None]) -> None:
    for file, stored in zip(service.compose.files, stored_files, strict=True):
        if not stored:
            container["Mounts"].append({"Type": "bind", "Source": "/dev/null", "Target": file.target, "ReadOnly": True})
            continue
        kind = file_kind(file)
        target = {"Name": file.target, "UID": file.uid, "GID": file.gid, "Mode": file.mode}
        container.setdefault(f"{kind}s", []).append({f"{kind}ID": stored.id, f"{kind}Name": stored.name, "File": target})


def _network(network: Network) -> Json:
    if network.name == "host":
        return {"Target": "host"}
    return {"Target": network.name, "Aliases": network.aliases}
