"""The language of generated models. Each construct is a function, whose annotations give its operands."""

from __future__ import annotations

from copy import copy, deepcopy
from typing import Any, Literal

from dscheck import Message, abandon, choose, fail, invoke, require, respond
from model_checker.differential.cells import MESSAGES, Cell, Digit, Ping, Pong
from model_checker.differential.terms import Effect, Number, Scope, Truth, construct

NodeIndex = Literal[0, 1, 2]
"""A node, by its position in the scope."""
Kind = Literal[0, 1, 2, 3]
"""A class of messages, by its position in MESSAGES."""
Constant = Literal[0, 1, 2]
Plain = Literal["kept", "lost"]
Counted = Literal["tally", "total"]
Container = Literal["friends", "marks", "seen", "notes", "queue", "votes", "shelves", "recent"]
Function = Literal["read", "write"]
Block = tuple[Effect, ...]


def message(kind: int, value: int, **ends: Cell) -> Message:
    cls: type[Any] = MESSAGES[kind]
    instance: Message = cls(value=bool(value) if cls is Pong else value, **ends)
    return instance


# -- numbers


@construct(Number)
def constant(_: Scope, value: Constant) -> int:
    return value


@construct(Number)
def local(scope: Scope, index: Constant) -> int:
    return scope.numbers[index % len(scope.numbers)] if scope.numbers else 0


@construct(Number)
def turn(scope: Scope) -> int:
    return scope.model.turn


@construct(Number)
def plain(scope: Scope, node: NodeIndex, name: Plain) -> int:
    return int(getattr(scope[node], name))


@construct(Number)
def entry(scope: Scope, node: NodeIndex, key: NodeIndex) -> int:
    return scope[node].row[scope[key]]


@construct(Number)
def page(scope: Scope, node: NodeIndex, number: Number) -> int:
    return scope[node].ledger[Digit(number(scope))]


@construct(Number)
def size(scope: Scope, node: NodeIndex, name: Container) -> int:
    return len(getattr(scope[node], name)) % 3


@construct(Number)
def sum_seen(scope: Scope, node: NodeIndex) -> int:
    """Iterates over an open set."""
    return sum(number for _, number in scope[node].seen) % 3


@construct(Number)
def first_mark(scope: Scope, node: NodeIndex) -> int:
    """Starts to iterate over a set with a universe. The oracle knows one order, so that must not matter."""
    return int(next(iter(scope[node].marks), None) is not None)


@construct(Number)
def sum_rumours(scope: Scope, node: NodeIndex, day: Number) -> int:
    """Iterates over an open set in a table."""
    return sum(number for _, number in scope[node].rumours[Digit(day(scope))]) % 3


@construct(Number)
def guests(scope: Scope, node: NodeIndex) -> int:
    """Iterates over a table of sets."""
    return sum(map(len, scope[node].guests.values())) % 3


@construct(Number)
def noted(scope: Scope, node: NodeIndex, index: Literal[0, 1, -1]) -> int:
    """Reads one item of a list, which may be out of range."""
    return scope[node].notes[index]


@construct(Number)
def all_noted(scope: Scope, node: NodeIndex) -> int:
    """Iterates over a list."""
    return sum(scope[node].notes) % 3


@construct(Number)
def head(scope: Scope, node: NodeIndex) -> int:
    """Starts to iterate over a deque."""
    return next((number for _, number in scope[node].queue), 0)


@construct(Number)
def vote_of(scope: Scope, node: NodeIndex, key: NodeIndex) -> int:
    return scope[node].votes.get(scope[key], 0)


@construct(Number)
def sum_votes(scope: Scope, node: NodeIndex) -> int:
    """Iterates over a dict."""
    return sum(scope[node].votes.values()) % 3


@construct(Number)
def oldest(scope: Scope, node: NodeIndex) -> int:
    return next(iter(scope[node].recent), 0)


@construct(Number)
def counted(scope: Scope, node: NodeIndex, name: Counted) -> int:
    return int(getattr(scope[node], name).value) % 3


@construct(Number)
def count_in_flight(scope: Scope, kind: Kind) -> int:
    return len(scope.model.in_flight(MESSAGES[kind])) % 3


