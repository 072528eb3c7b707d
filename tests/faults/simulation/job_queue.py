"""An application of `job_node.py`, which pays a job twice if a worker's lease expires."""

import socket
import sys
from pathlib import Path

from dscheck.recording import Application, Role, Workload, eventually

NODE = [sys.executable, "-S", Path(__file__).with_name("job_node.py")]


class Jobs(Application):
    roles = {
        "store": Role([*NODE, "store", "{node.address}"], serves_clients=True),
        "worker": Role([*NODE, "worker", "{store.address}"], replicas=2),
    }

    def environment(self, node):
        return dict(self.server_settings)

    def request(self, node, line):
        with socket.create_connection((node.host, node.port), timeout=4) as connection:
            connection.sendall(line.encode())
            return connection.recv(99999).decode().split()


class Payments(Workload):
    def act(self, client):
        client.run("request", f"ADD {client.next()}")

    @eventually(within=40)
    def all_done(self, client):
        assert client.run("request", "LIST 0")[0] == "0"

    def finish(self, client):
        _, *paid = client.run("request", "LIST 0")
        assert len(paid) == len(set(paid)), "paid twice"
