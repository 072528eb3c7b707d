"""A write-through cache, with frozen dataclasses, a deque, and caches as sparse dicts.

A port of `WriteThroughCache` by Leslie Lamport, in specifications/SpecifyingSystems/CachingMemory of
https://github.com/tlaplus/Examples.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass
from typing import Literal

from dscheck import Model, Node, action, always, choose, param, require, var


@dataclass(frozen=True)
class Read:
    adr: str


@dataclass(frozen=True)
class Write:
    adr: str
    val: str


class Processor(Node):
    ctl: Literal["rdy", "busy", "waiting", "done"] = var("rdy")
    buf: Read | Write | str | None = var(None)
    cache: dict[str, str] = var({})  # an address that is missing has NoVal

    def finish(self, result: str | None) -> None:
        self.buf = result
        self.ctl = "done"


class WriteThroughCache(Model):
    procs: int = param(2)
    addresses: int = param(1)
    values: int = param(2)
    qlen: int = param(1)

    wmem: dict[str, str] = var({})
    mem_q: deque[tuple[Processor, Read | Write]] = var(deque())
    mem_int: tuple | None = var(None)  # the last request or reply

    def setup(self) -> None:
        self.processors = self.make(Processor, self.procs, "p")
        self.adrs = [f"a{i}" for i in range(1, self.addresses + 1)]
        self.vals = [f"v{i}" for i in range(1, self.values + 1)]
        self.requests = [Read(a) for a in self.adrs] + [Write(a, v) for a in self.adrs for v in self.vals]
        for a in self.adrs:
            self.wmem[a] = choose(self.vals)
        self.mem_int = (self.processors[0], None)

    def vmem(self) -> dict[str, str]:
        """The memory as it will be after all queued writes."""
        memory = dict(self.wmem)
        for _, request in self.mem_q:
            if isinstance(request, Write):
                memory[request.adr] = request.val
        return memory

    @action
    def req(self, p: Processor) -> None:
        require(p.ctl == "rdy")
        p.buf = choose(self.requests)
        p.ctl = "busy"
        self.mem_int = (p, p.buf)

    @action
    def rsp(self, p: Processor) -> None:
        require(p.ctl == "done")
        p.ctl = "rdy"
        self.mem_int = (p, p.buf)

    @action
    def read_miss(self, p: Processor) -> None:
        require(p.ctl == "busy" and isinstance(p.buf, Read))
        require(p.buf.adr not in p.cache and len(self.mem_q) < self.qlen)
        self.mem_q.append((p, p.buf))
        p.ctl = "waiting"

    @action
    def do_read(self, p: Processor) -> None:
        require(p.ctl in ("busy", "waiting") and isinstance(p.buf, Read))
        require(p.buf.adr in p.cache)
        p.finish(p.cache[p.buf.adr])

    @action
    def do_write(self, p: Processor) -> None:
        request = p.buf
        require(p.ctl == "busy" and isinstance(request, Write))
        require(len(self.mem_q) < self.qlen)
        for q in self.processors:
            if q is p or request.adr in q.cache:
                q.cache[request.adr] = request.val
        self.mem_q.append((p, request))
        p.finish(None)

    @action
    def serve_queue(self) -> None:
        require(self.mem_q)
        p, request = self.mem_q.popleft()
        match request:
            case Write(adr, val):
                self.wmem[adr] = val
            case Read(adr):
                p.cache[adr] = self.vmem()[adr]

    @action
    def evict(self, p: Processor) -> None:
        adr = choose(self.adrs)
        require(p.ctl != "waiting" or p.buf.adr != adr)
        p.cache.pop(adr, None)

    def is_memory(self, memory: dict[str, str]) -> bool:
        return set(memory) == set(self.adrs) and all(v in self.vals for v in memory.values())

    def is_buffer(self, buf) -> bool:
        return buf is None or buf in self.requests or buf in self.vals

    @always
    def type_invariant(self) -> bool:
        for p in self.processors:
            if p.ctl not in ("rdy", "busy", "waiting", "done") or not self.is_buffer(p.buf):
                return False
            if not all(a in self.adrs and v in self.vals for a, v in p.cache.items()):
                return False
        return self.is_memory(self.wmem) and all(
            p in self.processors and r in self.requests for p, r in self.mem_q
        )

    @always
    def coherence(self, p: Processor, q: Processor) -> bool:
        return all(p.cache[a] == q.cache[a] for a in p.cache.keys() & q.cache.keys())

    @always
    def inner_type_invariant(self) -> bool:
        octl = ["busy" if p.ctl == "waiting" else p.ctl for p in self.processors]
        return (
            self.is_memory(self.vmem())
            and all(ctl in ("rdy", "busy", "done") for ctl in octl)
            and all(self.is_buffer(p.buf) for p in self.processors)
        )
