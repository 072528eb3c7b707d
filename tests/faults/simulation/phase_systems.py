"""The systems of `phase_node.py`. The setting `worker` selects the application's service."""

import socket
import sys
from pathlib import Path

from dscheck.recording import Application, LibrarySystem, Role, Workload, eventually

NODE = [sys.executable, "-S", Path(__file__).with_name("phase_node.py")]


def request(node, line):
    with socket.create_connection((node.host, node.port), timeout=2) as link:
        link.sendall(line.encode())
        reply = b"".join(iter(lambda: link.recv(65536), b""))
    if not reply:
        raise ConnectionError("no reply")
    return [int(word) for word in reply[1:].split()]


class Office(Application):
    roles = {
        "db": Role([*NODE, "store", "{node.address}"], serves_clients=True),
        "mail": Role([*NODE, "store", "{node.address}"]),
        "worker": Role("see command"),
    }

    def command(self, node):
        if node.role != "worker":
            return super().command(node)
        addresses = [self.replicas_of(role).address for role in ("db", "mail")]
        return [*NODE, self.server_settings["worker"], *addresses]

    def environment(self, node):
        return {"FIXED": self.server_settings.get("fixed", ""), "FOLDER": str(node.folder)}

    def request(self, node, line):
        return request(node, line)


class RestartingOffice(Office):
    roles = Office.roles | {"worker": Role("see command", restarts=True)}


class Jobs(Workload):
    def prepare(self, session):
        super().prepare(session)
        self.accepted = set()

    def act(self, client):
        job = client.next()
        client.run("request", f"add jobs {job}")
        self.accepted.add(job)

    @eventually(within=5)
    def all_done(self, client):
        lost = self.accepted - set(client.run("request", "list done"))
        assert not lost, "a job was never done"


class Desk(LibrarySystem):
    def command(self, node):
        return [*NODE, "desk", node.address]

    def connect(self, node):
        return node

    def draw(self, node):
        return request(node, "draw")[0]


class Visitors(Workload):
    def prepare(self, session):
        super().prepare(session)
        self.seen = set()

    def act(self, client):
        ticket = client.run("draw")
        assert ticket not in self.seen, "a ticket was handed out twice"
        self.seen.add(ticket)

    def finish(self, client):
        self.act(client)
