"""Tests a shop of six nodes; see docs/tutorial/first-application.md."""

import json
from collections import Counter
from http.client import HTTPException
from pathlib import Path
from urllib.request import urlopen

from dscheck.recording import Application, Role, Workload, eventually

LISTEN = {"HOST": "{node.host}", "PORT": "{node.port}"}
STORES = {"DATABASE_URL": "{db.url}", "REDIS_URL": "{queue.url}"}


class Shop(Application):
    errors = (HTTPException,)
    roles = {
        "db": Role(system="postgres", statements=[Path("schema.sql").read_text("utf-8")]),
        "queue": Role(system="redis", settings={"appendfsync": "always"}),
        "api": Role("node api.js", replicas=2, environment=LISTEN | STORES),
        "worker": Role("node worker.js", environment=STORES),
        "gateway": Role(
            "node gateway.js", environment=LISTEN | {"API": "{api.addresses}"}, serves_clients=True
        ),
    }

    def environment(self, node):
        return {"BUG": self.server_settings.get("bug", "none")}

    def place(self, node, order, item):
        with urlopen(f"http://{node.address}/orders/{order}/{item}", b"", timeout=2) as reply:
            return json.load(reply)

    def ids(self, node, table):
        return [order for (order,) in self.run_on("db", f"SELECT id FROM {table}")]


class Orders(Workload):
    def prepare(self, session):
        super().prepare(session)
        self.sold = {}

    def act(self, client):
        order, item = client.next(), self.key(client, uses=4)
        if client.run("place", order, item):
            self.sold.setdefault(item, []).append(order)
            assert len(self.sold[item]) <= 3, "an item was oversold"

    @eventually(within=10)
    def all_shipped(self, client):
        unshipped = set(client.run("ids", "charges")) - set(client.run("ids", "shipments"))
        assert not unshipped, "an order was charged, but never shipped"

    def finish(self, client):
        twice = [order for order, count in Counter(client.run("ids", "charges")).items() if count > 1]
        assert not twice, "an order was charged twice"
