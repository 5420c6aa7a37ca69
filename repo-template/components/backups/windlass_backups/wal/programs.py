"""A base backup brings the programs that can read it.

Logs can be replayed only by the same major version, with the same extensions and collations. The store's Debian release
may have none of them, and after an upgrade neither has the cluster.
"""

import os
import re
import shlex
import shutil
from collections.abc import Iterator
from pathlib import Path

from windlass_lib.errors import Failure
from windlass_lib.process import run

from ..system import output

NAMES = ("postgres", "psql", "pg_dump", "pg_dumpall", "pg_restore", "pg_waldump")
LOCALES = Path("/usr/lib/locale")


def modules(major: int) -> list[Path]:
    """Without the JIT compiler, whose libraries are larger than all the others."""
    return sorted(path for path in Path(f"/usr/lib/postgresql/{major}/lib").glob("*.so") if path.name != "llvmjit.so")


def pack(major: int) -> Iterator[bytes]:
    programs = ["/usr/bin/pgbackrest", *(f"/usr/lib/postgresql/{major}/bin/{name}" for name in NAMES), *map(str, modules(major))]
    libraries = sorted({*re.findall(r"(/\S+) \(0x", run("ldd", *programs))})
    # Debian leaves links to dictionaries that were removed.
    options = ("--create", "-Igzip -1", "--dereference", "--ignore-failed-read", "--exclude=man", "--sort=name")
    return output("tar", *options, *programs, *libraries, f"/usr/share/postgresql/{major}", LOCALES)


def _emulator(machine: str) -> list[str]:
    if machine == os.uname().machine:
        return []
    if not (found := shutil.which(f"qemu-{machine}")):
        raise Failure(f"the backup is from another processor ({machine}); the store needs Debian 13's package qemu-user")
    return [found]


def install(packed: Path, machine: str, root: Path) -> None:
    """Only for the sandbox, whose folder of locales is empty. Each program gets the node's loader and libraries."""
    root.mkdir()
    run("tar", "--extract", f"--file={packed}", f"--directory={root}")
    for locale in (root / LOCALES.relative_to("/")).iterdir():
        shutil.move(locale, LOCALES)
    folders = ":".join(sorted({str(library.parent) for library in root.rglob("lib*.so*")}))
    loader = [*_emulator(machine), str(min(root.rglob("ld*.so.*"))), "--library-path", folders]
    programs = sorted(root.glob("usr/**/bin/*"))
    # In their places, because pg_dumpall runs the pg_dump beside it.
    for program in programs:
        command = [*loader, "--argv0", str(program), str(program.rename(program.with_suffix(".real")))]
        program.write_text(f'#!/bin/sh\nexec {shlex.join(command)} "$@"\n')
        program.chmod(0o700)
    path = ":".join([*{str(program.parent) for program in programs}, os.environ["PATH"]])
    os.environ.update(PATH=path, OPENSSL_CONF=os.devnull, LC_ALL="C")
