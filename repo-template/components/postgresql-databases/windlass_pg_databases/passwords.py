"""Lets a user log in with an old and a new password, although a role has only one.

While a user has several, it is in the group windlass_rotating, which pg_hba.conf sends to PAM. PAM runs this file with the
server's socket as its argument, and it compares the password with the SCRAM verifiers in windlass.users. Both group and
table are replicated, so a failover changes nothing. It runs for each such login, and therefore loads no driver.
"""

import hashlib
import hmac
import os
import socket
import stringprep
import struct
import sys
import unicodedata
from binascii import a2b_base64

SCRAM = "SCRAM-SHA-256$"
# pam_exec cuts off longer ones, in bytes.
LONGEST = 500
PROTOCOL_3 = 3 << 16
QUERY, ROW, TERMINATE = b"Q", b"D", b"X"
# A row begins with the number of its columns, and the length of the first.
ROW_HEADER = 6


def matches(password: str, verifier: str) -> bool:
    if not verifier.startswith(SCRAM):
        return False
    rounds, salt, stored_key, _ = verifier.removeprefix(SCRAM).replace("$", ":").split(":")
    # PostgreSQL normalises a password unless it has characters that SASLprep forbids.
    for form in {password, _normalised(password)}:
        salted = hashlib.pbkdf2_hmac("sha256", form.encode(), a2b_base64(salt), int(rounds))
        client_key = hmac.digest(salted, b"Client Key", "sha256")
        if hmac.compare_digest(hashlib.sha256(client_key).digest(), a2b_base64(stored_key)):
            return True
    return False


def _normalised(password: str) -> str:
    spaced = (" " if stringprep.in_table_c12(letter) else letter for letter in password)
    return unicodedata.normalize("NFKC", "".join(letter for letter in spaced if not stringprep.in_table_b1(letter)))


def _message(kind: bytes, body: bytes) -> bytes:
    return kind + struct.pack("!I", len(body) + 4) + body


def _verifiers(path: str, user: str) -> list[str]:
    """A peer login needs no dialogue, so all messages go out at once."""
    login = struct.pack("!I", PROTOCOL_3) + b"user\0postgres\0\0"
    query = (
        f"SELECT unnest(verifiers) FROM windlass.users WHERE name = convert_from(decode('{user.encode().hex()}', 'hex'), 'UTF8')"
    )
    rows = []
    with socket.socket(socket.AF_UNIX) as server, server.makefile("rb") as replies:
        server.settimeout(20)
        server.connect(path)
        server.sendall(_message(b"", login) + _message(QUERY, query.encode() + b"\0") + _message(TERMINATE, b""))
        while header := replies.read(5):
            kind, length = struct.unpack("!cI", header)
            body = replies.read(length - 4)
            if kind == ROW:
                rows.append(body[ROW_HEADER:].decode())
    return rows


if __name__ == "__main__":
    given = sys.stdin.buffer.read().removesuffix(b"\0").decode()
    sys.exit(0 if any(matches(given, verifier) for verifier in _verifiers(sys.argv[1], os.environ["PAM_USER"])) else 1)
