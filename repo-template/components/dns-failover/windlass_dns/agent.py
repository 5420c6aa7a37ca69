"""Answers the agent checks of this node's HAProxy, so that it sends no request to an instance that cannot serve it."""

import socket
import threading
from collections.abc import Callable
from contextlib import suppress

# As in component.yaml.
ADDRESS = ("127.0.0.1", 8407)


def start(answer: Callable[[str], str]) -> None:
    threading.Thread(target=serve, args=(socket.create_server(ADDRESS), answer), daemon=True).start()


def serve(server: socket.socket, answer: Callable[[str], str]) -> None:
    while True:
        with suppress(OSError), server.accept()[0] as connection:
            connection.settimeout(1)
            question = connection.recv(4096).decode("ascii", "replace")
            connection.sendall(f"{answer(question)}\n".encode())
