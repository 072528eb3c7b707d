"""antietcd with strict serializable reads and a sync at every change, through its HTTP API."""

from base64 import b64decode, b64encode

import requests

from dscheck.recording import LibrarySystem


def text(number):
    return b64encode(str(number).encode()).decode()


class Antietcd(LibrarySystem):
    sizes = range(1, 6)
    errors = (requests.RequestException,)

    def command(self, node):
        peers = ",".join(f"{peer.name}=http://{peer.address}" for peer in self.nodes)
        cluster = f"--node_id {node.name} --cluster_key k --cluster {peers}" if len(self.nodes) > 1 else ""
        return f"""antietcd --ip {node.host} --port {node.port} --data {node.folder}/data.gz --stale_read 0
            {cluster}"""

    def connect(self, node):
        return f"http://{node.address}/v3/kv/"

    def post(self, url, **body):
        reply = requests.post(url, json=body, timeout=2)
        reply.raise_for_status()
        return reply.json()

    def read(self, client, key):
        found = self.post(client + "range", key=text(key))["kvs"]
        return b64decode(found[0]["value"]) if found else None

    def write(self, client, key, value):
        self.post(client + "put", key=text(key), value=text(value))
