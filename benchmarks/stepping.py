"""The time of a step in the page of `dscheck step`: `python -m benchmarks.stepping [--walks N] [--steps N]`.

It takes seeded random steps in the catalogue's Raft, through the server, as the page does. A step's time is
the CPU time of this process from the request to the reply, which has the whole next view with its diagram.
"""

from __future__ import annotations

import argparse
import json
from collections.abc import Iterator
from contextlib import closing, nullcontext
from http.client import HTTPConnection
from random import Random
from statistics import median, quantiles
from threading import Thread
from time import process_time
from typing import Any

from dscheck import Stepper
from dscheck.checker.stepping.browser.server import Server
from dscheck.checker.stepping.browser.session import Session
from dscheck.checker.stepping.browser.sources import Sources


def _send(server: Server, **command: object) -> Any:
    host = server.hosts[0]
    with closing(HTTPConnection(host)) as connection:
        connection.request(
            "POST", "/command", json.dumps(command), {"Origin": f"http://{host}", "X-Token": server.token}
        )
        return json.load(connection.getresponse())["view"]


def measure_walk(seed: int, steps: int, *, nodes: int, explains: bool) -> Iterator[float]:
    """Yield the CPU seconds of each step. With `explains`, the disabled steps of all nodes are open."""
    stepper, random = Stepper("raft", nodes=nodes), Random(seed)
    server = Server(Session(stepper, Sources(stepper.model, lambda: stepper.model), nullcontext))
    thread = Thread(target=server.serve)
    thread.start()
    try:
        view = _send(server, command="show")
        opened = {group["key"]: explains for group in view["groups"]}
        for _ in range(steps):
            enabled = [
                step for group in view["groups"] for step in group["enabled"] if not step["isStuttering"]
            ]
            if not enabled:
                return
            index, started = random.choice(enabled)["index"], process_time()
            view = _send(server, command="take", index=index, version=view["version"], opened=opened)
            yield process_time() - started
    finally:
        server.stop()
        thread.join()


def main() -> None:
    parser = argparse.ArgumentParser(description="Time a step of Raft in the server of dscheck step.")
    parser.add_argument("--walks", type=int, default=3, metavar="N", help="walks for each row")
    parser.add_argument("--steps", type=int, default=60, metavar="N", help="most steps of a walk")
    options = parser.parse_args()
    print("| Raft | steps | median CPU ms | 95th percentile |\n|---|--:|--:|--:|")
    for nodes, explains in ((3, False), (3, True), (5, False)):
        walks = (
            measure_walk(seed, options.steps, nodes=nodes, explains=explains) for seed in range(options.walks)
        )
        times = [1000 * seconds for walk in walks for seconds in walk]
        name = f"{nodes} servers" + (", with every disabled step explained" if explains else "")
        print(f"| {name} | {len(times)} | {median(times):.0f} | {quantiles(times, n=20)[-1]:.0f} |")


if __name__ == "__main__":
    main()
