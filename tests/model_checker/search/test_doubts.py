"""The doubts of a search, how they are accepted, and the note on unbounded variables."""

from __future__ import annotations

from enum import Flag
from typing import Any

import pytest

from dscheck import (
    Message,
    Model,
    Node,
    action,
    always,
    ends,
    explore,
    linearizable,
    param,
    receive,
    refines,
    require,
    var,
)
from dscheck.specifications.register import Register
from model_checker.ladder_models import Climber, Ladder, OneByOne, Stuck
from support.command import dscheck
from support.doubts import list_doubts, name_doubts

pytestmark = pytest.mark.slow


class Restless(Stuck):
    """A stuttering step is always enabled."""

    @action
    def look_around(self, c: Climber) -> None: ...


class NeverOver(Restless):
    @ends
    def done(self, c: Climber) -> bool:
        return False


class Vacuous(Ladder):
    strict: bool = param(False)

    @always
    def fair(self) -> bool:
        return not self.strict or self.all(Climber)[0].height > 0

    @linearizable(Register())
    def register(self) -> None: ...

    @refines(lambda self: OneByOne())
    def still(self, spec: OneByOne) -> None:
        spec.walker.at = 0


def test_vacuous_properties_are_reported() -> None:
    assert tuple(doubt.reason for doubt in explore(Vacuous()).account.doubts) == (
        "fair is vacuous: it reads no variable",
        "still is vacuous: all states map to the same abstract state",
        "register is vacuous: no operation was recorded",
    )


@pytest.mark.parametrize("engine", ["explicit", "symbolic"])
def test_ends_without_a_terminal_state_is_vacuous(engine: Any) -> None:
    assert name_doubts(explore(Restless(), engine=engine)) == ("vacuous:done",)
    assert list_doubts(explore(NeverOver(), engine=engine)) == ()  # a constant False says that there is none
    assert list_doubts(explore(Restless(), engine=engine, deadlock=False)) == ()


class Peer(Node):
    tries: int = var(0)
    log: tuple[bool, ...] = var(())
    seen: set[int] = var(set())
    turn: int = var(0)


class Ball(Message):
    number: int = 0


class Grows(Model):
    """`what` selects the unbounded variable; `turn` is cyclic."""

    what: str = param("number")
    round: int = var(0)

    def setup(self) -> None:
        self.a, self.b = self.make(Peer, 2, "p")

    @action
    def go(self, p: Peer) -> None:
        match self.what:
            case "number":
                p.tries += 1
            case "log":
                p.log = (*p.log, True)
            case "set":
                p.seen.add(len(p.seen))
            case "debt":
                self.round -= 3
            case "message":
                require(not self.in_flight(Ball))
                p.send(p, Ball())

    @action
    def turn(self, p: Peer) -> None:
        p.turn = (p.turn + 1) % 10

    @receive
    def on_ball(self, p: Peer, m: Ball) -> None:
        p.send(p, Ball(number=m.number + 1))


class Floods(Grows):
    """The channel fills faster than it is drained."""

    network = "fifo"

    @action
    def go(self, p: Peer) -> None:
        self.a.send(self.b, Ball())

    @receive
    def on_ball(self, p: Peer, m: Ball) -> None: ...


@pytest.mark.parametrize(
    ("model", "names"),
    [
        (Grows(), ("p1.tries", "p2.tries")),
        (Grows(what="log"), ("p1.log", "p2.log")),
        (Grows(what="set"), ("p1.seen", "p2.seen")),
        (Grows(what="debt"), ("round",)),
        (Grows(what="message"), ("the Ball messages",)),
        (Floods(), ("the channels",)),
    ],
    ids=str,
)
def test_unbounded_variables_are_named(model: Model, names: tuple[str, ...]) -> None:
    result = explore(model, states=20_000)
    assert result.growing == names
    assert result.notes[-1].startswith(f"{', '.join(names)} kept growing and may be unbounded")


def test_a_flag_is_no_collection() -> None:
    rights = Flag("Rights", "READ WRITE")

    class Counts(Model):
        right: Flag = var(rights.READ)
        total: int = var(0)

        @action
        def count(self) -> None:
            self.right, self.total = rights.WRITE, self.total + 1

    assert explore(Counts(), states=200).growing == ("total",)


@pytest.mark.parametrize("states", [100, 1_000, 3_000])
def test_large_finite_models_are_not_reported_as_unbounded(states: int) -> None:
    assert explore(Grows(what="nothing"), states=states).growing == ()
    assert explore(Ladder(climbers=3, top=90), states=states).growing == ()


class Idle(Model):
    x: int = var(0)

    @action
    def step(self) -> None:
        self.x = 1 - self.x

    @action
    def reset(self) -> None:
        require(self.x == 2)

    @action
    def stop(self) -> None:
        require(self.x == 3)

    @always
    def is_small(self) -> bool:
        return self.x < 2


def test_each_doubt_is_accepted_by_its_name() -> None:
    class Declares(Idle):
        accepted_doubts = ("never-enabled:reset",)

    assert name_doubts(explore(Idle())) == ("never-enabled:reset", "never-enabled:stop")
    assert explore(Idle(), accept="never-enabled:stop").exit_code == 3
    assert explore(Declares()).exit_code == 3
    assert explore(Declares(), accept="never-enabled:stop", strict=True).exit_code == 0
    assert explore(Declares(), walks=5, accept_walks=True, workers=1).exit_code == 3


def test_a_search_that_was_cut_short_has_notes_instead() -> None:
    result = explore(Idle(), states=1, allow_vacuous=True)
    assert (result.exit_code, name_doubts(result)) == (3, ())
    assert result.notes[0].startswith("never enabled in the explored states")


@pytest.mark.slow
def test_a_resumed_search_accepts_what_its_command_did(tmp_path: Any) -> None:
    search = ["explore", "two_phase_commit", "--nodes", 2, "--depth", 4, "--checkpoint", tmp_path]
    accept = [
        word
        for name in name_doubts(explore("two_phase_commit", nodes=2, depth=4))
        for word in ("--accept", name)
    ]
    assert dscheck(*search, *accept, "--states", 5).exit_code == 3
    assert dscheck("resume", tmp_path, "--states", 1_000).exit_code == 0
