"""Concurrent clients of the store, in simulated time. Each call takes effect within its interval."""

from __future__ import annotations

import json
from collections import deque
from collections.abc import Callable, Generator, Iterable, Iterator
from heapq import heappop, heappush
from itertools import count
from random import Random
from typing import Any

from benchmarks.versioned_kv.store import REVISIONS, SECOND, Map, Store
from benchmarks.versioned_kv.workload import Request, Settings, Workload

Process = Generator[int, None, Any]
"""Yields the ticks for which it sleeps."""
Script = Generator[Request | float, Map]
"""Yields requests, and receives their results. A number is a pause in seconds."""


def without(value: Any, names: set[str]) -> Any:
    """Return a copy that lacks these fields at every depth."""
    if isinstance(value, dict):
        return {name: without(item, names) for name, item in value.items() if name not in names}
    return [without(item, names) for item in value] if isinstance(value, list) else value


class Simulation:
    """A run of random clients. In its middle, two more clients take turns at the script, without timeouts."""

    def __init__(
        self, settings: Settings, script: Callable[[], Script] | None = None, *, buggy: bool = False
    ) -> None:
        self.settings, self.script, self.buggy = settings, script, buggy
        self.random = Random(settings.seed)
        self.store = Store(settings.versions, self.random)
        self.workload = Workload(settings, self.store, self.random)
        self._now = self._calls = 0
        self._sleeping: list[tuple[int, int, Process]] = []
        self._tickets = count()
        self._log: deque[Map] = deque()
        self._hidden = set() if settings.versions in REVISIONS else {"revision", "created"}
        if settings.versions == "none":
            self._hidden |= {"version"}
        if "metadata" not in settings.parts:
            self._hidden |= {"created", "writes"}
        if "previous" not in settings.parts:
            self._hidden |= {"previous"}

    def run(self) -> Iterator[Map]:
        """Yield the operations in the order in which they began."""
        for _ in range(self.settings.unlogged):
            request = self.workload.draw()
            self.workload.observe(request, self._apply(request))
        for client in range(self.settings.clients):
            self._schedule(self._run_client(f"c{client}"))
        if "watches" in self.settings.parts:
            self._schedule(self._run_watcher("w0"))
            self._schedule(self._run_watcher("w1"))
        if self.script:
            self._schedule(self._run_script(self.script()))
        while self._sleeping:
            self._now, _, process = heappop(self._sleeping)
            if (ticks := next(process, None)) is not None:
                self._schedule(process, ticks)
            while self._log and ("return" in self._log[0] or "type" in self._log[0]):
                yield self._log.popleft()

    def _schedule(self, process: Process, ticks: int = 0) -> None:
        heappush(self._sleeping, (self._now + ticks * self.settings.tick, next(self._tickets), process))

    def _apply(self, request: Request) -> Map:
        executed = request.executed if self.buggy and request.executed else request
        result = self.store.apply(executed.function, executed.argument, self._now)
        return request.corrupt(result) if self.buggy and request.corrupt else result

    def _begin(self, client: str, request: Request) -> Map:
        self._calls += 1
        operation = {
            "process": client,
            "f": request.function,
            "argument": request.argument,
            "call": self._now,
        }
        self._log.append(operation)
        return operation

    def _finish(self, operation: Map, result: Map) -> None:
        hidden = self._hidden
        if operation["argument"].get("atomic") is False:
            hidden = hidden | {"count", "revision"}
        if operation["f"] == "delete" and "previous" in hidden:
            hidden = hidden | {"count"}
        operation |= {"result": without(result, hidden), "return": self._now}

    def _call(self, client: str, request: Request) -> Process:
        operation = self._begin(client, request)
        yield self.random.randint(0, 4)
        result = self._apply(request)
        if request.argument.get("atomic") is False and "limit" not in request.argument:
            yield 1
            split = self.random.choice(self.workload.keys)
            later = [entry for entry in self._apply(request)["entries"] if entry["key"] >= split]
            result["entries"] = [entry for entry in result["entries"] if entry["key"] < split] + later
        yield self.random.randint(1, 3)
        self._finish(operation, result)
        return result

    def _apply_late(self, request: Request) -> Process:
        yield self.random.randint(0, 12)
        self._apply(request)

    def _run_client(self, client: str) -> Process:
        yield self.random.randint(0, 3)
        while self._calls < self.settings.operations:
            request = self.workload.draw()
            if self.random.random() < self.settings.timeouts:
                self._begin(client, request)["type"] = "info"
                if self.random.random() < 0.5:
                    self._schedule(self._apply_late(request))
                yield 8
            else:
                self.workload.observe(request, (yield from self._call(client, request)))
            yield self.random.randint(0, 3)

    def _run_watcher(self, client: str) -> Process:
        """Watch some keys, and sometimes resume in a new stream."""
        selection = self.workload.draw_selection(self.random.choice(self.workload.keys))
        start = max(1, self.store.revision + self.random.randint(-1, 1))
        argument = selection | {"stream": 0} | self.random.choice([{"from": start}, {}])
        while self._calls < self.settings.operations:
            operation = self._begin(client, Request("watch", argument))
            yield self.random.randint(4, 20)
            result = self._apply(Request("watch", selection | {"from": start}))
            start = result["progress"] + 1
            if result["events"] and self.random.random() < 0.7:
                del result["progress"]
            yield self.random.randint(0, 4)
            self._finish(operation, result)
            if self.random.random() < 0.2:
                argument = selection | {"stream": argument["stream"] + 1, "from": start}

    def _run_script(self, script: Script) -> Process:
        while self._calls < self.settings.operations // 2:
            yield 8
        if self.settings.unlogged:
            yield 40
        result = None
        for turn in count():
            try:
                step = script.send(result)
            except StopIteration:
                break
            if isinstance(step, Request):
                result = yield from self._call("s0" if step.function == "watch" else f"s{turn % 2}", step)
                yield 1
            else:
                yield round(step * SECOND / self.settings.tick)
        if (
            self.settings.unlogged
        ):  # calls may be missing at the edges of such a log, so the script avoids them
            yield 40
            yield from self._call("s0", Request("get", {"key": self.workload.keys[0]}))


def format_lines(operations: Iterable[Map], **hints: Any) -> Iterator[str]:
    """Yield the lines of a file in dscheck's format."""
    if hints.get("versions") == "none":
        del hints["versions"]
    yield json.dumps({"dscheck": 1, "datatype": "versioned-kv", "hints": hints}) + "\n"
    for operation in operations:
        argument = operation["argument"]
        if isinstance(argument, dict) and "key" in argument:
            rest = {name: value for name, value in argument.items() if name != "key"}
            operation = operation | {"key": argument["key"], "argument": rest}
            if not rest:
                del operation["argument"]
        yield json.dumps(operation) + "\n"
