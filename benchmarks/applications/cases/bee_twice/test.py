from http.client import HTTPException
from pathlib import Path
from urllib.request import urlopen

from dscheck.recording import Application, Role, Workload, eventually

ROOT = Path(__file__).resolve().parents[1]
LISTEN = {"HOST": "{node.host}", "PORT": "{node.port}"}
ENVIRONMENT = {
    "REDIS_URL": "{store.url}",
    "NODE_PATH": str(ROOT / "node_modules"),
}


def roles_with(mode):
    return {
        "store": Role(system="redis"),
        "api": Role(["node", "app.js", "api"], environment=ENVIRONMENT | LISTEN, serves_clients=True),
        "worker": Role(["node", "app.js", mode], environment=ENVIRONMENT),
    }


class Faulty(Application):
    roles = roles_with("plain")
    errors = (HTTPException,)

    def submit(self, node, order):
        urlopen(f"http://{node.address}/{order}", b"", timeout=2).close()

    def charges(self, node):
        return [int(count) for count in self.run_on("store", "HVALS", "charges")]

    def backlog(self, node):
        script = "return redis.call('LLEN', KEYS[1]) + redis.call('LLEN', KEYS[2])"
        return self.run_on("store", "EVAL", script, 2, "bq:charges:waiting", "bq:charges:active")


class Safe(Faulty):
    roles = roles_with("idempotent")


class Orders(Workload):
    def act(self, client):
        client.run("submit", client.next())

    @eventually(within=60)
    def drained(self, client):
        assert client.run("backlog") == 0, "orders are still waiting"

    def finish(self, client):
        assert max(client.run("charges"), default=0) <= 1, "an order was charged twice"
