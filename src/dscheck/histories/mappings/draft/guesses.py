"""The guesses that a draft is written from."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from dscheck.histories.mappings.draft.sample import Field, Sample
from dscheck.specifications.functions import Function
from dscheck.specifications.meanings import match_functions

Source = Field | tuple[Field, ...] | Mapping[str, Field]
"""The field that a value comes from, or the fields of the items of a tuple or a dict."""


class Condition(NamedTuple):
    """A field that makes a write a compare-and-set."""

    function: str
    field: Field
    is_expected_value: bool
    """Whether the field holds the expected value. If not, it says that the key must be absent."""
    result: Field | None
    is_confirmed: bool
    """False if too few cells are values of their key, so that they may be versions."""


class Reply(NamedTuple):
    """A field of results that holds the errors too."""

    field: Field
    marker: Field
    """The field that distinguishes errors from results: a log level, or else `field` itself."""
    failures: list[str]
    """The texts of the marker in the records of errors."""


class Messages(NamedTuple):
    """The field with the list that a poll of a log returns, and two names in each of its objects."""

    field: Field
    offset: str
    value: str


class Statement(NamedTuple):
    """Code that puts a field of a store's log into the argument or the result."""

    field: Field
    functions: tuple[str, ...]
    code: str
    """It uses the variable `cell`. Without code, the user has to fill the line."""
    question: str
    """Empty if the role of the field is certain."""


@dataclass
class Store:
    """What the log of a `versioned-kv` has beyond keys and values."""

    commands: dict[str, str]
    """The command, such as `setnx`, of each text of the function's field."""
    fields: dict[str, Field]
    """By their roles in a table."""
    statements: list[Statement] = field(default_factory=list)
    creating: list[str] = field(default_factory=list)
    """The texts of the commands that write only if the key is absent."""
    ttl_seconds: float = 1
    """The unit of the time to live."""
    options: dict[str, Any] = field(default_factory=lambda: {"datatype": "versioned-kv"})
    """For `@mapping`."""


def choose_field(fields: Iterable[Field], score: Callable[[Field], Any]) -> Field | None:
    """Return the field with the highest score, and of several the least deeply nested one.

    A score is a number, a Boolean, or a tuple of criteria, the most important first. A false score, such as
    (), rules a field out.
    """
    ranks = {one: (points, -len(one.path)) for one in fields if (points := score(one))}
    return max(ranks, key=lambda one: ranks[one], default=None)


@dataclass
class Guesses:
    """The meaning of a sample's fields, as far as it has been guessed."""

    sample: Sample
    store: Store | None = None
    datatype: str | None = None
    """The data type that the user has named, or that the functions alone would not show."""
    roles: dict[str, Field] = field(default_factory=dict)
    """The fields of the function, the event, and the keywords of `Op`, `Invoke` and `Return`."""
    function_names: dict[str, str] = field(default_factory=dict)
    """The function that each text of the function's field stands for."""
    choices: dict[str, str] = field(default_factory=dict)
    """For each text whose function does not fit the others, a comment on what it may be."""
    meanings: dict[str, Function] = field(default_factory=dict)
    call_words: list[str] = field(default_factory=list)
    """The texts of the event's field that mark an invocation."""
    return_words: list[str] = field(default_factory=list)
    outcomes: dict[str, str] = field(default_factory=dict)
    """The meanings of the texts of the outcome's field, unless a table would read them as they are."""
    calls: list[int] = field(default_factory=list)
    """For each operation, the record with its function and argument."""
    returns: list[int] = field(default_factory=list)
    """For each operation, the record with its result: the same one, unless the records are events."""
    intervals: list[tuple[float, float]] = field(default_factory=list)
    """For each operation, its start and its end; without times, the positions of its records."""
    units: dict[str, str] = field(default_factory=dict)
    arguments: dict[str, Source] = field(default_factory=dict)
    """The source of each function's argument."""
    results: dict[str, Field] = field(default_factory=dict)
    flags: dict[str, bool | None] = field(default_factory=dict)
    """The meanings of the results that say yes or no in other words than true and false; None if unknown."""
    flag_functions: list[str] = field(default_factory=list)
    """The functions with such results."""
    token: tuple[str, Field] | None = None
    """The function that acquires a lock, and the field of its fencing token."""
    has_lost_returns: bool = False
    """Whether a client may make its next call without a record of a return."""
    condition: Condition | None = None
    reply: Reply | None = None
    messages: Messages | None = None
    marks: list[Field] = field(default_factory=list)
    """The fields that only operations have. A record with none of them and no known function is no call."""
    skipped: list[int] = field(default_factory=list)
    """The records that are passed over by the text of their function, since the marks do not suffice."""
    copies: list[Field] = field(default_factory=list)
    """The unused fields that repeat a used one."""
    may_have_priorities: bool = False
    """Whether the names of a queue's functions are also those of a priority queue."""
    has_only_existence: bool = False
    """Whether the functions are HTTP's methods, and the log shows only which objects exist."""
    questions: list[str] = field(default_factory=list)
    """The guesses that the user should confirm. They become comments in the draft."""
    unanswered: list[str] = field(default_factory=list)
    """The questions on which the sample has too little evidence for any verdict."""

    @property
    def functions(self) -> list[str]:
        """The function of each operation."""
        if "function" not in self.roles:
            return ["txn"] * len(self.calls)
        return [self.function_names[text] for text in self.roles["function"].at(self.calls)]

    def iter_operations(self) -> Iterator[tuple[str, int, int]]:
        """Yield the function of each operation, the record of its call, and the record of its return."""
        return zip(self.functions, self.calls, self.returns, strict=True)

    def add_question(self, question: str, *, is_evident: bool) -> None:
        """Ask the user to confirm a guess. Unless it is evident, the draft gives no verdict until then."""
        if is_evident:
            self.questions.append(question)
        else:
            self.unanswered.append(question)

    def fit(self, datatype: str) -> bool:
        """Return whether a data type has all the functions."""
        names = set(self.function_names.values())
        return bool(names) and len(match_functions(names, datatype)) == len(names)

    def iter_value_fields(self) -> Iterator[Field]:
        """Yield the fields of the arguments and the results."""
        for source in (*self.arguments.values(), *self.results.values()):
            if isinstance(source, Field):
                yield source
            else:
                yield from source.values() if isinstance(source, Mapping) else source

    def list_free(self) -> list[Field]:
        """Return the fields that have no meaning yet."""
        taken = [*self.roles.values(), *self.iter_value_fields()]
        if self.store:
            taken += self.store.fields.values()
        if self.condition:
            taken += filter(None, (self.condition.field, self.condition.result))
        return [one for one in self.sample.fields if not one.is_split and not any(map(one.overlaps, taken))]

    def assign(self, role: str, score: Callable[[Field], Any]) -> Field | None:
        """Give a role to the free field with the highest score, unless all scores are false."""
        if best := choose_field(self.list_free(), score):
            self.roles[role] = best
        return self.roles.get(role)
