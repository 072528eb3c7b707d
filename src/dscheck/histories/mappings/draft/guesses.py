"""`Guesses`: what is known so far about the fields of a log, from which a draft of a mapping is written.

    row  type    op   data
    0    invoke  get
    1    ok      get  5

These two records are one operation, so `call_rows` becomes [0] and `return_rows` [1]. `roles` gets the field
`op` as "function" and `type` as "event", and `results` gets the field `data` for "get".

A stage chooses among the fields that `list_unassigned` still has, usually by giving `assign` a function that
scores a field.
"""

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
    """The name of the plain write, such as `put`."""
    field: Field
    is_expected_value: bool
    """Whether the field holds the expected value. If not, it says that the key must be absent."""
    result: Field | None
    """The flag that says whether the write took effect, if the log has one."""
    is_confirmed: bool
    """False if too few of the field's cells are values of the same key. They may then be version numbers."""


class Reply(NamedTuple):
    """A field of results that holds the errors too."""

    field: Field
    marker: Field
    """The field that distinguishes errors from results: a log level, or else `field` itself."""
    failures: list[str]
    """The texts of the marker in the records of errors."""


class Messages(NamedTuple):
    """The field with the messages that a `poll` of the data type `log` returns, as a list of objects."""

    field: Field
    offset: str
    value: str


class Statement(NamedTuple):
    """A line of the draft that puts a field of a key-value store's log into the argument or the result."""

    field: Field
    functions: tuple[str, ...]
    code: str
    """Python code, in which `cell` is the field's value. If it is empty, the user has to write the line."""
    question: str
    """Empty if the role of the field is certain."""


@dataclass
class Store:
    """What the log of a `versioned-kv` has beyond keys and values."""

    commands: dict[str, str]
    """The command, such as `setnx`, of each text of the function's field."""
    fields: dict[str, Field]
    """The fields of the version, the conditions and so on, by roles such as `if_match`."""
    statements: list[Statement] = field(default_factory=list)
    creating: list[str] = field(default_factory=list)
    """The texts of the commands that write only if the key is absent."""
    ttl_seconds: float = 1
    """The unit of the log's times to live, in seconds."""
    options: dict[str, Any] = field(default_factory=lambda: {"datatype": "versioned-kv"})
    """The arguments of the draft's decorator `@mapping`."""


def choose_field(fields: Iterable[Field], score: Callable[[Field], Any]) -> Field | None:
    """Return the field with the highest score, and of several the least deeply nested one.

    A score is a number, a Boolean, or a tuple of criteria, the most important first. A false score, such as
    (), rules a field out.
    """
    ranks = {
        candidate: (points, -len(candidate.path)) for candidate in fields if (points := score(candidate))
    }
    return max(ranks, key=lambda candidate: ranks[candidate], default=None)


@dataclass
class Guesses:
    sample: Sample
    store: Store | None = None
    """Set if the log is that of a key-value store with versions, conditions or expiry."""
    datatype: str | None = None
    """The data type that the user has named, or that the functions alone would not show."""
    roles: dict[str, Field] = field(default_factory=dict)
    """The field of each role: "function", "event", or a keyword of `Op`, `Invoke` or `Return`."""
    function_names: dict[str, str] = field(default_factory=dict)
    """The function that each text of the function's field stands for."""
    choices: dict[str, str] = field(default_factory=dict)
    """For each text whose function does not fit the log's other functions, a comment on what it may mean."""
    meanings: dict[str, Function] = field(default_factory=dict)
    """For each function that a built-in data type has: what it takes, returns and does."""
    call_words: list[str] = field(default_factory=list)
    return_words: list[str] = field(default_factory=list)
    outcomes: dict[str, str] = field(default_factory=dict)
    """The meaning of each text of the outcome's field, such as "fail". Empty if all are known statuses."""
    call_rows: list[int] = field(default_factory=list)
    """For each operation, the record with its function and argument."""
    return_rows: list[int] = field(default_factory=list)
    """For each operation, the record with its result: the same one, unless the records are events."""
    intervals: list[tuple[float, float]] = field(default_factory=list)
    """For each operation, its start and its end; without times, the positions of its records."""
    units: dict[str, str] = field(default_factory=dict)
    """The options `time_unit` and `duration_unit` of `@mapping`."""
    arguments: dict[str, Source] = field(default_factory=dict)
    results: dict[str, Field] = field(default_factory=dict)
    flags: dict[str, bool | None] = field(default_factory=dict)
    """The truth value of each result that is a word for yes or no, such as "granted"; None if unknown."""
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
    """Fields that operations fill, but that other records, such as a start-up message, leave empty.

    The draft skips a record that has no known function and none of these fields.
    """
    skipped: list[int] = field(default_factory=list)
    """The rows without a known function that the draft skips by listing their texts.

    They have a mark or mention an error. If there are no `marks`, they are all rows without a known function.
    """
    copies: list[Field] = field(default_factory=list)
    """The unused fields that repeat a used one."""
    may_have_priorities: bool = False
    """Whether the names of a queue's functions are also those of a priority queue."""
    has_only_existence: bool = False
    """Whether the functions are HTTP's methods, and the log shows only which objects exist."""
    questions: list[str] = field(default_factory=list)
    """The guesses that the user should confirm. They become comments in the draft."""
    unanswered: list[str] = field(default_factory=list)
    """The questions about guesses with too little evidence. There is no verdict until they are answered."""

    @property
    def functions(self) -> list[str]:
        """The function of each operation. In a log without functions, each operation is a transaction."""
        if "function" not in self.roles:
            return ["txn"] * len(self.call_rows)
        return [self.function_names[text] for text in self.roles["function"].texts_at(self.call_rows)]

    def iter_operations(self) -> Iterator[tuple[str, int, int]]:
        return zip(self.functions, self.call_rows, self.return_rows, strict=True)

    def add_question(self, question: str, *, is_evident: bool) -> None:
        if is_evident:
            self.questions.append(question)
        else:
            self.unanswered.append(question)

    def fits_type(self, datatype: str) -> bool:
        names = set(self.function_names.values())
        return bool(names) and len(match_functions(names, datatype)) == len(names)

    def iter_value_fields(self) -> Iterator[Field]:
        for source in (*self.arguments.values(), *self.results.values()):
            if isinstance(source, Field):
                yield source
            else:
                yield from source.values() if isinstance(source, Mapping) else source

    def list_unassigned(self) -> list[Field]:
        """Return the fields that have no meaning yet, and neither contain nor are part of one that has."""
        taken = [*self.roles.values(), *self.iter_value_fields()]
        if self.store:
            taken += self.store.fields.values()
        if self.condition:
            taken += filter(None, (self.condition.field, self.condition.result))
        return [
            candidate
            for candidate in self.sample.fields
            if not candidate.is_split and not any(map(candidate.overlaps, taken))
        ]

    def assign(self, role: str, score: Callable[[Field], Any]) -> Field | None:
        """Give a role to the unassigned field with the highest score, unless all scores are false.

        Return the field that has the role afterwards, if any.
        """
        if best := choose_field(self.list_unassigned(), score):
            self.roles[role] = best
        return self.roles.get(role)
