"""Changes the off-site password. Each password is a key of restic that opens all copies, also the old ones."""

import json
import os
import re
import sys
import tempfile
from pathlib import Path

from windlass_lib.errors import Failure

from .errors import ProcessFailure
from .offsite import _configure, _open, _record, _repository_id, _restic
from .system import ETC, RUN, lock
from .units import counted

# During a turn, these are still the files of the release before it.
CONFIRMED = Path("/var/lib/windlass/current/files")
MISSING = r"no such file or directory|does not exist"


def add_password() -> None:
    """Lets a roll's new password open the repository. The old one stays valid, so the roll can be rolled back."""
    new = ETC / "offsite.password"
    old = CONFIRMED / new.relative_to("/")
    if not old.exists() or old.read_bytes() == new.read_bytes():
        return
    _configure()
    try:
        _repository_id()
    except ProcessFailure:
        os.environ["RESTIC_PASSWORD_FILE"] = str(old)
    else:
        # Another store has added it.
        return
    try:
        _restic("key", "add", f"--new-password-file={new}")
    except ProcessFailure as error:
        # Without a record, the first copy has yet to create the repository.
        if _record().exists():
            raise Failure(f"the off-site repository did not take the new password: {error}") from None


def _opens(password_file: str) -> bool:
    try:
        _restic("cat", "config", "--no-lock", f"--password-file={password_file}")
    except ProcessFailure:
        return False
    return True


def add_given_password() -> None:
    """Runs before the new password is committed, so that Git never has one that opens nothing."""
    password = "" if sys.stdin.isatty() else sys.stdin.read().strip()
    if not password:
        raise Failure("give the new password on standard input")
    _configure()
    with lock("offsite"), tempfile.NamedTemporaryFile("w", dir=RUN) as file:
        _open()
        file.write(password)
        file.flush()
        # Another store may have added it. A second key for it would later count as a newer password.
        if not _opens(file.name):
            _restic("key", "add", f"--new-password-file={file.name}")
        if not _opens(file.name):
            raise Failure("restic took the new password, but it does not open the repository")
    print("the new password opens the off-site copy")


def drop_passwords() -> None:
    _configure()
    try:
        _repository_id()
        keys = json.loads(_restic("key", "list", "--json", "--no-lock", "--quiet"))
    except ProcessFailure as error:
        # A replaced store has no record either, so only restic can say that there is no repository.
        if _record().exists() or not re.search(MISSING, str(error)):
            raise
        print("this store has made no off-site copy yet")
        return
    own = next(key for key in keys if key["current"])
    others = [key for key in keys if not key["current"]]
    # A store that has missed a roll must not remove the password that replaces its own.
    if newer := [key["id"] for key in others if key["created"] > own["created"]]:
        advice = "Let this store catch up, or use `windlass run backup-offsite restic -- key remove ID`"
        raise Failure(f"the repository has newer keys than this store's: {', '.join(newer)}. {advice}")
    # restic removes no key while a copy runs.
    with lock("offsite"):
        _restic("unlock")
        for key in others:
            try:
                _restic("key", "remove", key["id"])
            except ProcessFailure as error:
                advice = "If the repository is append-only, remove it with a login that may delete"
                raise Failure(f"the old key {key['id']} still opens the copies. {advice}. {error}") from None
    print(f"removed {counted(len(others), 'password')}")
