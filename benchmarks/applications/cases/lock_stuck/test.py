import sys
from pathlib import Path

from dscheck.recording import Application, Role, Workload, eventually

ROOT = Path(__file__).resolve().parents[1]
ENVIRONMENT = {"REDIS_URL": "{store.url}", "PYTHONPATH": str(ROOT / "site")}


def roles_with(mode):
    return {
        "store": Role(system="redis", serves_clients=True),
        "worker": Role([sys.executable, "app.py", mode], environment=ENVIRONMENT, replicas=2),
    }


class Faulty(Application):
    roles = roles_with("default")

    def submit(self, node, order):
        self.run_on("store", "RPUSH", "waiting", order)

    def done(self, node):
        return sorted(map(int, self.run_on("store", "SMEMBERS", "done")))


class Safe(Faulty):
    roles = roles_with("expiring")


class Orders(Workload):
    def prepare(self, session):
        super().prepare(session)
        self.accepted = set()

    def act(self, client):
        order = client.next()
        client.run("submit", order)
        self.accepted.add(order)

    @eventually(within=180)
    def all_done(self, client):
        missing = self.accepted - set(client.run("done"))
        assert not missing, "an order was never exported"
