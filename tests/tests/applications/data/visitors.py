"""visitors.py HOST...: POSTs to the local edge over open connections, never retries, and prints a line for each request."""

import http.client
import os
import sys
import threading
import time


def visit(host: str, path: str) -> None:
    connection = http.client.HTTPConnection("127.0.0.1", timeout=20)
    while True:
        try:
            connection.request("POST", path, headers={"Host": host})
            response = connection.getresponse()
            outcome = f"{response.status} {response.read()[:20]!r}"
        except (OSError, http.client.HTTPException) as error:
            connection.close()
            outcome = repr(error)
        os.write(1, f"{outcome} {host}{path} {time.strftime('%T')}\n".encode())
        time.sleep(0.1)


for name in sys.argv[1:]:
    # The slow request outlasts the two seconds that Swarm grants by itself.
    for visited in ("/", "/", "/slow/3"):
        threading.Thread(target=visit, args=(name, visited)).start()
