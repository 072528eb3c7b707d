"""`Function`: the declaration of one function of a data type.

>>> dequeue = taker("dequeue", "pop")
>>> dequeue.effect.name, dequeue.value_is_result, list(dequeue.by_name())
('REMOVE', True, ['dequeue', 'pop'])

From this, the reader of a table knows that `pop` is `dequeue`, and that a value in its table row is the
result. Recorders, statistics, test strategies and checkers also take what they know of a function from here.
"""

from dataclasses import KW_ONLY, dataclass, replace
from enum import Enum, auto

from dscheck.common.errors import DscheckError


class ArgumentKind(Enum):
    """What a function takes, as in `reader("score", argument=ArgumentKind.VALUE)`.

    Readers of logs use it to find the argument, and tests to generate one. For your own type, NONE and VALUE
    are usually enough.
    """

    NONE = auto()
    """No argument. If calls have a string there anyway, it may be taken for the key."""
    VALUE = auto()
    """Any value: one to store, or an element."""
    TEXT = auto()
    """A string."""
    AMOUNT = auto()
    """A number; 1 if there is none."""
    TOKEN = auto()
    """A fencing token, which is the rising number that a lock gives to each holder; or nothing."""
    IGNORED = auto()
    """Anything, or nothing."""
    OLD_AND_NEW = auto()
    """The pair [expected value, new value] of a compare-and-set."""
    MEMBER_AND_SCORE = auto()
    """The pair [member, score] of a sorted set."""
    START_AND_STOP = auto()
    """The pair [first rank, last rank] of a range."""
    ID_AND_AMOUNT = auto()
    """The pair [id, amount] of a payment."""
    TRANSFER = auto()
    """The source, the target and the amount."""
    TIME = auto()
    """A clock reading in nanoseconds."""
    STEPS = auto()
    """The micro-operations of a transaction."""
    FIELDS = auto()
    """A map of named fields, such as `{"value": 1, "ttl": 5}`; a short form of it; or nothing."""


class ResultKind(Enum):
    """What a function's result means, as in `writer("spend", result=ResultKind.BOOLEAN)`.

    It decides what `step` gets as `call.result`. Clients record a success in many ways, such as "OK", 1 or
    nothing, so the results of updates are normalised first.
    """

    ACKNOWLEDGEMENT = auto()
    """Any result only acknowledges the call, so `step` gets None. The result false is invalid input."""
    CHANGED = auto()
    """The call succeeded: true means that it changed something, and false that it did not.

    For any other result, `step` gets None.
    """
    SUCCESS = auto()
    """False means that the call was refused, as a compare-and-set can be, and true that it succeeded.

    For 1 or a word such as "OK", `step` gets None, which also means success.
    """
    BOOLEAN = auto()
    """True or false. `step` gets these also if they were written as 1 and 0."""
    NUMBER = auto()
    """A count of changed elements or a new value, unless it is an acknowledgement such as "OK"."""
    TOKEN = auto()
    """A fencing token, or as for SUCCESS."""
    VALUE = auto()
    """A value that the state determines or restricts. `step` gets it as it was recorded."""
    VALUE_OR_NIL = auto()
    """Like VALUE, and nil if the call finds nothing."""
    FIELDS = auto()
    """A map of optional fields, or a short form of it. The data type interprets it."""


class Effect(Enum):
    """What a function does to the state."""

    NONE = auto()
    """The function neither observes nor changes the state."""
    READ = auto()
    """The function only observes the state."""
    WRITE = auto()
    """The function adds data that other calls can observe."""
    REMOVE = auto()
    """The function takes data away."""
    UPDATE = auto()
    """The function changes the state in another way, such as by advancing a position."""


@dataclass(frozen=True, slots=True)
class Synonym:
    """Another name of a function that implies more: `try_lock` is an `acquire` that must have a result."""

    name: str
    _: KW_ONLY
    argument: ArgumentKind | None = None
    """What a call by this name takes; None if that is the same as for the function."""
    result: ResultKind | None = None
    """The same for what it returns."""


