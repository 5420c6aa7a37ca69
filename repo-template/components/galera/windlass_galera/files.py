"""Writes the node's own small files."""

import os
from pathlib import Path


def write(file: Path, content: str) -> None:
    """Leaves an unchanged file alone, so that a full disk does not matter."""
    if not file.exists() or file.read_text() != content:
        file.parent.mkdir(parents=True, exist_ok=True)
        with file.with_suffix(".new").open("w") as new:
            print(content, end="", file=new, flush=True)
            os.fsync(new.fileno())
        os.replace(new.name, file)