@construct(Number)
def sum_pings(scope: Scope) -> int:
    """Iterates over the messages of a class and its subclass."""
    return sum(ping.value for ping in scope.model.in_flight(Ping)) % 3


@construct(Number)
def arriving(scope: Scope, kind: Kind, dst: NodeIndex, value: Number) -> int:
    """Counts the messages of a class with given fields."""
    return len(scope.model.in_flight(MESSAGES[kind], dst=scope[dst], value=value(scope))) % 3


@construct(Number)
def sum_pings_from(scope: Scope, src: NodeIndex) -> int:
    """Iterates over the messages of a class and its subclass from one sender."""
    return sum(ping.value for ping in scope.model.in_flight(Ping, src=scope[src])) % 3


@construct(Number)
def plus(scope: Scope, left: Number, right: Number) -> int:
    return (left(scope) + right(scope)) % 3


# -- conditions


@construct(Truth)
def less(scope: Scope, left: Number, right: Number) -> bool:
    return left(scope) < right(scope)


@construct(Truth)
def same(scope: Scope, left: Number, right: Number) -> bool:
    return left(scope) == right(scope)


@construct(Truth)
def at_least(scope: Scope, node: NodeIndex, name: Counted, least: Constant) -> bool:
    return bool(getattr(scope[node], name) >= least)


@construct(Truth)
def has_acks(scope: Scope, node: NodeIndex, key: NodeIndex, least: Constant) -> bool:
    return bool(scope[node].acks[scope[key]] >= least)


@construct(Truth)
def has_fewer(scope: Scope, node: NodeIndex, key: NodeIndex, other_key: NodeIndex) -> bool:
    """Compares two counters."""
    return bool(scope[node].acks[scope[key]] < scope[node].acks[scope[other_key]])


@construct(Truth)
def has_written(scope: Scope, node: NodeIndex, day: Number, number: Number) -> bool:
    return number(scope) in scope[node].diary[Digit(day(scope))]


@construct(Truth)
def is_guest(scope: Scope, node: NodeIndex, key: NodeIndex, number: Number) -> bool:
    return number(scope) in scope[node].guests[scope[key]]


@construct(Truth)
def has_fewer_guests(scope: Scope, node: NodeIndex, key: NodeIndex, other_key: NodeIndex) -> bool:
    """Compares two sets of a table."""
    return scope[node].guests[scope[key]] < scope[node].guests[scope[other_key]]


@construct(Truth)
def has_seen(scope: Scope, node: NodeIndex, number: Number) -> bool:
    return ("number", number(scope)) in scope[node].seen


@construct(Truth)
def is_marked(scope: Scope, node: NodeIndex, number: Number) -> bool:
    return number(scope) in scope[node].marks


@construct(Truth)
def is_queued(scope: Scope, node: NodeIndex, number: Number) -> bool:
    return ("later", number(scope)) in scope[node].queue


@construct(Truth)
def has_voted(scope: Scope, node: NodeIndex, key: NodeIndex) -> bool:
    return scope[key] in scope[node].votes


@construct(Truth)
def is_shelved(scope: Scope, node: NodeIndex, key: Number, number: Number) -> bool:
    """Raises KeyError if there is no such shelf."""
    return number(scope) in scope[node].shelves[key(scope)]


@construct(Truth)
def notes_as(scope: Scope, node: NodeIndex, other: NodeIndex) -> bool:
    return scope[node].notes == scope[other].notes


@construct(Truth)
def has_friend(scope: Scope, node: NodeIndex, other: NodeIndex) -> bool:
    return scope[other] in scope[node].friends


@construct(Truth)
def has_all_friends(scope: Scope, node: NodeIndex) -> bool:
    return scope[node].friends == set(scope.nodes)


@construct(Truth)
def has_friends_within(scope: Scope, node: NodeIndex, other_key: NodeIndex) -> bool:
    return scope[node].friends <= scope[other_key].friends


@construct(Truth)
def has_quorum(scope: Scope, node: NodeIndex) -> bool:
    """Looks a set variable up in a built-in set."""
    return scope[node].marks in {frozenset((0, 1)), frozenset((1,))}


@construct(Truth)
def is_up(scope: Scope, node: NodeIndex) -> bool:
    return scope[node].up


