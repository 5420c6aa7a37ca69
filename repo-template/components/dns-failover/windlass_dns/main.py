"""usage: windlass-dns-failover follow|check|served

follow   probes the edges, and keeps the zones of the local BIND up to date
check    has named-checkzone read the zones
served   succeeds if named serves the zones of this release
"""

import json
import time
import zlib
from collections.abc import Mapping
from pathlib import Path
from typing import NoReturn

from windlass_lib.process import attempt

from . import agent, plan, probes
from .observer import Observer

CONFIG = Path("/etc/windlass/dns-failover/names.json")


def read_names() -> plan.Names:
    text = CONFIG.read_bytes()
    fields = json.loads(text)
    fields["edges"] = [plan.Address(node, *pair) for node, pairs in fields["edges"].items() for pair in pairs]
    fields["database_sites"] = [plan.DatabaseSite(**site) for site in fields["database_sites"]]
    fields["records"] = [plan.RecordSet(**records) for records in fields["records"]]
    fields["sites"] = [plan.Site(**site) for site in fields["sites"]]
    fields["mesh_peers"], fields["provers"] = dict(fields["mesh_peers"]), dict(fields["provers"])
    return plan.Names(release=f"{zlib.crc32(text):08x}", **fields)


def file_of(zone: str) -> Path:
    return Path("/var/cache/bind", "windlass-policy.db" if zone == plan.POLICY_ZONE else "windlass-failover.db")


def stranded_sites(names: plan.Names) -> list[plan.DatabaseSite]:
    databases = {(site.engine, site.proxy) for site in names.database_sites}
    failing = {database for database in databases if not probes.database_greets(*database)}
    return [site for site in names.database_sites if (site.engine, site.proxy) in failing]


def load(names: plan.Names, zones: Mapping[str, list[str]]) -> bool:
    """Writes the zones, and returns whether named has accepted the reloads."""
    is_loaded = True
    for zone, records in zones.items():
        draft = file_of(zone).with_suffix(".new")
        draft.write_text(plan.zone_file(names, int(time.time()), records))
        draft.replace(file_of(zone))
        reloaded = attempt("rndc", "reload", zone, timeout=30)
        if reloaded.returncode:
            print(f"cannot load {zone}: {reloaded.stderr.strip()}", flush=True)
            is_loaded = False
    return is_loaded


def follow(names: plan.Names) -> NoReturn:
    observer = Observer(names)
    # An empty answer leaves HAProxy with what the previous process has told it.
    agent.start(lambda question: plan.agent_answer(question, observer.reports) if observer.reports else "")
    loaded = None
    while True:
        next_round = time.monotonic() + probes.INTERVAL
        observer.observe()
        up, foreign, reports = observer.up, observer.foreign, observer.reports
        stranded = stranded_sites(names) if plan.unreachable_majority(names, up) else []
        zones = plan.zones(names, up, foreign, stranded, reports)
        if (zones, foreign) != loaded:
            down = [f"{it.node} ({it.public})" for it in names.edges if it not in up | foreign]
            print("not responding:", ", ".join(down) or "none", flush=True)
            for address in foreign:
                print(f"another machine than {address.node} answers at {address.public}", flush=True)
            for node, readiness in reports.items():
                if not all(readiness.values()):
                    print(f"{node} is not ready: {plan.readiness_text(readiness)}", flush=True)
            if stranded:
                print("no database here, so the unreachable edges are listed for:", *(it.name for it in stranded), flush=True)
            loaded = (zones, foreign) if load(names, zones) else None
        time.sleep(max(0, next_round - time.monotonic()))


def check(names: plan.Names) -> str | None:
    for zone, records in plan.zones(names, set(names.edges), set(), names.database_sites, {}).items():
        checked = attempt("named-checkzone", "-i", "local", zone, "/dev/stdin", given=plan.zone_file(names, 1, records))
        if checked.returncode:
            return checked.stdout
    return None


def served(names: plan.Names) -> str | None:
    answer = attempt("dig", "+short", "+norec", "+time=2", "+tries=2", f"@{names.listen}", f"_release.{names.domain}", "TXT")
    if names.release not in answer.stdout:
        return f"named does not serve this release's {names.domain} at {names.listen}"
    if names.has_zones and attempt("rndc", "zonestatus", plan.POLICY_ZONE).returncode:
        return "named has not loaded the response policy for bare domains"
    return None


def main(arguments: list[str]) -> str | None:
    """Runs a command, and returns its error message if it fails."""
    command = {"follow": follow, "check": check, "served": served}.get(" ".join(arguments))
    return command(read_names()) if command else __doc__
