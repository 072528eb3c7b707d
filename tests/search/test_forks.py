"""Forked processes that make direct runs do not change the result of a search."""

from __future__ import annotations

import os
import select
import sys

import pytest

from dscheck import (
    Message,
    Model,
    Node,
    Verdict,
    action,
    always,
    choose,
    explore,
    param,
    receive,
    require,
    var,
)
from dscheck.checker.rules.direct import forks
from dscheck.checker.rules.direct.executor import Executor

pytestmark = [pytest.mark.slow, pytest.mark.skipif(sys.platform != "linux", reason="only Linux has forks")]


class Note(Message):
    digits: list[int]


class Reader(Node):
    last: int = var(0)


class Digits(Model):
    forbidden: int = param(-1)
    left: list[int] = var([])
    right: list[dict] = var([])

    def setup(self) -> None:
        (self.reader,) = self.make(Reader, 1, "r")

    @action
    def push_left(self, digit: range(4)) -> None:
        require(len(self.left) < 3)
        self.left.append(digit)

    @action
    def push_right(self) -> None:
        require(len(self.right) < 4)
        self.right.append({"digit": choose(range(3))})

    @action
    def send(self) -> None:
        require(len(self.left) == 3 and sum(self.left) > 7 and not self.in_flight(Note))
        self.reader.send(self.reader, Note(digits=self.left[:1]))

    @receive
    def read(self, reader: Reader, note: Note) -> None:
        reader.last = note.digits[0]

    @always
    def is_allowed(self) -> bool:
        return sum(self.left) + sum(item["digit"] for item in self.right) != self.forbidden


@pytest.fixture
def imports(monkeypatch):
    """Make every round fork, and wait for the forks. The list gets their bytes for each batch."""
    counts, receive, answer = [], forks._Fork.receive, Executor.answer

    def receive_all(fork):
        results = {}
        while select.select([fork._socket], [], []) and fork._socket.recv(1, forks.socket.MSG_PEEK):
            results |= receive(fork)
        return results

    def count(executor, batch, exported, **options):
        counts.append(len(exported or b""))
        return answer(executor, batch, exported, **options)

    monkeypatch.setattr(forks, "MIN_SECONDS", 0)
    monkeypatch.setattr(forks._Fork, "receive", receive_all)
    monkeypatch.setattr(Executor, "answer", count)
    return counts


def summarize(workers: int, **params: int):
    result = explore(Digits(**params), direct="on", workers=workers)
    counts = result.states, result.transitions, result.python_calls
    return result.verdict, counts, result.trace and result.trace.to_json()


@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize(("forbidden", "verdict"), [(-1, Verdict.HOLDS), (17, Verdict.VIOLATED)])
def test_the_result_does_not_depend_on_forks(imports, forbidden, verdict):
    alone = summarize(1, forbidden=forbidden)
    assert (alone[0], max(imports)) == (verdict, 0)
    for workers in (2, 3):
        imports.clear()
        assert summarize(workers, forbidden=forbidden) == alone
        assert max(imports) > 0


def test_a_fork_that_fails_changes_nothing(imports, monkeypatch):
    alone = summarize(1)
    monkeypatch.setattr(Executor, "export", lambda *_: os._exit(1))
    assert summarize(2) == alone
    assert max(imports) == 0
