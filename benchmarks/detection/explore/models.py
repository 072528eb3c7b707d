"""Correct models, generated as source text: four protocols for mutual exclusion, in several styles.

They share a skeleton with `$name` holes, so that one edit of the text makes the same mistake in each.
"""

from __future__ import annotations

from dataclasses import dataclass
from random import Random
from string import Template
from typing import Final

SKELETON: Final = """\
${future}from enum import Enum
from typing import Literal, NamedTuple

from dscheck import Message, Model, Node, action, always, choose, each, eventually, leads_to
from dscheck import param, receive, require, var

$declaration


class Visit(NamedTuple):
    $state: $State


class Report(Message):
    $state: $State


class $Proc(Node):
    $state: $State = var($IDLE)
    $flag: bool = var(False)
    turns: int = var(0)
    seen: $State | None = var(None)

    def $is_busy(self) -> bool:
        return self.$state == $BUSY

$classes

class Base(Model):
    size: int = param(2)
    last: $Proc | None = var(None)
    trail: list[$State] = var([])
    visits: list[Visit] = var([])
    latest: dict[$Proc, $State] = var(each($IDLE))
    finished: set[$Proc] = var(set())
$variables
    def setup(self) -> None:
        self.procs = self.make($Proc, self.size, "p")
$setup
    @action
    def $enter(self, p: $Proc) -> None:
        require(p.$state == $IDLE)
        require($may_enter)
        $take
        p.$state = $BUSY
        p.$flag = True
        p.turns = p.turns + 1
        self.last = p
        self.trail.append($BUSY)
        self.visits.append(Visit($BUSY))
        self.latest[p] = $BUSY

    @action
    def $leave(self, p: $Proc) -> None:
        require(p.$is_busy())
        p.$state = $DONE
        self.record(p)
        self.forget_last()
        $give
        p.send(p.peers[0], Report($state=$DONE))

    @receive
    def on_report(self, p: $Proc, m: Report) -> None:
        if m.$state == $DONE:
            p.seen = $DONE

    def record(self, p: $Proc) -> None:
        self.finished.add(p)

    def forget_last(self) -> None:
        self.last = None
$steps
    @always
    def $exclusive(self, a: $Proc, b: $Proc) -> bool:
        return a is b or not (a.$state == $BUSY and b.$state == $BUSY)

    @always
    def flagged(self) -> bool:
        return all(p.$flag for p in self.procs if p.$is_busy())

    @always
    def idle_at_first(self, p: $Proc) -> bool:
        return p.turns == 0 or p.$state == $BUSY or p.$state == $DONE

    @always
    def last_is_busy(self, p: $Proc) -> bool:
        return self.last is not p or p.$is_busy()

    @always
    def one_turn(self) -> bool:
        return all(a.turns + b.turns <= 2 for a in self.procs for b in a.peers)

    @always
    def some_trail(self) -> bool:
        return not self.finished or any(entry == $BUSY for entry in self.trail)

    @leads_to
    def finishes(self, p: $Proc) -> tuple[bool, bool]:
        return p.$state == $BUSY, p.$state == $DONE
$members

$idiom

class Main($parent):
    def record(self, p: $Proc) -> None:
        self.finished |= {p}
"""


@dataclass(frozen=True)
class Protocol:
    """The parts of the skeleton that decide who may enter."""

    may_enter: str
    take: str
    give: str
    variables: str
    classes: str = ""
    setup: str = ""
    steps: str = ""


PROTOCOLS: Final = {
    "lock": Protocol(
        "not self.locked", "self.locked = True", "self.locked = False", "    locked: bool = var(False)\n"
    ),
    "queue": Protocol(
        "self.line[:1] == [p]",
        "assert p in self.line",
        "self.line.pop(0)",
        "    line: list[$Proc] = var([])\n",
        steps="""
    @action
    def join(self, p: $Proc) -> None:
        require(p.turns == 0 and p not in self.line)
        self.line.append(p)
""",
    ),
    "ring": Protocol(
        "p in self.holders",
        "self.holders.remove(p)",
        "p.send(p.peers[0], Token())",
        "    holders: set[$Proc] = var(set())\n",
        classes="\nclass Token(Message): ...\n",
        setup="        self.holders.add(choose(self.procs))\n",
        steps="""
    @receive
    def on_token(self, p: $Proc, m: Token) -> None:
        self.holders.add(p)
""",
    ),
    "election": Protocol(
        "self.is_majority([q for q in self.procs if self.vote[q] is p], $Proc)",
        "assert self.vote[p] is p",
        "self.vote[p] = None",
        "    vote: dict[$Proc, $Proc | None] = var(each(None))\n",
        steps="""
    @action
    def cast(self, p: $Proc, q: $Proc) -> None:
        require(self.vote[p] is None)
        self.vote[p] = q
""",
    ),
}

