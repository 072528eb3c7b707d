"""Traces as plain data: steps and their effects, with all values formatted as Python source text.

A `Trace` has the variables of its first state, and each `Step` has only its changes. It needs no model, so it
can be stored as JSON and read again. A change of a large value prints only the difference:

    >>> print(Change("term", "1", "2"))
    term: 1 => 2
    >>> print(Change("log", "('a',)", "('a', 'b')"))
    log += ('b',)
    >>> print(Change("next", "{s1: 1, s2: 1}", "{s1: 1, s2: 2}"))
    next[s2]: 1 => 2
"""

from collections import deque
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import asdict, astuple, dataclass, field, replace
from typing import Any

from dscheck.checker.notation.processes.calls import LOST_REPLY, NO_FAULT
from dscheck.checker.traces.changes import format_change
from dscheck.checker.traces.itf_values import EncodedValues
from dscheck.common.option_names import format_option
from dscheck.common.options import OptionError
from dscheck.common.spelling import suggest

Shown = str | tuple[str, ...]
"""The text of a variable, or the lines of a listing."""


@dataclass(frozen=True, slots=True)
class Change:
    """The change of one variable in a step."""

    variable: str
    before: str
    after: str
    summary: str = field(default="", compare=False, repr=False)
    """The text to print, if the creator already knows it. That saves parsing the values of a large dict.

    JSON does not keep it.
    """

    def __str__(self) -> str:
        return self.summary or format_change(self.variable, self.before, self.after)


@dataclass(frozen=True, slots=True)
class ListingChange:
    """The change of one listing of a service in a step; see listings.py."""

    name: str
    """``db1.rows('users')``."""
    lines: tuple[str, ...] | None
    """Its content after the step; None if the service no longer has it."""
    notes: tuple[str, ...] = ()
    """What reports print for the step. It is empty if the step's call says enough."""

    def to_json(self) -> dict[str, Any]:
        lines = None if self.lines is None else list(self.lines)
        return {"name": self.name, "lines": lines, "notes": list(self.notes)}

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> ListingChange:
        return cls(
            data["name"], None if data["lines"] is None else tuple(data["lines"]), tuple(data["notes"])
        )


_VERBS = {"invoke": "invokes", "respond": "gets", "abandon": "gives up", "fail": "fails"}


@dataclass(frozen=True, slots=True)
class OperationEvent:
    """The invocation or completion of a client operation."""

    event: str
    """invoke; respond; abandon, after which the outcome is unknown; or fail, which means no effect."""
    process: str
    text: str
    """The call for invoke, the result for respond; otherwise empty."""
    on: str = ""
    """The object, if the model has several."""

    def __str__(self) -> str:
        text = f"{self.process} {_VERBS[self.event]} {self.text}".rstrip()
        return f"{text} on {self.on}" if self.on else text


@dataclass(frozen=True, slots=True)
class TraceMessage:
    """A message with its source and destination."""

    body: str
    """``Vote(term=1, granted=True)``."""
    src: str
    dst: str

    def __str__(self) -> str:
        return f"{self.body} {self.src}->{self.dst}"


@dataclass(frozen=True, slots=True)
class SourceLine:
    """A statement that a process has run."""

    place: str
    """``line 12``, or ``shop.py:12`` in another file than that of the process."""
    text: str
    location: tuple[str, int] | None = field(default=None, compare=False, repr=False)
    """Its file and line. JSON does not keep them."""

    def __str__(self) -> str:
        return f"{self.place}: {self.text}"


@dataclass(frozen=True, slots=True)
class TraceCall:
    """A call of a node's method by a process."""

    node: str
    request: str
    """``put('k', 1)``."""
    result: str = ""
    """Empty for None, or if the method has not returned."""
    error: str = ""
    """The exception that the method has raised."""
    fault: str = ""
    """``the reply is lost``, or the like."""
    is_remote: bool = False
    """Whether it is a step of its own."""

    @property
    def has_run(self) -> bool:
        return self.fault in ("", repr(LOST_REPLY))

    @property
    def reply(self) -> str:
        if self.error:
            return f"raises {self.error}"
        return f"-> {self.result}" if self.result else ""

    def __str__(self) -> str:
        text = f"{self.node}.{self.request} {self.reply}".rstrip()
        return f"{text}, but {self.fault}" if self.fault else text


