"""How a step ends badly."""

from collections.abc import Sequence

from windlass_lib.errors import Failure

# No subclass, because a handler must also catch what the library raises.
StepError = Failure
# The exit status that passes a task to the next node.
NOT_HERE = 75
# Bytes. Windlass keeps 900 of an error's line, and the command is at its end.
LONGEST_CAUSE, LONGEST_MESSAGE = 400, 880


class ContainerError(StepError):
    """Windlass takes this form apart. Only `headline` goes into notifications, so it quotes no log."""

    def __init__(self, headline: str, cause: str, command: str, output: Sequence[str], remedy: str = "") -> None:
        """`command` shows the log. A `remedy` corrects the cause, and takes its place."""
        start, end = f"{headline}; cause: ", f"; fix with `{remedy}`" if remedy else f"; see `{command}`"
        room = max(min(LONGEST_CAUSE, LONGEST_MESSAGE - len((start + end).encode())), 0)
        if len(cause.encode()) > room:
            cause = cause.encode()[:room].decode(errors="ignore") + "..."
        super().__init__(start + cause + end, output)


class OutdatedPeer(StepError):
    """Another node does not know a request, as while an update of this component is rolled out."""

    def __init__(self, name: str) -> None:
        super().__init__(f"{name} has an older version of the component stacks. Finish the roll with `windlass retry`")


class RetryLater(StepError):
    """Windlass waits and tries again, or tries a task on the next node."""

    status = NOT_HERE


class NoQuorum(RetryLater):
    """This node is cut off from the swarm's leader, so even a rollback must be repeated later."""
