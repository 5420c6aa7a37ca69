"""aiosmtpd on a free port of loopback, which it prints: smtp_server.py starttls|implicit|none.

In its working directory it reads server.pem, server.key and token (the password of "worker"), and
writes each mail as Python's parser reads it to mail.json.
"""

import asyncio
import email.policy
import json
import ssl
import sys
from pathlib import Path

from aiosmtpd.smtp import SMTP, AuthResult

MODE = sys.argv[1]
PASSWORD = Path("token").read_bytes().strip()


class Mailbox:
    async def handle_RCPT(self, server, session, envelope, address, options):
        if address == "gone@example.org":
            return "550 no such user"
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, server, session, envelope):
        if "full@example.org" in envelope.rcpt_tos:
            return "452 mailbox full"
        mail = email.message_from_bytes(envelope.content, policy=email.policy.default)
        seen = {name.lower(): str(value) for name, value in mail.items()}
        seen.update(
            recipients=envelope.rcpt_tos,
            text=mail.get_content().replace("\r\n", "\n").strip(),
            login=bool(session.authenticated),
            tls=server.transport.get_extra_info("ssl_object") is not None,
        )
        Path("mail.json").write_text(json.dumps(seen))
        return "250 accepted"


def login(server, session, envelope, mechanism, given):
    return AuthResult(success=(given.login, given.password) == (b"worker", PASSWORD), handled=False)


async def main():
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain("server.pem", "server.key")
    starttls = MODE == "starttls"
    server = await asyncio.get_running_loop().create_server(
        lambda: SMTP(
            Mailbox(),
            hostname="localhost",
            tls_context=tls if starttls else None,
            authenticator=login,
            auth_require_tls=starttls,
        ),
        "127.0.0.1",
        0,
        ssl=tls if MODE == "implicit" else None,
    )
    print(server.sockets[0].getsockname()[1], flush=True)
    await asyncio.sleep(600)


asyncio.run(main())
