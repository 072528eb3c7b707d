"""An application of `ticket_node.py` and its workload, in one file."""

import socket
import sys
from pathlib import Path

from dscheck.recording import Application, Role, Workload

NODE = [sys.executable, "-S", Path(__file__).with_name("ticket_node.py"), "{node.address}"]


class Office(Application):
    errors, election_seconds, settle_seconds = (ValueError,), 0.1, 0.01
    roles = {
        "counter": Role(NODE),
        "desk": Role([*NODE, "{counter.address}"], replicas=2, serves_clients=True),
    }

    def environment(self, node):
        return dict(self.server_settings)

    def generate(self, node):
        assert node.role == "desk"
        with socket.create_connection((node.host, node.port), timeout=4) as connection:
            connection.sendall(b"?")
            return int(connection.recv(20))


class Visitors(Workload):
    accepted_doubts = ("no-final-read",)  # the next ticket shows a lost count

    def prepare(self, session):
        self.seen = set()

    def act(self, client):
        ticket = client.run("generate")
        assert ticket not in self.seen, "handed out twice"
        self.seen.add(ticket)
