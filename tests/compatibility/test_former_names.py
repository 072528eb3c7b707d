"""Former names work, without a warning: the test suite turns warnings into errors."""

from __future__ import annotations

import click
import pytest
from click.testing import CliRunner
from dscheck.checker.errors import DscheckError
from dscheck.checker.specifications.queue import PriorityQueue
from dscheck.checker.specifications.register import Register
from dscheck.checker.specifications.specification import REFUSED, Asked, Call

from dscheck import (
    Message,
    Model,
    Node,
    Specification,
    action,
    always,
    explore,
    receive,
    require,
    var,
    verify,
)
from dscheck.checker import aliases
from dscheck.cli.options.sections import option

STALE = [("ann", "write", 1), ("ann", "write", 2), ("bob", "read", None, 1)]


class Server(Node): ...


class Absent(Node): ...


class Ping(Message):
    kind: str


class Pings(Model):
    sent: bool = var(False)

    def setup(self) -> None:
        self.make(Server, 1, "s")
        self.make(Absent, 0, "a")

    def send(self, s: Server) -> None:
        require(not self.sent)
        self.sent = True
        s.send(s, Ping(kind="first"))

    def on_ping(self, s: Server, m: Ping) -> None: ...

    send, on_ping = action(function=send), receive(function=on_ping)

    @always
    def same_messages(self) -> bool:
        return len(self.in_flight(kind=Ping)) == len(self.in_flight(Ping, kind="first"))

    @always
    def about_nobody(self, a: Absent) -> bool:
        return False

    @always
    def constant(self) -> bool:
        return True


class Old(Register):
    def step(self, state, asked):
        return super().step(state, asked=asked)


class New(Old):
    def step(self, state, call):
        return super().step(state, call=call)


def test_former_members_of_a_result():
    result = explore(Pings(), accept=["vacuous:about_nobody", "vacuous:constant"])
    assert result
    assert result.states == 3
    assert result.promises == result.properties != ()
    assert result.empty == ("about_nobody",)
    assert "constant" in dict(result.vacuous)


def test_former_name_of_a_level():
    result = verify(STALE)
    judgement = result.judgement(promise="linearizable")
    assert judgement is result.judgement("linearizable")
    assert judgement.promise == "linearizable"
    with pytest.raises(TypeError, match="both level and its alias"):
        result.judgement(promise="a", level="b")


@pytest.mark.parametrize("kind", [Register, Old, New])
@pytest.mark.parametrize("keyword", ["asked", "call"])
def test_specifications_take_both_keywords(kind, keyword):
    read = {keyword: Asked("read", None, 1)}
    assert (kind().step(1, **read), kind().step(state=2, **read)) == (1, REFUSED)
    assert (kind().is_pure(**read), kind().is_blind(**read), kind().fault(**read)) == (True, False, None)
    assert Specification().fault(**read) is None


@pytest.mark.sampled(2)
@pytest.mark.parametrize("kind", [Old, New])
def test_subclasses_with_either_keyword_check_histories(kind):
    assert verify(STALE, model=kind()).exit_code == 1
    assert verify(STALE[::2], model=kind()).exit_code == 0


def test_hot_loops_can_bypass_the_alias():
    step = aliases.direct(Old().step)
    assert step.__code__.co_filename == __file__
    assert step(1, Call("read", None, 1)) == 1
    assert aliases.direct(step) is step


def test_the_order_of_a_priority_queue_may_come_first():
    assert (PriorityQueue(False).largest_first, PriorityQueue((1, 2)).initial()) == (False, (2, 1))
    with pytest.raises(DscheckError, match="begins with a list"):
        PriorityQueue(initial=False)


def test_a_former_module_does_not_hide_the_decorator_of_its_name():
    from dscheck.checker.notation.counted import Count as Former

    from dscheck import Count, counted

    assert Former is Count
    assert callable(counted)


def test_an_attribute_alias_reads_and_writes():
    @aliases.attributes({"old": "new"})
    class Box:
        new = 1

    box = Box()
    box.old += 1
    assert (Box.old, box.old, box.new) == (1, 2, 2)


def test_former_flags_are_accepted_but_not_shown():
    @click.command()
    @option("Output", "--size", aliases=["--extent"])
    @option("Output", "--fast/--no-fast", default=True, aliases=["--quick/--no-quick"])
    def command(size, fast):
        click.echo(f"{size} {fast}")

    assert CliRunner().invoke(command, "--extent 3 --no-quick").output == "3 False\n"
    assert "extent" not in CliRunner().invoke(command, "--help").output