@dataclass(frozen=True, slots=True)
class Step:
    """One step of a trace, with its effects."""

    label: str
    """The action with its arguments: ``on_vote(s2) Vote(term=1, granted=True) s1->s2``."""
    kind: str = "action"
    """action, receive or fault."""
    name: str = ""
    """The method of the model, or the fault: crash, restart, lose, duplicate, partition, heal."""
    actor: str = ""
    """The node that acts, receives or crashes; empty for steps of the model or the network."""
    message: TraceMessage | None = None
    """The message that it receives, duplicates or loses."""
    picks: tuple[int, ...] = ()
    """The index of the option that each `choose` took."""
    chosen: tuple[str, ...] = ()
    """The same options, formatted."""
    changes: tuple[Change, ...] = ()
    sent: tuple[TraceMessage, ...] = ()
    """Messages that are in flight after it and were not before."""
    removed: tuple[TraceMessage, ...] = ()
    """Messages that were in flight before it and are not after."""
    operations: tuple[OperationEvent, ...] = ()
    irrelevant: tuple[str, ...] | None = ()
    """The effects on which the violation does not depend, so that reports can fade them.

    ()              every effect may matter
    ("s1.term",)    the step matters, but not its change of s1.term; a message is listed by its text
    None            the whole step does not matter
    """
    others: tuple[str, ...] = ()
    """The nodes among its arguments, except `actor`."""
    place: str = ""
    """In a trace of `follow`: where the log, or the scenario written by hand, has this step."""
    encoded: EncodedValues = field(default=EncodedValues(), compare=False, repr=False)
    """The values of its arguments and effects, for the Informal Trace Format. JSON does not keep them."""
    printed: tuple[str, ...] = ()
    """The lines that it writes to standard output."""
    hidden: frozenset[str] = field(default=frozenset(), compare=False, repr=False)
    """The variables whose changes reports leave out. JSON has all changes."""
    source: tuple[SourceLine, ...] = ()
    """For a step of a process: the statements that it has run, apart from those of plain functions."""
    calls: tuple[TraceCall, ...] = ()
    accessed: tuple[str, ...] = ()
    """For a step of a process: the nodes whose variables it reads or writes, except `actor`."""
    internal: tuple[str, ...] = ()
    """The changed variables that only implement its calls, and that reports leave out."""
    is_local: bool = False
    """Whether it only runs a process up to a remote call, and accesses no variable."""
    process: str = ""
    """For a step of a process: its instance, as in ``work(w1)``."""
    listings: tuple[ListingChange, ...] = ()
    location: tuple[str, int] | None = field(default=None, compare=False, repr=False)
    """The file and first line of its method, if that is the model's own code. JSON does not keep them."""

    @property
    def shown_changes(self) -> list[Change]:
        return [change for change in self.changes if change.variable not in (*self.hidden, *self.internal)]

    @property
    def notes(self) -> list[str]:
        """What it has changed in services, in words."""
        return [note for change in self.listings if change.name not in self.hidden for note in change.notes]

    @property
    def shown_choices(self) -> list[str]:
        """A remote call shows its fault itself."""
        faults = {call.fault or repr(NO_FAULT) for call in self.calls if call.is_remote}
        return [option for option in self.chosen if option not in faults]

    @property
    def is_needed(self) -> bool:
        """Whether the violation may depend on this step, given what the later steps read."""
        return self.irrelevant is not None

    def is_irrelevant(self, effect: str) -> bool:
        """Return whether the violation does not depend on this variable or message of the step."""
        return self.irrelevant is None or effect in self.irrelevant

    def to_json(self) -> dict[str, Any]:
        """Return the step as JSON-compatible data."""
        return {
            "label": self.label,
            "kind": self.kind,
            "name": self.name,
            "actor": self.actor,
            "message": None if self.message is None else list(astuple(self.message)),
            "picks": list(self.picks),
            "chosen": list(self.chosen),
            "changes": [[change.variable, change.before, change.after] for change in self.changes],
            "sent": [list(astuple(message)) for message in self.sent],
            "gone": [list(astuple(message)) for message in self.removed],
            "operations": [list(astuple(event)) for event in self.operations],
            "beside": None if self.irrelevant is None else list(self.irrelevant),
            "others": list(self.others),
            "printed": list(self.printed),
            "source": [[line.place, line.text] for line in self.source],
            "calls": list(map(asdict, self.calls)),
            "accessed": list(self.accessed),
            "internal": list(self.internal),
            "is_local": self.is_local,
            "process": self.process,
            "listings": [change.to_json() for change in self.listings],
        }

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> Step:
        """Read the output of `to_json`."""
        return cls(
            label=data["label"],
            kind=data["kind"],
            name=data["name"],
            actor=data["actor"],
            message=None if data["message"] is None else TraceMessage(*data["message"]),
            picks=tuple(data["picks"]),
            chosen=tuple(data["chosen"]),
            changes=tuple(Change(*change) for change in data["changes"]),
            sent=tuple(TraceMessage(*message) for message in data["sent"]),
            removed=tuple(TraceMessage(*message) for message in data["gone"]),
            operations=tuple(OperationEvent(*event) for event in data["operations"]),
            irrelevant=None if data["beside"] is None else tuple(data["beside"]),
            others=tuple(data.get("others", ())),  # absent in older results
            printed=tuple(data.get("printed", ())),
            source=tuple(SourceLine(*line) for line in data.get("source", ())),
            calls=tuple(TraceCall(**call) for call in data.get("calls", ())),
            accessed=tuple(data.get("accessed", ())),
            internal=tuple(data.get("internal", ())),
            is_local=data.get("is_local", False),
            process=data.get("process", ""),
            listings=tuple(map(ListingChange.from_json, data.get("listings", ()))),
        )


