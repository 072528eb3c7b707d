"""No sample or small instance has a bug that needs seven to nine nodes. Only the final check sees it."""

from __future__ import annotations

from random import Random
from textwrap import dedent, indent
from typing import Any, NamedTuple

import pytest

from dscheck import Verdict, explore
from dscheck.checker.proof.all_sizes.strategy import INTERNAL_ERROR, infer_proof
from model_checker.proof.all_sizes.snippets import load_model
from support.doubts import decide_without_coverage

LOCK = """
class Grant(Message):
    pass

class Server(Node):
    holds: bool = var(False)

class Example(Model):
    size: int = param(3)
    lock: Server | None = var(None)
    waiting: set[Server] = var(set())

    def setup(self):
        self.servers = self.make(Server, self.size, "s")

    @action
    def wait(self):
        self.waiting.update(self.servers)

    @action
    def enter(self, s: Server):
        require({is_free})
        self.lock, s.holds = s, True

    @action
    def leave(self, s: Server):
        require(s.holds)
        self.lock, s.holds = None, False

    @action
    def tidy(self, s: Server):
        nodes = self.servers
{tidy}

    @receive
    def on_grant(self, s: Server, m: Grant):
        {effect}

    @always
    def safe(self):
        return {is_safe}
"""
IS_FREE = ("self.lock is None", "not self.lock", "self.lock is None and not s.holds")
IS_SAFE = (
    "sum(s.holds for s in self.servers) <= 1",
    "not any(a.holds and b.holds for a, b in self.pairs(Server))",
    "all(self.lock is s for s in self.servers if s.holds)",
)
BUGS = ("self.lock = None", "s.holds = True")
HARMLESS = ("self.waiting.discard(s)", "s.holds = False")

# Each runs EFFECT only if there are at least MANY nodes.
TRIGGERS = {
    "size": "if self.size >= MANY: EFFECT",
    "count": "if len(self.waiting) >= MANY: EFFECT",
    "peers": "if len(s.peers) + 1 >= MANY: EFFECT",
    "sum": "if sum(2 for n in self.waiting) >= 2 * MANY: EFFECT",
    "majority": "if self.is_majority(self.waiting, Server) and self.size >= MANY: EFFECT",
    "remainder": "if len(self.waiting) % MANY == 0 and self.waiting: EFFECT",
    "index": "if nodes.index(s) == MANY - 1: EFFECT",
    "ring": "if nodes[(MANY - 1) % self.size] is s and nodes.index(s) > 5: EFFECT",
    "slice": "if s in nodes[MANY - 1 :]: EFFECT",
    "slice from the end": "if s in nodes[: 1 - MANY]: EFFECT",
    "rank": "if sum(n < s for n in nodes) >= MANY - 1: EFFECT",
    "greatest": "if max(k for k, _ in enumerate(nodes, 1)) >= MANY: EFFECT",
    "first": "if next((n for n in nodes[MANY - 1 :]), None) is s: EFFECT",
    "zip": "if any(k == MANY for _, k in zip(nodes, range(1, self.size + 5))): EFFECT",
    "loop over a range": """
        for k in range(MANY - 1, self.size):
            EFFECT
    """,
    "loop with positions": """
        for k, n in enumerate(nodes):
            if k >= MANY - 1:
                EFFECT
    """,
    "early return": """
        if has(nodes[MANY - 1 :], lambda n: n in self.waiting):
            EFFECT
    """,
    "alias": """
        alias = self.waiting
        self.waiting.clear()
        self.waiting.update(nodes[MANY - 1 :])
        if alias: EFFECT
    """,
    "local dict": """
        late = {n: set() for n in nodes}
        for n in nodes[MANY - 1 :]:
            late[n].add(s)
        if any(late.values()): EFFECT
    """,
    "lists in a dict": """
        marks = {}
        for k, n in enumerate(nodes):
            if k < MANY - 1:
                marks[n] = [0]
            else:
                marks[n] = [1]
        if sum(marks[s]): EFFECT
    """,
    "message": "if nodes.index(s) >= MANY - 1: s.send(s, Grant())",
}


class Pair(NamedTuple):
    nodes: int
    """The number that the bug needs."""
    wrong: Any
    correct: Any


def generate(trigger: str, seed: int) -> Pair:
    random = Random(f"{trigger} {seed}")
    nodes, is_free, is_safe = random.randint(7, 9), random.choice(IS_FREE), random.choice(IS_SAFE)

    def load(effect: str) -> Any:
        tidy = dedent(TRIGGERS[trigger]).replace("MANY", str(nodes)).replace("EFFECT", effect)
        return load_model(
            LOCK.format(is_free=is_free, tidy=indent(tidy, " " * 8), effect=effect, is_safe=is_safe)
        )

    return Pair(nodes, load(random.choice(BUGS)), load(random.choice(HARMLESS)))


def is_proved_for_any_size(cls: Any) -> bool:
    inference = infer_proof(cls(), ["safe"], 2, lambda: None)
    assert INTERNAL_ERROR not in inference.obstacle
    assert "not translated" not in inference.obstacle
    return inference.is_proved and "size" in inference.free


@pytest.mark.exhaustive
@pytest.mark.parametrize("trigger", TRIGGERS)
def test_bug_that_needs_many_nodes_is_not_proved(trigger: str) -> None:
    nodes, wrong, _ = generate(trigger, 0)
    assert decide_without_coverage(explore(wrong(size=4), deadlock=False)) is Verdict.HOLDS
    assert explore(wrong(size=nodes), deadlock=False).verdict is Verdict.VIOLATED
    assert not is_proved_for_any_size(wrong)


@pytest.mark.slow
def test_threshold_of_many_nodes_is_not_proved() -> None:
    assert not is_proved_for_any_size(generate("size", 1).wrong)


@pytest.mark.slow
@pytest.mark.sampled(ci=11)
@pytest.mark.parametrize("trigger", TRIGGERS)
def test_correct_variant_is_proved(trigger: str) -> None:
    assert is_proved_for_any_size(generate(trigger, 0).correct)
