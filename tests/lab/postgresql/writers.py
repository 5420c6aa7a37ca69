#!/usr/bin/python3
"""writers.py NODE=ADDRESS...: posts a note each second through each edge until SIGTERM, and never retries.

Like visitors, the requests do not wait for each other, so one that hangs hides no recovery.
"""

import http.client
import os
import signal
import sys
import threading
import time
from contextlib import closing

HEADERS = {"Host": "notes.example.org", "Content-Type": "application/x-www-form-urlencoded"}


def post(node: str, address: str) -> None:
    text = f"{time.time():.4f}-{node}"
    try:
        with closing(http.client.HTTPConnection(address, timeout=15)) as connection:
            connection.request("POST", "/notes", f"text={text}", HEADERS)
            status = str(connection.getresponse().status)
    except (OSError, http.client.HTTPException) as error:
        status = type(error).__name__
    os.write(1, f"{time.time():.2f} {node} {status} {text}\n".encode())


parent = os.getppid()
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
while os.getppid() == parent and not signal.sigtimedwait([signal.SIGTERM], 1):
    for edge in sys.argv[1:]:
        threading.Thread(target=post, args=edge.split("=")).start()
