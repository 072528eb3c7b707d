"""PySyncObj's ReplDict with a journal, through the XML-RPC server in pysyncobj_server.py."""

import sys
from http.client import HTTPException
from xmlrpc.client import Error, ServerProxy, Transport

from dscheck.recording import LibrarySystem, step


class Once(Transport):
    request = Transport.single_request  # no retry


class PySyncObj(LibrarySystem):
    sizes = range(1, 6)
    errors = (Error, HTTPException)

    def command(self, node):
        peers = " ".join(peer.address_for("raft") for peer in self.nodes if peer != node)
        return f"""{sys.executable} pysyncobj_server.py {node.host} {node.port} {node.folder}
            {node.address_for("raft")} {peers}"""

    def connect(self, node):
        return ServerProxy(f"http://{node.address}", Once())

    def disconnect(self, client):
        client("close")()

    def read(self, client, key):
        return client.read(key)

    def write(self, client, key, value):
        client.write(key, value)

    @step
    def compact(self, node):
        self.connect(node).compact()
