"""The rows and the cells of the benchmark."""

from __future__ import annotations

from pathlib import Path
from typing import Final, NamedTuple

from benchmarks.process import ROOT
from benchmarks.verify.scaling import stores
from benchmarks.verify.scaling.runs import Setup

DEFAULT: Final = "default"
"""No level is requested."""
_UNIQUE, _REPEATED, _BOTH = (False,), (True,), (False, True)


class Row(NamedTuple):
    label: str
    model: str | None
    """None to have it detected, together with the initial balances of a bank."""
    setup: Setup
    level: str

    @property
    def name(self) -> str:
        return f"{self.label}/{'repeated' if self.setup.repeats else 'unique'}/{self.level}"

    def list_options(self) -> list[str]:
        options = ["--model", self.model] if self.model else []
        return options if self.level == DEFAULT else [*options, "--consistency", self.level]


class Cell(NamedTuple):
    row: Row
    timeouts: str
    is_wrong: bool
    length: int

    @property
    def name(self) -> str:
        return f"{self.row.name}/{self.timeouts}/{'wrong' if self.is_wrong else 'correct'}/{self.length}"

    def get_file(self, folder: Path, seed: int) -> Path:
        """Rows with the same setup share their histories."""
        setup = self.row.setup
        flags = [name for name, value in setup._asdict().items() if value is True]
        words = [setup.store.__name__, *flags, *self.name.split("/")[-3:], str(seed)]
        return folder / f"{'-'.join(words)}.jsonl"


def _make_rows(
    label: str, store: type[stores.Store], values: tuple[bool, ...], *levels: str, model: str | None = ""
) -> list[Row]:
    return [
        Row(
            label,
            label if model == "" else model,
            Setup(store, repeats, level in ("convergent", "durable"), level.startswith("timestamped")),
            level,
        )
        for repeats in values
        for level in levels or [DEFAULT]
    ]


_USER_TYPE: Final = f"{ROOT}/benchmarks/verify/general/user_types.py:Cas"

ROWS: Final = (
    *_make_rows("register", stores.Register, _BOTH, DEFAULT, "sequentially-consistent", "causal-consistency"),
    *_make_rows("register", stores.Register, _UNIQUE, "cosmos-session", "bounded-staleness:k=1", "pram"),
    *_make_rows("register", stores.Register, _UNIQUE, "durable"),
    *_make_rows("cas-register", stores.CasRegister, _BOTH),
    *_make_rows("own-type", stores.CasRegister, _REPEATED, model=_USER_TYPE),
    *_make_rows("kv", stores.KeyValue, _BOTH),
    *_make_rows("versioned-kv", stores.VersionedKeyValue, _BOTH, model="versioned-kv:versions=revisions"),
    *_make_rows("counter", stores.Counter, _REPEATED),
    *_make_rows("signed-counter", stores.SignedCounter, _REPEATED, DEFAULT, "convergent", model="counter"),
    *_make_rows("unique-ids", stores.UniqueIds, _UNIQUE),
    *_make_rows("sequence", stores.Sequence, _UNIQUE),
    *_make_rows("set", stores.Set, _BOTH),
    *_make_rows("set", stores.Set, _UNIQUE, "causal-consistency", "convergent"),
    *_make_rows("sorted-set", stores.SortedSet, _BOTH),
    *_make_rows("queue", stores.Queue, _BOTH),
    *_make_rows("unordered-queue", stores.Queue, _BOTH),
    *_make_rows("total-queue", stores.DrainedQueue, _BOTH),
    *_make_rows("acked-queue", stores.AckedQueue, _UNIQUE, "durable-acks", model="queue"),
    *_make_rows("stack", stores.Stack, _BOTH),
    *_make_rows("priority-queue", stores.PriorityQueue, _BOTH),
    *_make_rows("deque", stores.Deque, _BOTH),
    *_make_rows("append-list", stores.AppendList, _BOTH),
    *_make_rows("log", stores.Log, _UNIQUE),
    *_make_rows("mutex", stores.Mutex, _REPEATED),
    *_make_rows("lock", stores.Lock, _UNIQUE),
    *_make_rows("owned-lock", stores.OwnedLock, _UNIQUE),
    *_make_rows("reentrant-lock", stores.OwnedLock, _UNIQUE),
    *_make_rows("bank", stores.Bank, _REPEATED, DEFAULT, "constant-total", model=None),
    *_make_rows("payments", stores.Payments, _BOTH),
    *_make_rows("rate-limiter", stores.RateLimiter, _REPEATED, model="rate-limiter:capacity=5,rate=1"),
    *_make_rows("multi-register", stores.RegisterTransactions, _REPEATED),
    *_make_rows("rw-register", stores.RegisterTransactions, _BOTH),
    *_make_rows("rw-register", stores.RegisterSnapshots, _BOTH, "snapshot-isolation"),
    *_make_rows("rw-register", stores.RegisterSnapshots, _UNIQUE, "causal"),
    *_make_rows("list-append", stores.ListTransactions, _UNIQUE),
    *_make_rows(
        "list-append", stores.ListSnapshots, _UNIQUE, "snapshot-isolation", "timestamped-snapshot-isolation"
    ),
)
