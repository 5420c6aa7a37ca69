"""Changes passwords inside a stack's database, through a client on its network, because it may run on another node.

The change follows the container's replacement. Wherever a roll then fails, the deployed specification has the newer
password and the restored one the older, so the rollback knows both.
"""

import time

from windlass_lib import docker
from windlass_lib.docker import Json

from ..roll.update_plan import Update
from ..storage import consent, refusals
from ..storage.refusals import Refusal
from ..swarm import helpers, records, services, verdicts
from ..swarm.patience import Patience
from . import password_plan
from .password_plan import Change


def _refusal(update: Update, change: Change) -> Refusal:
    # The same in both directions: a rollback leaves alone what the owner changed manually.
    key = records.digest(sorted([value.text, value.name, value.path] for value in (change.old, change.new)))
    return refusals.of_password(update.wanted, change.new.variable, key)


def _automatic(update: Update) -> list[Change]:
    return [change for change in update.password_changes if not consent.is_given(_refusal(update, change))]


def _is_supported(update: Update, change: Change) -> bool:
    return update.service.engine in password_plan.SCRIPTS and change.is_known


def obstacles(update: Update) -> list[Refusal]:
    """Tries each login in the database that is still running."""
    found = []
    for change in _automatic(update):
        server = services.deployed(update.previous[0]["Name"])
        if not (server and _is_supported(update, change) and _run_client(update, change, server, only_login=True)):
            found.append(_refusal(update, change))
    return found


def apply(update: Update) -> None:
    """Before the new container is healthy, because its health check may need the new password."""
    for change in _automatic(update):
        if not _is_supported(update, change):
            continue
        print(f"changing {change.new.variable} in {update.service}", flush=True)
        server = docker.call("GET", f"/services/{update.name}")
        patience = Patience(update.service, services.start_time(update.service, server))
        while not _run_client(update, change, server, only_login=False):
            tasks = services.tasks(server)
            ended = [task for task in tasks if verdicts.has_ended(task)]
            if len(ended) >= verdicts.CRASHES:
                raise services.failure(update.service, ended[-1], verdicts.describe(ended[-1]))
            if patience.has_ended(tasks):
                raise services.failure(update.service, next(reversed(tasks), None), f"did not take the new {change.new.variable}")
            time.sleep(1)


def _run_client(update: Update, change: Change, server: Json, only_login: bool) -> bool:
    ready = services.ready_nodes()
    for task in services.tasks(server):
        if verdicts.has_started(task) and task["NodeID"] in ready:
            # Its name resolves only once it is healthy. In the node's own network it has no address.
            attachment = task["NetworksAttachments"][0]
            address = (attachment.get("Addresses") or ["127.0.0.1"])[0].partition("/")[0]
            client = password_plan.client(update.service.engine, change, server["Spec"], address, only_login)
            ended = helpers.run(ready[task["NodeID"]], client, [{"Target": attachment["Network"]["ID"]}])
            return bool(ended["Status"]["State"] == "complete")
    return False
