"""Dicts by id: workers claim the pending job with the lowest id, and finished jobs are purged."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, NewType

from benchmarks.naive.plain import search
from dscheck import Model, Node, action, always, param, require, var

JobId = NewType("JobId", str)


class Worker(Node): ...


class JobTracker(Model):
    n: int = param(3)
    jobs: int = param(6)
    status: dict[str, str] = var({})
    owner: dict[str, Worker] = var({})

    def setup(self) -> None:
        self.make(Worker, self.n, "w")
        self.domain(JobId, [f"job-{number}" for number in range(self.jobs)])

    @action
    def submit(self, job: JobId) -> None:
        require(job not in self.status)
        self.status[job] = "pending"

    @action
    def claim(self, w: Worker) -> None:
        require(w not in self.owner.values())
        pending = [job for job, status in self.status.items() if status == "pending"]
        require(pending)
        self.status[min(pending)] = "running"
        self.owner[min(pending)] = w

    @action
    def finish(self, job: JobId, succeeds: bool) -> None:
        require(self.status.get(job) == "running")
        self.status[job] = "done" if succeeds else "pending"
        del self.owner[job]

    @action
    def purge(self) -> None:
        require("done" in self.status.values())
        self.status = {job: status for job, status in self.status.items() if status != "done"}

    @always
    def running_jobs_have_their_own_worker(self) -> bool:
        running = {job for job, status in self.status.items() if status == "running"}
        return running == set(self.owner) and len(set(self.owner.values())) == len(self.owner)


def by_hand(n: int, jobs: int) -> int:
    ids = [f"job-{number}" for number in range(jobs)]

    def freeze(status: dict[str, str], owner: dict[str, int]) -> Any:
        return frozenset(status.items()), frozenset(owner.items())

    def successors(state: Any) -> Iterator[Any]:
        status, owner = map(dict, state)
        for job in ids:
            if job not in status:
                yield freeze({**status, job: "pending"}, owner)
            elif status[job] == "running":
                others = {other: w for other, w in owner.items() if other != job}
                for after in ("done", "pending"):
                    yield freeze({**status, job: after}, others)
        if pending := [job for job in status if status[job] == "pending"]:
            job = min(pending)
            for w in range(n):
                if w not in owner.values():
                    yield freeze({**status, job: "running"}, {**owner, job: w})
        if "done" in status.values():
            yield freeze({job: now for job, now in status.items() if now != "done"}, owner)

    def holds(state: Any) -> bool:
        status, owner = map(dict, state)
        running = {job for job in status if status[job] == "running"}
        return running == set(owner) and len(set(owner.values())) == len(owner)

    return search([freeze({}, {})], successors, holds)
