"""Reads what the roll says about trials."""

import json
import os

from ..definitions import is_rollback
from ..rendered import parse
from .plan import Order


def current() -> Order | None:
    """None outside of a turn and in a rollback, where nobody would end a trial."""
    text = os.environ.get("WINDLASS_TRIAL")
    return parse(Order, json.loads(text)) if text and not is_rollback() else None
