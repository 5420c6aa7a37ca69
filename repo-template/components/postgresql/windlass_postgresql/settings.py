"""Brings the settings from Git to Patroni and PostgreSQL."""

import hashlib
import json
import tempfile
from contextlib import suppress
from pathlib import Path

from . import api, collations, config_plan, node, replacement, servers, slots
from .config_plan import CA, CERTIFICATE, KEY, RUNTIME
from .member_plan import Server, next_restart
from .node import Failure, NotYet

STARTED_WITH = RUNTIME / "started-with"
GUARD_STARTED_WITH = Path("/run/windlass-postgresql.guard")


def digest(*files: str | Path) -> str:
    return hashlib.sha256(b"".join(Path(file).read_bytes() for file in files)).hexdigest()[:16]


def restart_digest() -> str:
    return digest(node.ETC / "server.json", f"/etc/systemd/system/{node.UNIT}", "/usr/local/lib/windlass/windlass-patroni")


def guard_digest() -> str:
    return digest(f"/etc/systemd/system/{node.GUARD}", *sorted(Path(__file__).parent.glob("*.py")))


def needs_restart() -> bool:
    return not STARTED_WITH.exists() or STARTED_WITH.read_text() != restart_digest()


def api_ca() -> Path:
    """Patroni reloads its CA only if the path changes, so each set of certificates gets a path of its own."""
    return RUNTIME / f"ca-{digest(CA, CERTIFICATE, KEY)}.crt"


def configure() -> None:
    ca = api_ca()
    node.write(ca, Path(CA).read_text())
    content = config_plan.patroni_file(node.config(), node.programs(), node.disk()[0], ca)
    node.write(RUNTIME / "patroni.yml", json.dumps(content, indent=2, ensure_ascii=False))
    for old in set(RUNTIME.glob("ca-*.crt")) - {ca}:
        old.unlink()


def before_start() -> None:
    with node.data_lock():
        replacement.finish()
    if node.data_folder() is None:
        raise Failure(f"{config_plan.DATA} has no data; see `windlass status`")
    configure()
    node.write(STARTED_WITH, restart_digest())


def check() -> None:
    try:
        programs = node.programs()
    except (Failure, OSError):
        programs = node.newest_programs()
    check_with(programs)


def check_with(programs: Path) -> None:
    """Patroni would drop an invalid setting with no more than a warning."""
    config = node.config()
    postgres = programs / "postgres"
    options = [f"--{name}={value}" for name, value in config_plan.as_text(config.settings | config.live).items()]
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "postgresql.conf").touch()
        node.run(postgres, "-C", "port", "-D", folder, "--log_line_prefix=", *options)
    for line in node.run(postgres, "--describe-config").splitlines():
        name, context, *_ = line.split("\t")
        if context == "postmaster" and name in config.live:
            raise Failure(f"`{name}` needs a restart, so move it from `live` to `settings`")


def load_units() -> None:
    if any(node.unit_property("NeedDaemonReload", unit) == "yes" for unit in (node.UNIT, node.GUARD)):
        node.run("systemctl", "daemon-reload")


def reload() -> None:
    load_units()
    # The guard's start would do it, with the primary's port closed.
    collations.provide_default()
    listen = node.config().listen
    was_primary = servers.is_primary(listen)
    # On a busy primary, a restart can take long enough for the proxies to close their connections.
    is_current = GUARD_STARTED_WITH.exists() and GUARD_STARTED_WITH.read_text() == guard_digest()
    node.run("systemctl", "start" if is_current else "restart", node.GUARD)
    if was_primary:
        node.poll(10, lambda: servers.is_primary(listen))
    if not node.is_running():
        return
    before = load_time()
    node.run("systemctl", "reload", node.UNIT)
    if before and not node.poll(30, lambda: load_time() != before):
        raise Failure("Patroni has not reloaded PostgreSQL")


def load_time() -> str | None:
    with suppress(Failure):
        return servers.query(servers.LOCAL, "SELECT pg_conf_load_time()")
    return None


def refuse_stranded_slots() -> None:
    """Not part of `check`, which reaches no server."""
    present = node.cached_config().get("postgresql", {}).get("parameters", {})
    if present.get("wal_level") != "logical" or node.config().settings.get("wal_level") == "logical":
        return
    for name, address in api.addresses(servers.known_keys()).items():
        if servers.observe(address) and (found := slots.logical(address)):
            raise Failure(
                f"{name} would not start without `wal_level: logical`, because it has the slot {found[0].name}."
                f" If no subscriber needs that, run `windlass run postgresql drop-slot {found[0].name}`"
            )


def publish() -> None:
    refuse_stranded_slots()
    api.change_config(lambda shared: config_plan.with_settings(shared, node.config()))


def observe_all(addresses: dict[str, str]) -> dict[str, Server]:
    return {name: server for name, address in addresses.items() if (server := servers.observe(address))}


def align() -> None:
    """Restarts the members that the turns could not bring to the shared settings: after a limit was lowered, or a rollback."""
    publish()
    desired = config_plan.shared_settings(node.config())
    addresses = api.addresses(api.keys())
    for _ in range(4 * len(addresses)):
        servers.await_primary()
        name = next_restart(observe_all(addresses), desired)
        if name is None:
            return
        node.report(f"restarting PostgreSQL on {name}")
        restart_in_place(addresses[name])
    raise Failure("the members do not adopt the shared settings")


def restart_in_place(address: str) -> None:
    """A switchover would not help, because the former primary would inherit the limits of the new one."""
    primary = servers.observe(servers.await_primary().address)

    def has_caught_up() -> bool:
        server = servers.observe(address)
        return bool(server and primary and (server.paused or server.position >= primary.position))

    def is_back() -> bool:
        server = servers.observe(address)
        return bool(server and (server.streaming or server.paused or not server.in_recovery))

    if not node.poll(120, has_caught_up):
        raise NotYet(f"the standby at {address} is still catching up")
    # Otherwise a standby would replay the earlier limits again.
    servers.query(servers.await_primary().address, "CHECKPOINT", timeout=600)
    status, text = api.patroni(address, "/restart", {"timeout": 60}, timeout=600)
    if not node.poll(120, is_back):
        raise Failure(f"PostgreSQL at {address} is not back after its restart ({status} {text})")
