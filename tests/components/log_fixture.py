"""What Docker's driver json-file writes."""

import time
from collections.abc import Iterator

CUT = 16 * 1024
ESCAPES = {code: f"\\u{code:04x}" for code in (*range(32), *b"<>&", 0x2028, 0x2029)}
ESCAPES |= {ord("\n"): "\\n", ord("\r"): "\\r", ord('"'): '\\"', ord("\\"): "\\\\"}
# Each byte that is no UTF-8.
ESCAPES |= dict.fromkeys(range(0xDC80, 0xDD00), "\\ufffd")


def record(data: bytes, second: int = 1, stream: str = "stdout") -> bytes:
    text, moment = data.decode(errors="surrogateescape").translate(ESCAPES), time.strftime("%FT%T", time.gmtime(second))
    return f'{{"log":"{text}","stream":"{stream}","time":"{moment}.5Z"}}\n'.encode()


def parts(text: str) -> Iterator[bytes]:
    data = f"{text}\n".encode()
    while data:
        yield data[:CUT]
        data = data[CUT:]
