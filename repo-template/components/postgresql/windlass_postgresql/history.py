"""Whether this member can have acknowledged commits that the cluster lacks, as after a manual override."""

from . import api, node, servers
from .config_plan import HOME
from .member_plan import ETCD_OVERRIDE, shares_history

# The value of the key ETCD_OVERRIDE when this member was last active.
SEEN_OVERRIDE = HOME / "etcd-override"


def seen_override() -> str:
    return SEEN_OVERRIDE.read_text() if SEEN_OVERRIDE.exists() else ""


def is_shared() -> bool:
    return shares_history(node.identity(), seen_override(), api.keys())


def record() -> None:
    """Notes that this member takes part in the cluster, if it does."""
    found = api.keys(only_local=True)
    override = found.get(ETCD_OVERRIDE, "")
    if override == seen_override() and not node.UNUSED.exists():
        return
    role = servers.local_role()
    is_deposed = found.get("leader") != node.config().name and servers.is_primary(node.config().listen)
    if role.is_active and not is_deposed:
        node.UNUSED.unlink(missing_ok=True)
        node.write(SEEN_OVERRIDE, override)
