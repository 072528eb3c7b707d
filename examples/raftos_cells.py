"""raftos 0.2.6, through the server in raftos_server.py. Only the leader serves."""

import json
import socket
import sys

from dscheck.recording import LibrarySystem, NotLeader


class Raftos(LibrarySystem):
    sizes = range(3, 6)

    def command(self, node):
        peers = " ".join(peer.address_for("raft") for peer in self.nodes)
        return f"""{sys.executable} raftos_server.py {node.host} {node.port} {node.folder}
            {node.address_for("raft")} {peers}"""

    def connect(self, node):
        return socket.create_connection((node.host, node.port), timeout=1)

    def call(self, client, *request):
        client.sendall(json.dumps(request).encode() + b"\n")
        if not (line := client.recv(999)):
            raise ConnectionError("closed")
        if json.loads(line) == "follower":
            raise NotLeader()
        return json.loads(line)

    def read(self, client, key):
        return self.call(client, key)

    def write(self, client, key, value):
        self.call(client, key, value)
