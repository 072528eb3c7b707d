"""Oracle for the delivery levels of queues: a search for an execution of a broker that explains the calls.

A call has the fields of `benchmarks.detection.queues.broker.Call`. The search tries each order that real time
allows, each message that a take may have got, and each delivery of its process that a settlement may mean. A
call that timed out leaves an effect behind, which may happen at any later step. A delivery may expire at any
time, so a take may also get a message that is delivered.

A level holds if a broker that keeps it explains the calls. For at-least-once, every message must also end as
acknowledged. If none is missed by the drain, but some is still ready or delivered, the verdict is undecided.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, NamedTuple

READY, MISSED, ACKNOWLEDGED = -1, -2, -3
"""The states of a message, besides the number of the call that holds it. The drain has missed a ready one."""
MAX_STATES = 5000
TOO_LARGE = "too large"
"""In place of a verdict, if the search has more states."""


class Message(NamedTuple):
    key: Any
    value: Any
    state: int = READY
    is_owed: bool = True
    """Whether a client knows that it exists."""


class Delivery(NamedTuple):
    take: int
    message: int
    tag: Any = None


class State(NamedTuple):
    done: frozenset[int] = frozenset()
    messages: frozenset[tuple[int, Message]] = frozenset()
    """Each has the number of the call that made it."""
    deliveries: frozenset[Delivery] = frozenset()
    """Those that no settlement has closed."""
    delayed: frozenset[tuple[int, Delivery | None]] = frozenset()
    """The calls that timed out and have had no effect yet; for a settlement, with its delivery."""

    def put(self, number: int, message: Message) -> State:
        return self._replace(messages=frozenset((dict(self.messages) | {number: message}).items()))


def decide(calls: list[Any], *, is_whole: bool = False) -> dict[str, str]:
    """Return the verdict of each level. With `is_whole`, the drain has waited for open deliveries."""
    takes = [call for call in calls if call.function == "dequeue" and call.outcome == "ok"]
    acks = [call for call in calls if call.function == "ack" and call.outcome == "ok"]
    has_put = any(call.function == "enqueue" and call.outcome == "ok" for call in calls)
    has_delivery = any(take.result is not None for take in takes)
    is_tested = {
        "at-least-once": has_put and has_delivery,
        "at-most-once": has_delivery,
        "durable-acks": any(ack.returned < take.invoked for ack in acks for take in takes),
    }
    verdicts = {level: Search(calls, level, is_whole).decide() for level in is_tested}
    both = {verdicts["at-least-once"], verdicts["at-most-once"]}
    verdicts["exactly-once"] = next(
        one for one in ("violated", TOO_LARGE, "undecided", "holds") if one in both
    )
    is_tested["exactly-once"] = has_delivery
    # A failed put tests that its message is not delivered.
    if takes and not has_put and any(call.function == "enqueue" and call.outcome == "fail" for call in calls):
        is_tested["at-most-once"] = is_tested["exactly-once"] = True
    return {
        level: "undecided" if verdict == "holds" and not is_tested[level] else verdict
        for level, verdict in verdicts.items()
    }


def find_drains(calls: list[Any]) -> set[int]:
    """Return the last empty take of each queue, unless it is not final and a later take got a message."""
    drains = set()
    for key in {call.key for call in calls}:
        takes = [call for call in calls if (call.function, call.outcome, call.key) == ("dequeue", "ok", key)]
        empty = [take for take in takes if take.result is None]
        if final := [take for take in empty if take.is_final]:
            drains.add(calls.index(final[-1]))
        elif empty and not any(
            take.result is not None and take.invoked > empty[-1].returned for take in takes
        ):
            drains.add(calls.index(empty[-1]))
    return drains


class Search:
    def __init__(self, calls: list[Any], level: str, is_whole: bool) -> None:
        self.calls, self.level, self.is_whole = calls, level, is_whole
        self.has_acks = any(call.function in ("ack", "nack") for call in calls)
        self.drains = find_drains(calls)
        self.earlier = [
            {number for number, other in enumerate(calls) if other.returned < call.invoked} for call in calls
        ]

    def decide(self) -> str:
        verdict, seen, stack = "violated", set(), [State()]
        while stack:
            if (state := stack.pop()) in seen:
                continue
            seen.add(state)
            if len(seen) > MAX_STATES:
                return TOO_LARGE
            if len(state.done) == len(self.calls):
                ends = {message.state for _, message in state.messages if message.is_owed}
                if self.level != "at-least-once" or ends <= {ACKNOWLEDGED}:
                    return "holds"
                if MISSED not in ends:
                    verdict = "undecided"
            for number, delivery in state.delayed:
                stack += self.apply(
                    state._replace(delayed=state.delayed - {(number, delivery)}), number, delivery
                )
            for number in range(len(self.calls)):
                if number not in state.done and self.earlier[number] <= state.done:
                    stack += self.start(state._replace(done=state.done | {number}), number)
        return verdict

    def start(self, state: State, number: int) -> Iterator[State]:
        call = self.calls[number]
        if call.function == "crash":
            kept = (one for one in state.deliveries if self.calls[one.take].process != call.process)
            yield state._replace(deliveries=frozenset(kept))
            return
        choices = self.choose(state, number) if call.function in ("ack", "nack") else [(state, None)]
        for chosen, delivery in choices:
            if call.outcome == "ok":
                yield from self.apply(chosen, number, delivery)
            elif call.outcome == "info" and (call.function == "enqueue" or self.level == "at-least-once"):
                yield chosen._replace(delayed=chosen.delayed | {(number, delivery)})
            else:  # it failed, or its effect could only remove messages, which no other level needs
                yield chosen

    def choose(self, state: State, number: int) -> Iterator[tuple[State, Delivery]]:
        """Yield each delivery that a settlement may mean. A delivery keeps the tag that was used for it."""
        call = self.calls[number]
        for delivery in state.deliveries:
            take = self.calls[delivery.take]
            if take.process != call.process or call.key not in (None, take.key):
                continue
            if call.has_tag:
                # Tags begin again after a reconnect, but only with a new delivery.
                uses = [
                    one
                    for one in self.calls[:number]
                    if (one.process, one.argument) == (call.process, call.argument)
                ]
                is_new = not uses or take.invoked > uses[-1].invoked
                fits = delivery.tag == call.argument or (delivery.tag is None and is_new)
            else:
                fits = call.argument in (None, take.result)
            if fits:
                tagged = delivery._replace(tag=call.argument if call.has_tag else None)
                kept = set() if call.outcome == "ok" else {tagged}
                yield state._replace(deliveries=state.deliveries - {delivery} | kept), delivery

    def apply(self, state: State, number: int, delivery: Delivery | None) -> Iterator[State]:
        call = self.calls[number]
        if call.function == "enqueue":
            yield from self.enqueue(state, number)
        elif delivery is not None:
            message = dict(state.messages)[delivery.message]
            if call.function == "ack":
                message = message._replace(state=ACKNOWLEDGED)
            elif message.state == delivery.take:
                message = message._replace(state=READY)
            yield state.put(delivery.message, message)
        elif call.outcome == "ok" and call.result is None:
            yield self.drain(state, call) if number in self.drains else state
        else:
            yield from self.deliver(state, number)

    def enqueue(self, state: State, number: int) -> Iterator[State]:
        call = self.calls[number]
        yield state.put(number, Message(call.key, call.argument, is_owed=call.outcome == "ok"))
        # The broker may recognise the retry of a put that timed out.
        for earlier in reversed(range(number)):
            other = self.calls[earlier]
            if other.outcome != "fail" and other.function == "enqueue":
                if (other.process, other.key, other.argument) != (call.process, call.key, call.argument):
                    continue
                if other.outcome == "ok":
                    break
                if call.outcome == "ok" and (message := dict(state.messages).get(earlier)):
                    yield state.put(earlier, message._replace(is_owed=True))

    def drain(self, state: State, call: Any) -> State:
        for number, message in state.messages:
            is_due = message.state == READY
            if message.state >= 0 and self.is_whole:
                holder = self.calls[message.state]
                is_due = not holder.is_final and holder.process != call.process
            if message.key == call.key and is_due:
                state = state.put(number, message._replace(state=MISSED))
        return state

    def deliver(self, state: State, take: int) -> Iterator[State]:
        call = self.calls[take]
        is_seen = call.outcome == "ok"
        fitting = [
            (number, message)
            for number, message in state.messages
            if message.key == call.key and (not is_seen or message.value == call.result)
        ]
        is_sent = any(
            (put.function, put.key, put.argument) == ("enqueue", call.key, call.result)
            for put in self.calls
            if put.outcome != "fail" and put.invoked < call.returned
        )
        # Only at-most-once forbids a message that was never sent.
        if is_seen and not is_sent and not fitting and self.level != "at-most-once":
            fitting = [(take, Message(call.key, call.result))]
        for number, message in fitting:
            if self.level == "at-most-once" and message.state not in (READY, MISSED):
                continue
            if self.level == "durable-acks" and self.has_acks and message.state == ACKNOWLEDGED:
                continue
            if message.state == MISSED and not is_seen:
                continue
            stays = message.state == ACKNOWLEDGED or not self.has_acks or self.level == "at-most-once"
            changed = Message(
                call.key, message.value, ACKNOWLEDGED if stays else take, message.is_owed or is_seen
            )
            opened = {Delivery(take, number)} if is_seen and self.has_acks else set()
            yield state.put(number, changed)._replace(deliveries=state.deliveries | opened)
