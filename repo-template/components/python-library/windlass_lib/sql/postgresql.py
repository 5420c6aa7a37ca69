"""Quoting for PostgreSQL."""


def identifier(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'