STYLES: Final = ("str", "literal", "enum")
"""The type of a node's state."""

_NAMES: Final = {
    "Proc": ("Client", "Worker", "Replica"),
    "state": ("state", "phase", "pc", "role"),
    "flag": ("started", "dirty", "announced"),
    "is_busy": ("is_busy", "inside", "active"),
    "enter": ("enter", "acquire", "begin"),
    "leave": ("leave", "release", "finish"),
    "exclusive": ("exclusive", "mutex", "safe"),
    "future": ("", "from __future__ import annotations\n"),
}
_VALUES: Final = (
    ("idle", "critical", "done", "failed"),
    ("follower", "leader", "retired", "split"),
    ("new", "running", "stopped", "corrupt"),
)


@dataclass(frozen=True)
class Idiom:
    """Correct code that resembles a mistake."""

    members: str = ""
    """The end of the base class."""
    idiom: str = ""
    """What follows it in the module."""
    parent: str = "Base"


IDIOMS: Final = {
    "plain": Idiom(),
    "a state that is rightly never reached": Idiom(
        members="""
    @action
    def check(self, p: $Proc) -> None:
        if p.turns > 1:
            p.$state = $BAD

    @always
    def never_bad(self, p: $Proc) -> bool:
        return p.$state != $BAD
"""
    ),
    "a mixin": Idiom(
        idiom="""
class Limits:
    @always
    def few_turns(self, p: $Proc) -> bool:
        return p.turns < 2
""",
        parent="Limits, Base",
    ),
    "a function assigned into the class": Idiom(
        idiom="""
@always
def few_turns(self, p: $Proc) -> bool:
    return p.turns < 2


Base.few_turns = few_turns
"""
    ),
    "a factory": Idiom(
        idiom="""
def with_limit(limit):
    class Limited(Base):
        @always
        def few_turns(self, p: $Proc) -> bool:
            return p.turns < limit

    return Limited
""",
        parent="with_limit(2)",
    ),
    "a method as an argument, and a list as a test": Idiom(
        members="""
    def turns_of(self, p: $Proc) -> int:
        return p.turns

    @always
    def someone_began(self) -> bool:
        if [p for p in self.procs if p.$flag]:
            return max(map(self.turns_of, self.procs)) == 1
        return not self.trail
"""
    ),
}


def _choose_states(style: str, random: Random) -> dict[str, str]:
    """Return the type of the states, each state, and the wrong spellings of the busy one."""
    words = random.choice(_VALUES)
    busy = words[1]
    wrong = {
        "TYPO": repr(random.choice([busy.capitalize(), busy[:-1], busy + "s", busy[0] + busy[2:]])),
        "WORD": repr(busy),
    }
    if style == "enum":
        members = "".join(f"\n    {word.upper()} = {word!r}" for word in words)
        kind = {"State": "Stage", "declaration": f"class Stage(Enum):{members}"}
        values = [f"Stage.{word.upper()}" for word in words]
    elif style == "literal":
        kind = {"State": "Stage", "declaration": f"Stage = Literal[{', '.join(map(repr, words))}]"}
        values = list(map(repr, words))
    else:
        kind, values = {"State": "str", "declaration": ""}, list(map(repr, words))
    return kind | wrong | dict(zip(("IDLE", "BUSY", "DONE", "BAD"), values, strict=True))


@dataclass(frozen=True)
class Draft:
    """A model whose names are still holes."""

    text: str
    names: dict[str, str]

    def fill(self, text: str) -> str:
        """Return the source for `text`, which is this draft's or an edited copy."""
        return Template(text).substitute(self.names)


def generate_model(protocol: str, style: str, random: Random) -> Draft:
    """Return a correct model, whose class is `Main`, with random names and one random idiom."""
    parts = vars(PROTOCOLS[protocol]) | vars(random.choice(list(IDIOMS.values())))
    names = {hole: random.choice(options) for hole, options in _NAMES.items()}
    return Draft(Template(SKELETON).safe_substitute(parts), names | _choose_states(style, random))
