"""Turns the input into plain SQL as it arrives. Nothing of it is stored on disk."""

import os
import pwd
import re
import subprocess
import tempfile
import threading
import zlib
from collections.abc import Iterator
from contextlib import suppress
from itertools import chain
from pathlib import Path
from typing import IO

from windlass_lib.errors import Failure

CHUNK = 1 << 18
HEAD = 4096
HEADERS = {"PostgreSQL": rb"\APGDMP|^-- PostgreSQL database", "MariaDB": rb"^-- (MySQL|MariaDB|phpMyAdmin SQL) [dD]ump"}


class Input:
    def __init__(self, descriptor: int) -> None:
        self._descriptor = descriptor
        self.received = 0

    def _chunks(self) -> Iterator[bytes]:
        while chunk := os.read(self._descriptor, CHUNK):
            self.received += len(chunk)
            yield chunk

    def sql(self, engine: str) -> Iterator[bytes]:
        head, chunks = _peek(self._chunks())
        if head.startswith(b"\x1f\x8b"):
            head, chunks = _peek(_gunzip(chunks))
        if not head:
            raise Failure("the dump is empty")
        made_by = next((name for name, header in HEADERS.items() if re.search(header, head[:100], re.MULTILINE)), engine)
        if made_by != engine:
            raise Failure(f"this is a dump for {made_by}, and the database is in {engine}")
        if head.startswith(b"PGDMP"):
            yield from _from_archive(chunks)
        elif re.search(rb"[\x00-\x08]", head[:200]):
            raise Failure("the dump is neither SQL in UTF-8, nor gzip, nor pg_dump's custom format. Unpack it into a pipe")
        else:
            yield next(chunks).removeprefix(b"\xef\xbb\xbf")
            yield from chunks


def _peek(chunks: Iterator[bytes]) -> tuple[bytes, Iterator[bytes]]:
    head = b""
    while len(head) < HEAD and (chunk := next(chunks, b"")):
        head += chunk
    return head, chain([head], chunks)


def _gunzip(chunks: Iterator[bytes]) -> Iterator[bytes]:
    member = zlib.decompressobj(wbits=31)
    try:
        for pending in chunks:
            while pending:
                if member.eof:
                    member = zlib.decompressobj(wbits=31)
                if plain := member.decompress(pending, CHUNK):
                    yield plain
                pending = member.unused_data if member.eof else member.unconsumed_tail
    except zlib.error as error:
        raise Failure(f"the dump is damaged: {error}") from error
    if not member.eof:
        raise Failure("the dump is incomplete: its gzip data ends early")


def unprivileged(command: list[str], stdout: int, stderr: IO[bytes], **variables: str) -> subprocess.Popen[bytes]:
    """For the programs that parse a dump."""
    nobody = pwd.getpwnam("nobody")
    return subprocess.Popen(
        command,
        stdin=subprocess.PIPE,
        stdout=stdout,
        stderr=stderr,
        cwd="/",
        env={"PATH": os.defpath, **variables},
        user=nobody.pw_uid,
        group=nobody.pw_gid,
        extra_groups=[],
    )


def _from_archive(chunks: Iterator[bytes]) -> Iterator[bytes]:
    program = max(Path("/usr/lib/postgresql").glob("*/bin/pg_restore"), key=lambda path: float(path.parts[-3]))
    failures: list[Failure] = []

    def feed(pipe: IO[bytes]) -> None:
        with suppress(BrokenPipeError), pipe:
            try:
                pipe.writelines(chunks)
            except Failure as failure:
                failures.append(failure)

    with tempfile.TemporaryFile() as log:
        # With --create it includes the database's settings.
        process = unprivileged([str(program), "--create", "--file=-"], subprocess.PIPE, log)
        assert process.stdout
        feeder = threading.Thread(target=feed, args=[process.stdin], daemon=True)
        feeder.start()
        while chunk := os.read(process.stdout.fileno(), CHUNK):
            yield chunk
        feeder.join()
        if failures:
            raise failures[0]
        if process.wait():
            log.seek(0)
            message = log.read(500).decode(errors="replace").strip()
            if "unsupported version" in message:
                raise Failure("a newer pg_dump made this dump. Pipe it through that version's `pg_restore --create -f - FILE`")
            raise Failure(f"the dump is incomplete or damaged: {message}")
