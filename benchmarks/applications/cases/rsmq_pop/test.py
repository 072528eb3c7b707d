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
    roles = roles_with("pop")
    errors = (HTTPException,)

    def submit(self, node, order):
        urlopen(f"http://{node.address}/{order}", b"", timeout=2).close()

    def done(self, node):
        return sorted(map(int, self.run_on("store", "SMEMBERS", "done")))


class Safe(Faulty):
    roles = roles_with("receive")


class Orders(Workload):
    def prepare(self, session):
        super().prepare(session)
        self.accepted = set()

    def act(self, client):
        order = client.next()
        client.run("submit", order)
        self.accepted.add(order)

    @eventually(within=90)
    def all_done(self, client):
        missing = self.accepted - set(client.run("done"))
        assert not missing, "an accepted message was never handled"
