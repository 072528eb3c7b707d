import json
import sys
from http.client import HTTPException
from pathlib import Path
from urllib.request import urlopen

from dscheck.recording import Application, Role, Workload, eventually

ROOT = Path(__file__).resolve().parents[1]
ENVIRONMENT = {"HOST": "{node.host}", "PORT": "{node.port}", "PYTHONPATH": str(ROOT / "site")}


def roles_with(mode):
    return {"scheduler": Role([sys.executable, "app.py", mode], environment=ENVIRONMENT, serves_clients=True)}


class Faulty(Application):
    roles = roles_with("default")
    errors = (HTTPException,)

    def submit(self, node, order):
        urlopen(f"http://{node.address}/{order}", b"", timeout=2).close()

    def sent(self, node):
        with urlopen(f"http://{node.address}/sent", timeout=2) as reply:
            return json.load(reply)


class Safe(Faulty):
    roles = roles_with("patient")


class Orders(Workload):
    def prepare(self, session):
        super().prepare(session)
        self.accepted = set()

    def act(self, client):
        order = client.next()
        client.run("submit", order)
        self.accepted.add(order)

    @eventually(within=30)
    def all_done(self, client):
        missing = self.accepted - set(client.run("sent"))
        assert not missing, "a reminder was never sent"