@construct(Truth)
def is_sent(scope: Scope, kind: Kind, src: NodeIndex, dst: NodeIndex, value: Number) -> bool:
    expected = message(kind, value(scope), src=scope[src], dst=scope[dst])
    return expected in scope.model.in_flight(MESSAGES[kind])


@construct(Truth)
def both(scope: Scope, left: Truth, right: Truth) -> bool:
    return left(scope) and right(scope)


@construct(Truth)
def either(scope: Scope, left: Truth, right: Truth) -> bool:
    return left(scope) or right(scope)


@construct(Truth)
def trap(scope: Scope, condition: Truth, variant: Literal[0, 1]) -> bool:
    """Raises an exception, as a bug in an action, property or mapping would."""
    if condition(scope):
        raise (ArithmeticError, SystemExit)[variant]("generated")
    return False


@construct(Truth)
def negation(scope: Scope, condition: Truth) -> bool:
    return not condition(scope)


# -- statements


@construct(Effect)
def guard(scope: Scope, condition: Truth) -> None:
    require(condition(scope))


@construct(Effect)
def assign(scope: Scope, node: NodeIndex, name: Plain, value: Number) -> None:
    setattr(scope[node], name, value(scope))


@construct(Effect)
def assign_turn(scope: Scope, value: Number) -> None:
    scope.model.turn = value(scope)


@construct(Effect)
def assign_entry(scope: Scope, node: NodeIndex, key: NodeIndex, value: Number) -> None:
    scope[node].row[scope[key]] = value(scope)


@construct(Effect)
def assign_page(scope: Scope, node: NodeIndex, number: Number, value: Number) -> None:
    scope[node].ledger[Digit(number(scope))] = value(scope)


@construct(Effect)
def count(scope: Scope, node: NodeIndex, name: Counted, amount: Literal[-1, 1, 2]) -> None:
    getattr(scope[node], name).add(amount)


@construct(Effect)
def acknowledge(scope: Scope, node: NodeIndex, key: NodeIndex, limit: Constant) -> None:
    if scope[node].acks[scope[key]] <= limit:
        scope[node].acks[scope[key]] += 1


@construct(Effect)
def write(scope: Scope, node: NodeIndex, day: Number, number: Number) -> None:
    """Appends a number that is not yet in the list."""
    page = scope[node].diary[Digit(day(scope))]
    if number(scope) not in page:
        page.append(number(scope))


@construct(Effect)
def invite(scope: Scope, node: NodeIndex, key: NodeIndex, number: Number) -> None:
    scope[node].guests[scope[key]].add(Digit(number(scope)))


@construct(Effect)
def invite_others(scope: Scope, node: NodeIndex, key: NodeIndex, number: Number) -> None:
    """Assigns a set of a table."""
    scope[node].guests[scope[key]] = {Digit(0), Digit(1), Digit(2)} - {number(scope)}


@construct(Effect)
def spread(scope: Scope, node: NodeIndex, day: Number, number: Number) -> None:
    scope[node].rumours[Digit(day(scope))] |= {("new", number(scope))}


@construct(Effect)
def forget(scope: Scope, node: NodeIndex, day: Number) -> None:
    scope[node].rumours[Digit(day(scope))].clear()


@construct(Effect)
def recount(scope: Scope, node: NodeIndex, name: Counted, value: Number) -> None:
    getattr(scope[node], name).reset(value(scope))


@construct(Effect)
def see(scope: Scope, node: NodeIndex, number: Number) -> None:
    scope[node].seen.add(("number", number(scope)))


@construct(Effect)
def unsee(scope: Scope, node: NodeIndex, number: Number) -> None:
    scope[node].seen.discard(("number", number(scope)))


@construct(Effect)
def note(scope: Scope, node: NodeIndex, number: Number, limit: Literal[1, 2]) -> None:
    """Appends a number, and keeps only the newest items."""
    scope[node].notes.append(number(scope))
    del scope[node].notes[:-limit]


@construct(Effect)
def change_note(scope: Scope, node: NodeIndex, number: Number) -> None:
    scope[node].notes[-1] = number(scope)


@construct(Effect)
def join_queue(scope: Scope, node: NodeIndex, number: Number) -> None:
    require(len(scope[node].queue) < 3)
    scope[node].queue.append(("later", number(scope)))