@dataclass(frozen=True, slots=True)
class Trace:
    """A run of the model from an initial state."""

    start: Mapping[str, str]
    """Every variable of the initial state."""
    free: tuple[str, ...]
    """The variables that differ between initial states, because `setup` chooses them. Reports show these."""
    steps: tuple[Step, ...]
    nodes: tuple[str, ...] = ()
    """All nodes of the model, in declaration order."""
    budgets: tuple[str, ...] = ()
    """The variables that count how many more faults of a kind, such as crashes, may occur."""
    in_flight: tuple[TraceMessage, ...] = ()
    """Messages that are in flight at the start."""
    loop: int | None = None
    """For an infinite run (a lasso), the number of steps before its cycle; None for a finite run.

    If it equals `len(steps)`, the run stays in its last state forever.
    """
    encoded: EncodedValues = field(default=EncodedValues(), compare=False, repr=False)
    """The values of the initial state, for the Informal Trace Format. JSON does not keep them."""
    listings: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """The initial state of the services, as reports show it: the lines of each listing."""
    internal: tuple[str, ...] = ()
    """The private variables of the services, which reports replace by the listings."""

    def hide(self, names: Iterable[str]) -> Trace:
        """Return the trace without the changes of some variables in its reports; see `select_variables`."""
        later = (change.name for step in self.steps for change in step.listings)
        hidden = select_variables(names, [*self.start, *self.listings, *later])
        return replace(self, steps=tuple(replace(step, hidden=hidden) for step in self.steps))

    def states(self) -> Iterator[Mapping[str, str]]:
        """Yield the values of all variables at the start and after each step."""
        state = dict(self.start)
        yield state
        for step in self.steps:
            state = state | {change.variable: change.after for change in step.changes}
            yield state

    def shown_state(self, position: int | None = None) -> dict[str, Shown]:
        """Return the state after so many steps, or the last one, as reports show it.

        It has the lines of each listing, and the text of each variable that is not private to a service.
        """
        state: dict[str, Shown | None] = {**self.listings, **self.start}
        for step in self.steps[:position]:
            state.update((change.variable, change.after) for change in step.changes)
            state.update((change.name, change.lines) for change in step.listings)
        return {name: one for name, one in state.items() if one is not None and name not in self.internal}

    @property
    def shown_setup(self) -> dict[str, Shown]:
        """The `free` variables at the start. If a service has a private one, its listings replace that."""
        services = tuple(f"{name.partition('.')[0]}." for name in self.free if name in self.internal)
        listings = {name: lines for name, lines in self.listings.items() if name.startswith(services)}
        return listings | {name: self.start[name] for name in self.free if name not in self.internal}

    def messages(self) -> Iterator[tuple[TraceMessage, ...]]:
        """Yield the messages in flight at the start and after each step, the oldest first."""
        messages = list(self.in_flight)
        yield tuple(messages)
        for step in self.steps:
            for message in step.removed:
                if message in messages:  # older results lack `in_flight`
                    messages.remove(message)
            messages += step.sent
            yield tuple(messages)

    @property
    def in_flight_at_end(self) -> tuple[TraceMessage, ...]:
        return deque(self.messages(), maxlen=1)[0]

    @property
    def end(self) -> Mapping[str, str]:
        """Every variable of the last state."""
        return {
            **self.start,
            **{change.variable: change.after for step in self.steps for change in step.changes},
        }

    def to_json(self) -> dict[str, Any]:
        """Return the trace as JSON-compatible data."""
        return {
            "start": dict(self.start),
            "free": list(self.free),
            "steps": [step.to_json() for step in self.steps],
            "nodes": list(self.nodes),
            "budgets": list(self.budgets),
            "in_flight": [list(astuple(message)) for message in self.in_flight],
            "loop": self.loop,
            "listings": {name: list(lines) for name, lines in self.listings.items()},
            "internal": list(self.internal),
        }

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> Trace:
        """Read the output of `to_json`."""
        steps = tuple(Step.from_json(step) for step in data["steps"])
        return cls(
            start=dict(data["start"]),
            free=tuple(data["free"]),
            steps=steps,
            nodes=tuple(data["nodes"]),
            budgets=tuple(data["budgets"]),
            in_flight=tuple(TraceMessage(*message) for message in data.get("in_flight", ())),
            loop=data.get("loop"),  # absent in older results
            listings={name: tuple(lines) for name, lines in data.get("listings", {}).items()},
            internal=tuple(data.get("internal", ())),
        )


def select_variables(names: Iterable[str], variables: Collection[str]) -> frozenset[str]:
    """`s1.next[s2]` is selected by that name, by `s1.next` and by `next`. Raises OptionError."""
    by_name: dict[str, list[str]] = {}
    for variable in variables:
        whole = variable.partition("[")[0].partition("(")[0]
        for name in (whole.rpartition(".")[2], whole, variable):
            by_name.setdefault(name, []).append(variable)
    selected = []
    for name in [names] if isinstance(names, str) else names:
        if name not in by_name:
            raise OptionError(
                f"{format_option('hide')}: there is no variable {name!r}. {suggest(name, by_name)}"
            )
        selected += by_name[name]
    return frozenset(selected)


def list_lines(value: Shown | None) -> tuple[str, ...]:
    """Return at least one line. None stands for a listing that the state lacks."""
    if isinstance(value, tuple):
        return value or ("none",)
    return (value or "",)


def format_shown(value: Shown | None, separator: str = "\n") -> str:
    return separator.join(list_lines(value))


def format_call(step: Step) -> str:
    """Return the label of a step without its message, which a diagram shows separately."""
    return step.label if step.message is None else step.label.removesuffix(f" {step.message}")
