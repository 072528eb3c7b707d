from http.client import HTTPException
from pathlib import Path
from urllib.request import urlopen

from dscheck.recording import Application, Role, Workload

ROOT = Path(__file__).resolve().parents[1]
PROGRAM = str(ROOT / "bin" / "goredis_retry")
ENVIRONMENT = {"LISTEN": "{node.address}", "STORE": "{store.address}"}


def roles_with(mode):
    return {
        "store": Role(system="redis"),
        "api": Role([PROGRAM, mode], environment=ENVIRONMENT, serves_clients=True),
    }


class Faulty(Application):
    roles = roles_with("default")
    errors = (HTTPException,)

    def submit(self, node, order):
        urlopen(f"http://{node.address}/{order}", b"", timeout=2).close()

    def charges(self, node):
        return [int(count) for count in self.run_on("store", "HVALS", "charges")]


class Safe(Faulty):
    roles = roles_with("once")


class Orders(Workload):
    def act(self, client):
        client.run("submit", client.next())

    def finish(self, client):
        assert max(client.run("charges"), default=0) <= 1, "an order was charged twice"
