"""Remembers which changes were refused, and which of them the owner has accepted."""

from collections.abc import Iterable, Sequence

from windlass_lib.docker import Json

from ..errors import StepError
from ..swarm import records
from .refusals import Refusal, sentence

REFUSED, ACCEPTED = "refused", "accepted"
# A consent that outlasts its change.
LASTING = "disposable"


def is_given(refusal: Refusal) -> bool:
    if refusal.is_lasting and records.get(LASTING, refusal.key):
        return True
    return records.get(ACCEPTED, records.name_of(REFUSED, refusal.key)) is not None


def use(refusal: Refusal) -> bool:
    """Whether the consent is given. A lasting one then stays until its stack is removed."""
    if (is_accepted := is_given(refusal)) and refusal.is_lasting:
        _give_lasting(refusal)
    return is_accepted


def require(refusals: list[Refusal]) -> None:
    missing = [refusal for refusal in dict.fromkeys(refusals) if not use(refusal)]
    for refusal in missing:
        records.put(REFUSED, refusal.key, f"{refusal.problem}. {refusal.remedy}.", " ".join(refusal.stacks))
    if missing:
        raise StepError(sentence(missing[0]), [sentence(refusal) for refusal in missing[1:]])


def missing_besides(keys: Iterable[str]) -> list[str]:
    """The other refusals of the last roll that the owner has not accepted."""
    names = {records.name_of(REFUSED, key) for key in keys}
    others = [record["Spec"] for record in records.newest_first(REFUSED) if record["Spec"]["Name"] not in names]
    labels = [other["Labels"] for other in others if not records.get(ACCEPTED, other["Name"])]
    return [f"{entry[records.STACK].split()[0]}: {entry[records.VALUE]}" for entry in labels]


def withdraw(keys: Iterable[str]) -> None:
    for key in keys:
        records.drop(ACCEPTED, records.name_of(REFUSED, key))


def _of_stack(stack: str) -> list[Json]:
    return [record for record in records.newest_first(REFUSED) if stack in record["Spec"]["Labels"][records.STACK].split()]


def has_unanswered(stack: str) -> bool:
    return any(not records.get(ACCEPTED, record["Spec"]["Name"]) for record in _of_stack(stack))


def _give_lasting(refusal: Refusal) -> None:
    records.put(LASTING, refusal.key, "yes", refusal.stacks[0])


def _refused(stack: str, keepable: list[str]) -> list[Json]:
    """`keepable` are the keys for data that `move` would save. Accepting another change must not delete it."""
    found = _of_stack(stack)
    if not found:
        raise StepError(f"no change to {stack} has been refused. Roll it out first, and accept it after the refusal")
    names = {records.name_of(REFUSED, key) for key in keepable}
    return [record for record in found if record["Spec"]["Name"] not in names] or found


def show(stack: str, keepable: list[str], alerted: Sequence[Refusal] = ()) -> None:
    """`alerted` is data outside volumes, which the owner can accept before any change is refused for it."""
    for refusal in alerted:
        print(f"{refusal.problem}, at every restart from now on.")
    for record in [] if alerted else reversed(_refused(stack, keepable)):
        print(record["Spec"]["Labels"][records.VALUE])


def give(stack: str, keepable: list[str], alerted: Sequence[Refusal] = ()) -> None:
    if alerted:
        for refusal in alerted:
            _give_lasting(refusal)
        print("Accepted. These files no longer raise an alert, and are not saved.")
        return
    for record in _refused(stack, keepable):
        records.put(ACCEPTED, record["Spec"]["Name"], "yes", stack)
    print("Accepted. To repeat a refused roll, run `windlass retry CLUSTER`, or without a worker `windlass roll --retry`.")


def forget_refused() -> None:
    for record in records.newest_first(REFUSED):
        records.forget(record)


def forget_removed(stacks: list[str]) -> None:
    for record in records.newest_first(LASTING):
        if record["Spec"]["Labels"][records.STACK] not in stacks:
            records.forget(record)


def keep_only(pending: list[Refusal]) -> None:
    """Consent ends when its change is complete or withdrawn."""
    names = {records.name_of(ACCEPTED, records.name_of(REFUSED, refusal.key)) for refusal in pending}
    for record in records.newest_first(ACCEPTED):
        if record["Spec"]["Name"] not in names:
            records.forget(record)
