"""Decides whose rows a converted table gets."""

from dataclasses import dataclass
from enum import Enum, auto

from .rows_plan import Content


@dataclass(frozen=True)
class Request:
    # A database or a table; empty for all unreplicated tables.
    what: str = ""
    # The member whose rows count.
    source: str = ""
    merge: bool = False
    # The name of a primary key column to add.
    key: str = ""


class Refusal(Enum):
    ROWS_DIFFER = auto()
    SOURCE_IS_EMPTY = auto()


@dataclass(frozen=True)
class Choice:
    sources: list[str]
    # Members with other rows, which are saved beside the table.
    overruled: list[str]


def choose(contents: dict[str, Content], request: Request) -> Choice | Refusal:
    """Of members with equal rows, the first stands for all."""
    holders: dict[Content, str] = {}
    for member, content in contents.items():
        if content.rows:
            holders.setdefault(content, member)
    if not request.source or not holders:
        return Refusal.ROWS_DIFFER if len(holders) > 1 and not request.merge else Choice([*holders.values()], [])
    chosen = contents[request.source]
    if not chosen.rows:
        return Refusal.SOURCE_IS_EMPTY
    return Choice([request.source], [member for content, member in holders.items() if content != chosen])
