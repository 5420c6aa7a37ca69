"""How a step ends badly."""

from collections.abc import Sequence

from windlass_lib.errors import Failure

# No subclass, because a handler must also catch what the library raises.
StepError = Failure


class ContainerError(StepError):
    """Windlass takes this form apart. Only `headline` goes into notifications, so it quotes no log."""

    def __init__(self, headline: str, cause: str, command: str, output: Sequence[str]) -> None:
        super().__init__(f"{headline}; cause: {cause[:400]}; see `{command}`", output)


class RetryLater(StepError):
    """Windlass waits and tries again, or tries a task on the next node."""

    status = 75
