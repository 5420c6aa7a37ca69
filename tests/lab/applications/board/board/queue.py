import socket


def redis(command):
    with socket.create_connection(("redis", 6379)) as server:
        server.sendall(f"{command}\r\n".encode())
        return server.recv(1000).decode().split()
