import json
from collections import Counter
from http.client import HTTPException
from pathlib import Path
from urllib.request import urlopen

from dscheck.recording import Application, Role, Workload, eventually

ROOT = Path(__file__).resolve().parents[1]
PROGRAM = str(ROOT / "bin" / "etcd_mutex")
ENVIRONMENT = {"LISTEN": "{node.address}", "STORE": "{store.address}"}


def roles_with(mode):
    return {
        "store": Role(system="etcd"),
        "worker": Role([PROGRAM, mode], environment=ENVIRONMENT, replicas=2, serves_clients=True),
    }


class Faulty(Application):
    roles = roles_with("plain")
    errors = (HTTPException,)

    def submit(self, node, order):
        urlopen(f"http://{node.address}/{order}", b"", timeout=2).close()

    def backlog(self, node):
        with urlopen(f"http://{node.address}/backlog", timeout=2) as reply:
            return json.load(reply)

    def numbers(self, node):
        with urlopen(f"http://{node.address}/numbers", timeout=2) as reply:
            return json.load(reply)


class Safe(Faulty):
    roles = roles_with("fenced")


class Orders(Workload):
    def act(self, client):
        client.run("submit", client.next())

    @eventually(within=180)
    def drained(self, client):
        assert client.run("backlog") == 0, "orders are still waiting"

    def finish(self, client):
        twice = [number for number, count in Counter(client.run("numbers")).items() if count > 1]
        assert not twice, "an invoice number was issued twice"