@dataclass(frozen=True, slots=True)
class Function:
    """One function of a data type, as listed in `Specification.declarations`."""

    name: str
    synonyms: tuple[str | Synonym, ...] = ()
    """Other names in histories. Case and word separators do not matter."""
    _: KW_ONLY
    argument: ArgumentKind
    result: ResultKind
    effect: Effect
    blind: bool = False
    """Whether it is always enabled, and leads to a state that is independent of the current one."""

    def __post_init__(self) -> None:
        synonyms = self.synonyms
        if not isinstance(synonyms, tuple | list) or not all(isinstance(s, str | Synonym) for s in synonyms):
            raise DscheckError(f"the synonyms of {self.name} must be a tuple of names, not {synonyms!r}")
        object.__setattr__(self, "synonyms", tuple(synonyms))
        for field, kind in (("argument", ArgumentKind), ("result", ResultKind), ("effect", Effect)):
            if not isinstance(value := getattr(self, field), kind):
                choices = ", ".join(f"{kind.__name__}.{member.name}" for member in kind)
                raise DscheckError(f"the {field} of {self.name} must be one of {choices}, not {value!r}")

    @property
    def needs_argument(self) -> bool:
        """Whether a call without an argument is malformed."""
        optional = (
            ArgumentKind.NONE,
            ArgumentKind.AMOUNT,
            ArgumentKind.TOKEN,
            ArgumentKind.IGNORED,
            ArgumentKind.FIELDS,
        )
        return self.argument not in optional

    @property
    def needs_result(self) -> bool:
        """Whether a call proves nothing unless its result was recorded."""
        return self.result in (ResultKind.VALUE, ResultKind.VALUE_OR_NIL, ResultKind.BOOLEAN)

    @property
    def value_is_result(self) -> bool:
        """Whether the only value in a log's record is the result. Otherwise it is the argument."""
        return self.argument is ArgumentKind.NONE and (self.needs_result or self.result is ResultKind.TOKEN)

    @property
    def may_find_nothing(self) -> bool:
        """Whether the result nil means that there was no value."""
        return self.result is ResultKind.VALUE_OR_NIL

    @property
    def is_read_only(self) -> bool:
        return self.effect in (Effect.READ, Effect.NONE)

    @property
    def is_lookup(self) -> bool:
        """Whether it returns the whole value of a key."""
        return self.name in ("read", "get") and self.effect is Effect.READ

    @property
    def overwrites(self) -> bool:
        """Whether it replaces the value of a key."""
        return self.blind and self.effect is Effect.WRITE

    @property
    def deletes_key(self) -> bool:
        """Whether it removes the whole value of a key, as the `delete` of a store does."""
        is_removal = self.effect is Effect.REMOVE and self.result is ResultKind.CHANGED
        return is_removal and self.argument is ArgumentKind.NONE

    @property
    def takes_element(self) -> bool:
        """Whether it removes an element and returns it."""
        return self.effect is Effect.REMOVE and self.may_find_nothing

    def by_name(self) -> dict[str, Function]:
        """Return what its name and each synonym stand for. The function's `name` is the same in all."""
        named = {self.name: self}
        for synonym in self.synonyms:
            if isinstance(synonym, str):
                named[synonym] = self
            else:
                argument, result = synonym.argument or self.argument, synonym.result or self.result
                named[synonym.name] = replace(self, argument=argument, result=result)
        return named


def simplify_name(name: str) -> str:
    return name.lower().replace("_", "").replace("-", "")


def reader(name: str, *synonyms: str, argument: ArgumentKind = ArgumentKind.NONE) -> Function:
    """Declare a function that changes nothing, and returns a value or nil.

    It goes in `Specification.declarations`, as in `reader("read", "get")`.

    Args:
        name: the name that `step` gets as `call.function`.
        *synonyms: other names that a history may use. Case and word separators do not matter.
        argument: what it takes; by default, nothing.
    """
    return Function(name, synonyms, argument=argument, result=ResultKind.VALUE_OR_NIL, effect=Effect.READ)


def writer(
    name: str,
    *synonyms: str | Synonym,
    argument: ArgumentKind = ArgumentKind.VALUE,
    result: ResultKind = ResultKind.ACKNOWLEDGEMENT,
    blind: bool = False,
) -> Function:
    """Declare a function that stores its argument, or changes the state by it.

    It goes in `Specification.declarations`, as in `writer("write", "set", blind=True)`.

    Args:
        name: the name that `step` gets as `call.function`.
        *synonyms: other names that a history may use. Case and word separators do not matter.
        argument: what it takes; by default, any value.
        result: what it returns. By default that is a mere acknowledgement, and `step` gets None in its place.
        blind: whether it always succeeds, and overwrites the whole state. That speeds up the search.
    """
    return Function(name, synonyms, argument=argument, result=result, effect=Effect.WRITE, blind=blind)


def taker(name: str, *synonyms: str) -> Function:
    """Declare a function that removes and returns an element, or returns nil if there is none.

    It takes no argument, and goes in `Specification.declarations`, as in `taker("dequeue", "pop")`.

    Args:
        name: the name that `step` gets as `call.function`.
        *synonyms: other names that a history may use. Case and word separators do not matter.
    """
    return Function(
        name, synonyms, argument=ArgumentKind.NONE, result=ResultKind.VALUE_OR_NIL, effect=Effect.REMOVE
    )
