"""Decides where the settings of defaults.cnf must give way: to an existing database, or to the owner's options."""

import re
from dataclasses import dataclass
from typing import NamedTuple

UTC = "+00:00"
ZONE = "default_time_zone"
LOOKUPS = "name_resolve"
EXPIRY = "binlog_expire_logs_seconds"
DEBIANS_EXPIRY = "--expire_logs_days=10"


@dataclass(frozen=True)
class Behaviour:
    """What applications may rely on. The defaults are those of a new cluster."""

    zone: str = UTC
    resolves_names: bool = False


class Account(NamedTuple):
    user: str
    host: str
    # It is not locked, and has a way to log in besides the Unix socket.
    can_use_tcp: bool


def needs_lookups(accounts: list[Account]) -> list[Account]:
    """Without lookups, even `localhost` no longer matches a connection from 127.0.0.1."""
    address = re.compile(r"[0-9.%_/]*|.*:.*")
    return [it for it in accounts if it.can_use_tcp and not address.fullmatch(it.host) and it.user != "debian-sys-maint"]


def followed(recorded: dict[str, Behaviour], order: list[str]) -> Behaviour:
    """What a joining member does: it takes the zone of the first recorded member, which is usually the writer."""
    known = [recorded[name] for name in order if name in recorded] or [*recorded.values()]
    return Behaviour(known[0].zone, any(it.resolves_names for it in known)) if known else Behaviour()


def setting(option: str) -> str:
    """The setting that an option such as `--loose-skip-log-bin` changes."""
    name = re.sub(r"^_*((loose|skip|disable|enable)_)*", "", option.partition("=")[0].lower().replace("-", "_"))
    return EXPIRY if name == "expire_logs_days" else name


def around(options: list[str], ours: list[str]) -> tuple[list[str], list[str]]:
    """The options that the server reads before ours, and after them."""
    start = next((index for index in range(len(options)) if options[index : index + len(ours)] == ours), len(options))
    return options[:start], options[start + len(ours) :]


def exceptions(behaviour: Behaviour, machine_zone: str, earlier: list[str], ours: list[str], later: list[str]) -> list[str]:
    """The lines of an option file that follows defaults.cnf."""
    lines = []
    if behaviour.zone != UTC:
        lines.append(f"{ZONE}={'SYSTEM' if behaviour.zone == machine_zone else behaviour.zone}")
    if behaviour.resolves_names:
        lines.append("skip_name_resolve=OFF")
    has_own_log = "log_bin" in map(setting, earlier + later)
    overridden = [option for option in earlier if setting(option) in map(setting, ours)]
    return lines + [option.removeprefix("--") for option in overridden if has_own_log or option != DEBIANS_EXPIRY]


def zone_of(options: list[str]) -> str:
    return next((option.partition("=")[2] for option in reversed(options) if setting(option) == ZONE), "SYSTEM")


def is_named(zone: str) -> bool:
    return zone.upper() != "SYSTEM" and not zone.startswith(("+", "-"))
