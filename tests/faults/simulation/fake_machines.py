"""Machines whose programs are Python objects, to test runs without processes."""

from __future__ import annotations

import json
from collections import deque
from typing import Any

from dscheck.harness.plan import Plan, Step
from dscheck.simulation.execution.run import Run, execute
from dscheck.simulation.execution.workloads import find_workload
from dscheck.simulation.machines.machine import Chunk, Host, Machine, Turn
from dscheck.simulation.settings import Settings

Json = dict[str, Any]


class Echo:
    """Calls `on_TYPE` for each message, and `tick` once in each `interval` after its init."""

    interval = 0

    def __init__(self, machine: FakeMachine) -> None:
        self.machine, self.name = machine, ""
        self.peers: list[str] = []
        self.received: list[Json] = []

    def write(self, data: bytes) -> None:
        self.machine.writes.append(data)

    def send(self, dest: str, kind: str, **fields: Any) -> None:
        self.write(
            json.dumps({"src": self.name, "dest": dest, "body": {"type": kind, **fields}}).encode() + b"\n"
        )

    def reply(self, message: Json, **fields: Any) -> None:
        body = message["body"]
        self.send(message["src"], f"{body['type']}_ok", in_reply_to=body["msg_id"], **fields)

    def handle(self, message: Json) -> None:
        self.received.append(message)
        body = message["body"]
        if body["type"] == "init":
            self.name = body["node_id"]
            self.peers = [name for name in body["node_ids"] if name != self.name]
        if handler := getattr(self, f"on_{body['type']}", None):
            handler(message)

    def on_init(self, message: Json) -> None:
        self.reply(message)

    def on_echo(self, message: Json) -> None:
        self.reply(message, echo=message["body"]["echo"])

    def tick(self) -> None:
        pass


class FakeMachine(Machine):
    def __init__(self, program: type[Echo]) -> None:
        super().__init__()
        self._program, self._next_tick = program, 0
        self._is_running = self._is_paused = self.is_closed = False
        self.programs: list[Echo] = []
        self.seeds: list[int] = []
        self.writes = deque[bytes]()
        self.log = b""
        self.disk: set[int] = set()
        self.exit_status: int | None = None

    def start(self, seed: int) -> None:
        assert not self._is_running
        self._is_running = True
        self.seeds.append(seed)
        self.programs.append(self._program(self))

    def run(
        self,
        now: int,
        until: int,
        data: bytes = b"",
        *,
        stop_at_output: bool = False,
        stop_at_file_change: bool = False,
    ) -> Turn:
        assert self._is_running
        assert not self._is_paused
        program = self.programs[-1]
        for line in data.splitlines():
            program.handle(json.loads(line))
        is_ticking = bool(program.interval and program.name)
        if is_ticking and now >= self._next_tick:
            self._next_tick = now + program.interval
            program.tick()
        end = now + 1000
        output: list[Chunk] = []
        while self.writes and not (stop_at_output and output):
            output.append(Chunk(end, self.writes.popleft()))
        log, self.log = self.log, b""
        wake_time = self._next_tick if is_ticking else None
        return Turn(
            end, end if self.writes else wake_time, output, [Chunk(end, log)] if log else [], self.exit_status
        )

    def set_paused(self, is_paused: bool) -> None:
        self._is_paused = is_paused

    def kill(self) -> None:
        self._is_running = False
        self.writes.clear()

    def lose_power(self, seed: int) -> int:
        self.kill()
        return 0

    def read_files(self) -> dict[str, bytes]:
        return {}

    def close(self) -> None:
        self.is_closed = True


class FakeHost(Host):
    is_virtual = True

    def __init__(self, program: type[Echo]) -> None:
        super().__init__()
        self._program = program
        self.machines: list[FakeMachine] = []

    def create_machine(self) -> Machine:
        self.machines.append(FakeMachine(self._program))
        return self.machines[-1]

    def close(self) -> None:
        pass

    def run(self, *steps: Step, workload: str = "echo", seed: int = 0, **settings: Any) -> Run:
        return execute(self, find_workload(workload), Settings(**settings), Plan(seed, steps))