@construct(Effect)
def leave_queue(scope: Scope, node: NodeIndex) -> None:
    """Raises IndexError if the deque is empty."""
    scope.numbers.insert(0, scope[node].queue.popleft()[1])


@construct(Effect)
def exchange_notes(scope: Scope, node: NodeIndex, other: NodeIndex) -> None:
    scope[node].notes, scope[other].notes = scope[other].notes, scope[node].notes


@construct(Effect)
def vote(scope: Scope, node: NodeIndex, key: NodeIndex, number: Number) -> None:
    scope[node].votes[scope[key]] = number(scope)


@construct(Effect)
def withdraw(scope: Scope, node: NodeIndex, key: NodeIndex) -> None:
    scope[node].votes.pop(scope[key], None)


@construct(Effect)
def copy_votes(scope: Scope, node: NodeIndex, other: NodeIndex) -> None:
    scope[node].votes = dict(scope[other].votes)


@construct(Effect)
def shelve(scope: Scope, node: NodeIndex, key: Number, number: Number) -> None:
    """Changes a list in a dict."""
    shelf = scope[node].shelves.setdefault(key(scope), [])
    shelf.append(number(scope))
    del shelf[:-2]


@construct(Effect)
def touch(scope: Scope, node: NodeIndex, key: Number) -> None:
    name = key(scope)
    scope[node].recent[name] = 0
    scope[node].recent.move_to_end(name)


@construct(Effect)
def mark(scope: Scope, node: NodeIndex, number: Number) -> None:
    scope[node].marks |= {Digit(number(scope))}


@construct(Effect)
def meet(scope: Scope, node: NodeIndex, other: NodeIndex) -> None:
    scope[node].friends.add(scope[other])


@construct(Effect)
def part(scope: Scope, node: NodeIndex, other: NodeIndex) -> None:
    scope[node].friends.discard(scope[other])


@construct(Effect)
def imitate(scope: Scope, node: NodeIndex, other: NodeIndex) -> None:
    """Assigns a whole set."""
    scope[node].friends = set(scope[other].friends)


@construct(Effect)
def empty(scope: Scope, node: NodeIndex, name: Container) -> None:
    getattr(scope[node], name).clear()


@construct(Effect)
def send(scope: Scope, kind: Kind, src: NodeIndex, dst: NodeIndex, value: Number) -> None:
    scope[src].send(scope[dst], message(kind, value(scope)))


@construct(Effect)
def broadcast(scope: Scope, kind: Kind, src: NodeIndex, value: Number) -> None:
    scope[src].broadcast(message(kind, value(scope)))


@construct(Effect)
def operate(scope: Scope, node: NodeIndex, function: Function, value: Number) -> None:
    """Invokes an operation, or completes the pending one."""
    cell = scope[node]
    if cell.pending:
        respond(cell, value(scope))
    else:
        invoke(cell, function, value(scope) if function == "write" else None)
    cell.pending = not cell.pending


@construct(Effect)
def give_up(scope: Scope, node: NodeIndex, has_failed: Literal[False, True]) -> None:
    """Fails or abandons the pending operation."""
    if scope[node].pending:
        (fail if has_failed else abandon)(scope[node])
        scope[node].pending = False


@construct(Effect)
def pick(scope: Scope, options: tuple[Number, ...]) -> None:
    """Chooses a number; without options, the step is disabled."""
    scope.numbers.insert(0, choose([option(scope) for option in options]))


@construct(Effect)
def branch(scope: Scope, condition: Truth, then: Block, otherwise: Block) -> None:
    run(then if condition(scope) else otherwise, scope)


@construct(Effect)
def compare_with_copy(scope: Scope, node: NodeIndex, is_deep: Literal[False, True], body: Block) -> None:
    """Copies a node, runs a block, and then reads the copy and stores it."""
    old = deepcopy(scope[node]) if is_deep else copy(scope[node])
    run(body, scope)
    scope.model.turn = (old.kept + len(old.marks) + len(old.notes)) % 3
    scope[node].friends.add(old)


def run(block: Block, scope: Scope) -> None:
    for effect in block:
        effect(scope)
