"""The calls that clients make on the object under test, and the record of each call.

>>> program = [[("put", "a", 1), ("__len__",)], [("take", Keywords(amount=2))]]
>>> [[format_call(call) for call in calls] for calls in program]
[["put('a', 1)", 'len(obj)'], ['take(amount=2)']]

A few names, such as `ENTER` and `ITERATE`, stand for statements instead of methods.
"""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from dscheck.testing.scheduling.call_inputs import Reading

MethodCall = tuple[Any, ...]
"""A method name and its arguments, as in `("put", "a", 1)`, or an attribute name, as in `("size",)`."""

Program = Sequence[Sequence[MethodCall]]


class ProgramWithSetup(list[Sequence[MethodCall]]):
    def __init__(self, clients: Program, setup: Sequence[MethodCall]) -> None:
        super().__init__(clients)
        self.setup = setup


def get_setup(program: Program) -> Sequence[MethodCall]:
    return program.setup if isinstance(program, ProgramWithSetup) else ()


class _Last:
    def __repr__(self) -> str:
        return "LAST"


LAST: Final = _Last()
"""A placeholder argument for the client's last result other than None, such as a connection to release."""


class Keywords(dict[str, Any]):
    """Keyword arguments, as the last item of a call: `("take", Keywords(amount=1))`."""

    def __repr__(self) -> str:
        return f"Keywords({', '.join(_format_keywords(self))})"


ENTER: Final = "__enter__"
"""The call that enters the object itself as a context manager, whether that is asynchronous or not."""
EXIT: Final = "__exit__"
"""The call that leaves the context manager which the client's previous call has entered."""
ITERATE: Final = "__iter__.run"
"""The call that loops over the object.

Its items are not compared, since an iterator need not show the object as it was at any one moment.
"""
AWAIT: Final = "__await__"
PASS_TIME: Final = "time passes"
"""In a setup, the call that moves the virtual clock, as in `("time passes", 60)`."""
IN_PLACE_OPERATORS: Final = ("__iadd__", "__isub__", "__imul__", "__ior__", "__iand__", "__ixor__")
SETTER: Final = ".setter"
"""The suffix of a call that assigns to a property, as in `("start.setter", 1)`."""


def split_call(call: MethodCall) -> tuple[str, list[Any], dict[str, Any]]:
    name, *arguments = call
    keywords = arguments.pop() if arguments and isinstance(arguments[-1], Keywords) else {}
    return name, arguments, keywords


def _format_keywords(keywords: Mapping[str, Any]) -> list[str]:
    return [f"{name}={value!r}" for name, value in keywords.items()]


@dataclass(eq=False)
class CallRecord:
    """One call of a client, with its timing and outcome.

    It has two kinds of time. The logical time orders invocations and completions. The virtual time is what
    the object's clocks show, and passes only when a sleep or timeout ends.
    """

    client: int
    index: int
    """The position of the call in the client's program. An `EXIT` has that of the call that entered."""
    call: MethodCall
    invoked: int
    """The logical time of the invocation, counted in events."""
    start_time: float = 0.0
    """The virtual time of the invocation, in seconds."""
    end_time: float = 0.0
    """The virtual time of the completion, in seconds."""
    completed: int | None = None
    """The logical time of the completion, or None if the call blocks forever."""
    choice_count: int = 0
    """How many choices of what runs next the scheduler had made when the call completed."""
    outcome: Any = None
    """An immutable snapshot of the result, or the name of the exception's class."""
    outcome_text: str = ""
    result: Any = None
    error: BaseException | None = None
    was_cancelled: bool = False
    """A cancelled call is indeterminate: it may or may not have taken effect."""
    is_still_waiting: bool = False
    """Whether the call was still waiting when the run was ended because too many timers had expired.

    Such a call may be slow, and need not be blocked forever.
    """
    exits_at_once: bool = False
    """Whether a context manager that the call enters is left within the same call.

    This is set in the replay of a cancelled call, since the original has no `EXIT` that would leave it.
    """
    readings: Sequence[Reading] = ()
    delays: tuple[Reading, ...] = ()
    """The readings that a replay of the call waits for, so that it measures the same durations."""
    draws: int = 0
    instructions: frozenset[Hashable] = frozenset()
    """The bytecode instructions that the call has executed, if they were recorded."""

    @property
    def member(self) -> str:
        return self.call[0]  # type: ignore[no-any-return]

    @property
    def replay_key(self) -> tuple[object, ...]:
        """The fields that determine how a replay repeats the call. The first three identify it."""
        return (
            self.client,
            self.index,
            self.member,
            self.start_time,
            self.was_cancelled or self.exits_at_once,
            self.delays,
        )

    def overlaps(self, other: CallRecord) -> bool:
        pairs = ((self, other), (other, self))
        return all(first.completed is None or second.invoked < first.completed for first, second in pairs)

    def __str__(self) -> str:
        return (
            f"{format_call(self.call)} {self.outcome_text}" if self.outcome_text else format_call(self.call)
        )


def takes_result(call: MethodCall) -> bool:
    _, arguments, keywords = split_call(call)
    return any(value is LAST for value in (*arguments, *keywords.values()))


def format_call(call: MethodCall) -> str:
    name, arguments, keywords = split_call(call)
    texts = [*map(repr, arguments), *_format_keywords(keywords)]
    match name, texts:
        case "__call__", _:
            return f"obj({', '.join(texts)})"
        case "__enter__", []:
            return "with obj"
        case "__exit__", []:
            return "end of with"
        case "__getitem__", [key]:
            return f"[{key}]"
        case "__setitem__", [key, value]:
            return f"[{key}] = {value}"
        case "__delitem__", [key]:
            return f"del [{key}]"
        case "__contains__", [item]:
            return f"{item} in obj"
        case "__await__", []:
            return "await obj"
        case "time passes", [seconds]:
            return f"{seconds} s pass"
        case "__len__", []:
            return "len(obj)"
        case "__iter__.run", []:
            return "for _ in obj"
        case _, [value] if name.endswith(SETTER):
            return f"obj.{name.removesuffix(SETTER)} = {value}"
        case _:
            return f"{name}({', '.join(texts)})"
