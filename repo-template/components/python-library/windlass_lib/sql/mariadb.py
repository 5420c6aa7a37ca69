"""Quoting for MariaDB and MySQL. `text` needs a session without NO_BACKSLASH_ESCAPES."""


def text(value: str) -> str:
    return "'" + value.replace("\\", "\\\\").replace("'", "''") + "'"


def identifier(*names: str) -> str:
    return ".".join("`" + name.replace("`", "``") + "`" for name in names)
