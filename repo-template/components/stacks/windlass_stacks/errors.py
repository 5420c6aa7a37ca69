"""How a step ends badly."""

from collections.abc import Sequence


class StepError(Exception):
    """`output` is what the container printed last."""

    status = 1

    def __init__(self, message: str, output: Sequence[str] = ()) -> None:
        super().__init__(message)
        self.output = output


class RetryLater(StepError):
    """Windlass waits and tries again, or tries a task on the next node."""

    status = 75
