"""The steps that Windlass sends to a member."""

import json
import os
import time
from contextlib import suppress

from . import api, collations, data, history, node, replacement, servers, settings
from .config_plan import DATA, roster, with_roster, with_settings
from .member_plan import RESERVATION, Role, founding_keys, newer_member
from .node import Failure, NotYet
from .progress import Progress, recovery_marks
from .upgrade_plan import is_superseded, last_change

# Longer than an election that first waits for a lock to expire.
IDLE_SECONDS = 45


def state() -> None:
    running = node.is_running()
    if node.data_folder() is None:
        if running:
            raise Failure("Patroni is running without data")
        print("none")
    # The wait hides the seconds in which a standby attaches to a new primary.
    elif running and node.config().name in node.members() and node.poll(6, lambda: servers.local_role().is_active):
        print(f"in id={node.identity()} members={','.join(sorted(node.members()))}")
    else:
        print(inactive_state(running))


def inactive_state(running: bool) -> str:
    identity = node.identity()
    with suppress(NotYet):
        found = api.keys(only_local=True)
        if RESERVATION in found:
            raise Failure(f"{found[RESERVATION]} is changing the major version")
        if is_superseded(identity, found):
            # Windlass then starts this member, which copies the new data.
            return f"out id={found['id']}"
        # If etcd has lost the cluster, Patroni cannot know who has every commit, so Windlass compares all members.
        if running and found.get("id") != identity:
            with suppress(Failure):
                return f"out id={identity} position={servers.identify(servers.LOCAL)[1]}"
    return f"out id={identity}"


def before_promotion() -> None:
    if api.keys().get("id") != node.identity():
        raise Failure("not promoting: etcd does not know this data, and another member may have newer commits")


def bootstrap() -> None:
    if os.environ.get("WINDLASS_STEP") != "bootstrap":
        raise Failure("use `windlass bootstrap postgresql NODE`, which checks the other members first")
    config = node.config()
    settings.load_units()
    node.programs()
    if not node.poll(30, etcd_responds):
        raise Failure("etcd has no quorum, so recover etcd first")
    is_override = bool(os.environ.get("WINDLASS_GIVEN_UP"))
    if is_override and node.data_folder():
        refuse_older_data()
    node.run("systemctl", "stop", node.UNIT)
    with node.data_lock():
        replacement.finish()
        if node.data_folder() is None:
            data.initialise()
    system = node.system_identifier()
    keeps_identity = node.identity().startswith(system) and not is_override
    node.write(node.IDENTITY, node.identity() if keeps_identity else node.new_identity(system))
    node.UNUSED.unlink(missing_ok=True)
    shared = with_roster(with_settings({}, config), {config.name})
    api.store(founding_keys(config.name, system, node.identity(), shared), [])
    start_units()
    if not becomes_active():
        raise start_failure()


def refuse_older_data() -> None:
    """Members report no position while etcd knows the cluster, so Windlass may have advised a standby that is behind."""
    found = api.keys()
    ranks = {}
    for name, address in api.addresses(found).items():
        with suppress(Failure):
            system, rank = servers.identify(address)
            if system == node.system_identifier():
                ranks[name] = rank
    newer = newer_member(node.config().name, ranks, found)
    if (change := last_change(found)) and is_superseded(node.identity(), found):
        node.report(f"this data lacks all writes since {change.node} changed to PostgreSQL {change.major}")
        with suppress(Failure, KeyError):
            api.patroni(api.addresses(found)[change.node], "/liveness")
            newer = change.node
    if newer:
        raise Failure(
            f"{newer} has newer data, so run `windlass bootstrap postgresql {newer}`."
            " To give that data up instead, stop windlass-patroni there"
        )


def etcd_responds() -> bool:
    with suppress(NotYet):
        api.keys()
        return True
    return False


def start() -> None:
    step = os.environ.get("WINDLASS_STEP", "apply")
    settings.load_units()
    if step == "join":
        with node.data_lock():
            data.copy_from(servers.await_primary(), is_given_up=True)
    elif step == "start":
        # Without etcd or a primary, the member is only started.
        with suppress(NotYet):
            replace_superseded_data()
    elif step == "apply":
        # Not in other steps, because a member that was away may have an old release.
        settings.publish()
    start_units()
    if step == "start" and (servers.find_primary() is None or servers.local_role() is Role.BLOCKED):
        # It may need members that are started after this one.
        return
    if not becomes_active():
        if step != "start":
            raise start_failure()
        copy_again()
    enrol()


def replace_superseded_data() -> None:
    with node.data_lock():
        replacement.finish()
        if is_superseded(node.identity(), api.keys()):
            data.copy_from(servers.await_primary(), is_given_up=False)


def follow_version() -> None:
    """Brings this member to the cluster's major version, unless it has that."""
    replace_superseded_data()
    node.run("systemctl", "start", node.UNIT)
    if not becomes_active():
        raise start_failure()
    enrol()


def enrol() -> None:
    with suppress(NotYet):
        history.record()
    name = node.config().name
    api.change_config(lambda shared: with_roster(shared, roster(shared) | {name}))
    node.poll(10, lambda: name in node.members())


def copy_again() -> None:
    """For a standby that cannot be rewound, or whose log the primary no longer has."""
    primary = servers.await_primary()
    if primary.name == node.config().name:
        return
    if api.keys().get("id") != node.identity():
        raise Failure(f"{DATA} belongs to another cluster")
    node.report(f"this standby cannot catch up with {primary.name}")
    with node.data_lock():
        data.copy_from(primary, is_given_up=False)
    start_units()
    if not becomes_active():
        raise start_failure()


def start_units() -> None:
    # Fails if the data's version is not installed, before anything is stopped.
    node.programs()
    collations.provide_default()
    if node.unit_property("UnitFileState") != "enabled":
        node.run("systemctl", "enable", "--quiet", node.UNIT)
    if node.is_running() and not settings.needs_restart():
        settings.reload()
    else:
        node.run("systemctl", "stop", node.UNIT)
        follow_rename()
        node.run("systemctl", "restart", node.GUARD, node.UNIT)


def follow_rename() -> None:
    """If no standby has taken over, Patroni would wait for the primary to return under its former name."""
    name = node.config().name
    former = node.LAST_NAME.read_text() if node.LAST_NAME.exists() else None
    if former == name:
        return
    # A name that another member has taken since says nothing about this data.
    sync = api.keys().get("sync") if former and former not in node.config().members else None
    if sync and json.loads(sync).get("leader") == former:
        api.store({"sync": json.dumps(json.loads(sync) | {"leader": name}), "failsafe": None}, [api.unchanged("sync", sync)])
    node.write(node.LAST_NAME, name)


def becomes_active() -> bool:
    progress = Progress()
    while not (role := servers.local_role()).is_active:
        marks = recovery_marks()
        is_recovering = role is Role.STOPPED and marks
        if progress.idle_seconds(marks) > (node.config().stall_timeout if is_recovering else IDLE_SECONDS):
            return False
        time.sleep(1)
    return True


def start_failure() -> Failure:
    log = node.run("journalctl", "--unit", node.UNIT, "--lines=40", "--output=cat", "--no-pager")
    print(log, flush=True)
    causes = [line for line in log.splitlines() if line.startswith(("FATAL:", "PANIC:", "CRITICAL:", "error:"))]
    cause = causes[-1] if causes else servers.local_role().value
    return Failure(f"PostgreSQL did not come up; cause: {cause}; see `windlass run postgresql status`")


def forget(member: str) -> None:
    api.change_config(lambda shared: with_roster(shared, roster(shared) - {member}))
    node.poll(30, lambda: member not in node.members())
