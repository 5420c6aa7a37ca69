"""shoppers.py KIND RATE EDGE...: visits tried_shop.py at the first edge, and prints `STATUS BODY SECONDS TIME` for each request.

They keep their rate whether or not the shop answers. `scripts` loads each page's script from every edge.
"""

import http.client
import os
import sys
import threading
import time

KIND, RATE, *EDGES = sys.argv[1:]
# Seconds after which they leave by themselves.
LONGEST = 300


def ask(method, path, edge=EDGES[0]):
    began, connection = time.time(), http.client.HTTPConnection(edge, timeout=10)
    try:
        connection.request(method, path, headers={"Host": "shop.example.org"})
        response = connection.getresponse()
        status, body = response.status, response.read().decode().split()[0][:9]
    except (OSError, http.client.HTTPException) as error:
        status, body = 0, type(error).__name__
    connection.close()
    os.write(1, f"{status} {body} {time.time() - began:.2f} {began:.2f}\n".encode())
    return body


def load_page(number):
    release = ask("GET", "/", EDGES[number % len(EDGES)])
    for edge in EDGES:
        ask("GET", f"/app.{release}.js", edge)


VISITS = {
    "orders": lambda number: ask("POST", f"/orders/{number}"),
    "polls": lambda _: ask("GET", "/poll"),
    "stock": lambda _: ask("GET", "/stock"),
    "scripts": load_page,
}
start = time.monotonic()
for count in range(LONGEST * int(RATE)):
    time.sleep(max(start + count / float(RATE) - time.monotonic(), 0))
    threading.Thread(target=VISITS[KIND], args=(count,), daemon=True).start()
