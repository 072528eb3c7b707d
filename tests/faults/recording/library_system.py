"""A `LibrarySystem` for `library_node.py`, whose client connects in a thread of its own."""

import json
import socket
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from dscheck.recording import LibrarySystem, NoEffect, NotLeader, step


class StoreError(Exception):
    pass


class StoreClient:
    def __init__(self, node) -> None:
        self.address, self.pool = (node.host, node.port), ThreadPoolExecutor(1)

    def request(self, *words):
        return self.pool.submit(self.exchange, words).result()

    def exchange(self, words):
        with socket.create_connection(self.address, 30) as connection, connection.makefile() as reader:
            connection.sendall(json.dumps(words).encode() + b"\n")
            reply = json.loads(reader.readline() or '{"error": "no reply"}')
        if "error" in reply:
            raise (NotLeader if reply["error"] == "not the leader" else StoreError)(reply["error"])
        return reply["ok"]

    def close(self) -> None:
        self.pool.shutdown()


class Store(LibrarySystem):
    errors = (StoreError,)
    sizes = range(1, 4)
    advertises = True
    settle_seconds = 0.01
    election_seconds = 0.3
    timeout_seconds = 60

    def command(self, node):
        script = Path(__file__).with_name("library_node.py")
        return [sys.executable, "-IS", script, node.address, self.nodes[0].address]

    def environment(self, node):
        return {"NAME": node.name, "MODE": self.server_settings.get("mode", "")}

    def connect(self, node):
        return StoreClient(node)

    def join(self, client, node):
        client.request("join")

    def is_leader(self, client):
        return client.request("leads")

    def read(self, client, key):
        return client.request("read", key)

    def write(self, client, key, value):
        client.request("write", key, str(value))


class Growing(Store):
    initial_size = 1

    @step
    def grow(self, node):
        if self.servers[node].is_started():
            raise NoEffect(f"{node.name} is a member")
        self.servers[node].start()
        self.servers[node].wait_until(lambda: self.has_joined(node))

    def has_joined(self, node):
        client = self.connect(node)
        try:
            client.request("join")
        except OSError:
            return False
        finally:
            client.close()
        return True
