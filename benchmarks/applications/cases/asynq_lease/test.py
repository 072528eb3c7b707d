from http.client import HTTPException
from pathlib import Path
from urllib.request import urlopen

from dscheck.recording import Application, Role, Workload, eventually

ROOT = Path(__file__).resolve().parents[1]
PROGRAM = str(ROOT / "bin" / "asynq_lease")
LISTEN = {"LISTEN": "{node.address}"}
ENVIRONMENT = {"STORE": "{store.address}"}


def roles_with(mode):
    return {
        "store": Role(system="redis"),
        "api": Role([PROGRAM, mode], environment=ENVIRONMENT | LISTEN, serves_clients=True),
        "worker": Role([PROGRAM, "worker"], environment=ENVIRONMENT),
    }


class Faulty(Application):
    roles = roles_with("once")
    errors = (HTTPException,)

    def submit(self, node, order):
        urlopen(f"http://{node.address}/{order}", b"", timeout=2).close()

    def done(self, node):
        return sorted(map(int, self.run_on("store", "SMEMBERS", "done")))


class Safe(Faulty):
    roles = roles_with("retry")


class Orders(Workload):
    def prepare(self, session):
        super().prepare(session)
        self.accepted = set()

    def act(self, client):
        order = client.next()
        client.run("submit", order)
        self.accepted.add(order)

    @eventually(within=300)
    def all_done(self, client):
        missing = self.accepted - set(client.run("done"))
        assert not missing, "an accepted task was never done"
