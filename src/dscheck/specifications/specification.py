"""`Specification`, the base class of sequential specifications, and the values that its methods use."""

from collections.abc import Collection, Hashable, Iterable
from dataclasses import dataclass, replace
from decimal import Decimal
from fractions import Fraction
from typing import Any, ClassVar, Final

from dscheck.common.errors import DscheckError
from dscheck.common.renamed_members import refuse_renamed_members
from dscheck.specifications.equality import same
from dscheck.specifications.functions import Function, Synonym, simplify_name


class Sentinel:
    """A singleton that is compared with `is`. Copying and unpickling return the local singleton."""

    def __repr__(self) -> str:
        return type(self).__name__.lstrip("_").upper()

    def __reduce__(self) -> str:
        return repr(self)  # pickled by its name in the module of its class


class _Unknown(Sentinel): ...


UNKNOWN: Final = _Unknown()
"""The result of a call that timed out or never returned. It matches every result in `Call.returned`."""


@dataclass(frozen=True, slots=True)
class Call:
    """One operation, as it is passed to a specification's `step`.

    It has no key, since each key is an object of its own. Calls that failed never reach `step`.

    Examples:
        >>> Call("read", None, 3).returned(3), Call("read", None, UNKNOWN).returned(3)
        (True, True)
        >>> Call("read", None, 3).returned(3.0)
        False
    """

    function: str
    """The specification's own name for the function, even if the history has a synonym."""
    argument: Any
    """None if there is none. A list in a history arrives as a tuple, and a set as a frozenset."""
    result: Any
    """The recorded result. It is UNKNOWN after a timeout, and None for a mere acknowledgement."""
    process: Any = None
    """The calling process; None unless the specification sets `knows_processes`."""

    def returned(self, result: Any) -> bool:
        """Return whether the recorded result has the type and value of `result`, or is UNKNOWN."""
        return self.result is UNKNOWN or same(self.result, result)


class Probe(Call):
    """A call that matches every result, and collects the values that it is compared with."""

    __slots__ = ("candidates",)
    candidates: list[Any]

    def __init__(self, function: str, argument: Any, result: Any = UNKNOWN, process: Any = None) -> None:
        super().__init__(function, argument, result, process)
        object.__setattr__(self, "candidates", [])

    def returned(self, result: Any) -> bool:
        self.candidates.append(result)
        return True


def require_element(call: Call) -> Any:
    """Return the element that an operation inserts. Raise DscheckError for None, which means "empty"."""
    if call.argument is None:
        raise DscheckError(
            f"{call.function}(nil) cannot be checked: the result nil means empty, so nil cannot also be an "
            "element; record another value for it"
        )
    return call.argument


def describe_bad_argument(call: Call, expected: str) -> str:
    """Return a message such as `cas needs [old, new], not 3`."""
    return f"{call.function} needs {expected}, not {format_literal(call.argument)}"


def describe_quoted_number(call: Call) -> str | None:
    """Return a message if a numeric result was recorded as a string, which is invalid input."""
    if not isinstance(call.result, str):
        return None
    return (
        f"{call.function} must return a number, not the string {format_literal(call.result)}; "
        "record it without quotes"
    )


def format_literal(value: Any) -> str:
    """Format a value as histories write it: `nil`, `[1, 2]`, `"a"`."""
    match value:
        case None:
            return "nil"
        case tuple():
            return f"[{', '.join(map(format_literal, value))}]"
        case str():
            return f'"{value}"'
        case Decimal() | Fraction():
            return str(value)
        case _:
            return repr(value)


class _Refused(Sentinel): ...


REFUSED: Final = _Refused()
"""What `step` returns if the call cannot have had its result in this state."""


@dataclass(frozen=True, slots=True)
class OneOf:
    """What a nondeterministic `step` returns: the possible next states.

    A cache that may drop what it stores, for example, returns `OneOf((call.argument, None))` for a write. A
    history passes if some choice of states explains it. Without any states, it means the same as REFUSED.
    """

    states: tuple[Hashable, ...]

    @classmethod
    def of(cls, states: Iterable[Hashable]) -> OneOf:
        """Create a OneOf from any iterable of states."""
        return cls(tuple(states))


class Specification:
    """A sequential data type. Subclass it, and define its initial state and its step function:

        class Register(Specification):
            name = "register"
            functions = ("read", "write")

            def initial(self):
                return None

            def step(self, state, call):
                if call.function == "write":
                    return call.argument
                return state if call.returned(state) else REFUSED

    Pass an instance as `verify(history, model=Register())`, or its file as `--model ./register.py`.

    States must be immutable and hashable. `step` must be a pure function: it runs once for each distinct
    state and operation, and the engine caches it. With the result UNKNOWN, it must allow every transition
    that it allows with any other result; `Call.returned` takes care of that.
    """

    name: ClassVar[str] = ""
    """Its name in reports. That of a built-in type also selects it, as in `--model cas-register`."""
    declarations: ClassVar[tuple[Function, ...]] = ()
    """What each function takes, returns and does, as declared with `reader`, `writer` and `taker`.

    A reader only returns something, a writer changes the state, and a taker removes and returns an element.
    An example is `(writer("offer"), reader("greatest"))`. This sets `functions`, `pure` and `blind`, unless
    the class sets those too.
    """
    functions: ClassVar[tuple[str, ...]] = ()
    """The names of its functions; a history with others is invalid. Set this or `declarations`."""
    pure: ClassVar[tuple[str, ...]] = ()
    """The functions that never change the state. A call of one that timed out is dropped."""
    blind: ClassVar[tuple[str, ...]] = ()
    """The functions that are always enabled and lead to a state that is independent of the current one.

    A plain write is an example. Such an operation may take effect unobserved, just before another one.
    """
    none_is_a_state: ClassVar[bool] = False
    """Whether `step` may return None as a state even if `initial` does not.

    Otherwise None is reported as a missing `return`.
    """
    knows_processes: ClassVar[bool] = False
    """Whether `step` depends on `call.process`, as for a lock with an owner.

    Steps are then cached per process.
    """
    keyed: ClassVar[bool] = True
    """Whether keys are independent objects, which are checked separately."""

    beginning: Any = None
    """For a built-in type, the initial value that the user gave, as the 5 in `--model register:initial=5`.

    It has the form that a history would record, whereas `initial()` returns a state. Otherwise it is None.
    """

    def __init_subclass__(cls, **options: Any) -> None:
        super().__init_subclass__(**options)
        refuse_renamed_members(cls)
        _apply_declarations(cls)

    def initial(self) -> Hashable:
        """Return the state before the first operation."""
        raise NotImplementedError

    def step(self, state: Any, call: Call) -> Hashable | OneOf:
        """Apply an operation to a state.

        Args:
            state: The current state.
            call: The operation, with its recorded result.

        Returns:
            The next state, a OneOf of several, or REFUSED if the result is impossible in this state.
        """
        raise NotImplementedError

    def validate_call(self, call: Call) -> str | None:
        """Return an error message if an operation is malformed in every state, or else None.

        It is called before `step`. An example message is `cas needs [old, new], not 3`.
        """
        del call
        return None

    def is_pure(self, call: Call) -> bool:
        """Return whether `step` returns the same state or REFUSED for this operation, in every state.

        Examples are reads and failed compare-and-sets. This hint speeds up the search, which verifies it.
        """
        return call.function in self.pure

    def is_blind(self, call: Call) -> bool:
        """Return whether this operation is always enabled, and always leads to the same state.

        This hint speeds up the search, which verifies it.
        """
        return call.function in self.blind

    def restricted_to(self, functions: Collection[str], results: Iterable[tuple[Any, int]]) -> Specification:
        """Return an equivalent specification for one history; by default, this one.

        It may merge states that no operation of that history can distinguish, which speeds up the search.

        Args:
            functions: The functions that occur in the history.
            results: Each distinct result in the history, with its number of occurrences.
        """
        del functions, results
        return self

    def describe(self, state: Any) -> str:
        """Format a state for explanations."""
        return repr(state)


def has_overrides(specification: Specification, built_in: type[Specification]) -> bool:
    """Return whether a subclass changes which calls are valid, so that no built-in class can replace it."""
    names = ("initial", "step", "validate_call", "is_pure")
    return any(getattr(type(specification), name) is not getattr(built_in, name) for name in names)


def find_declaring_class(cls: type) -> type[Specification] | None:
    """Return the nearest class whose `declarations` holds a `Function`.

    A user's class may have an attribute of that name for another purpose.
    """
    for base in cls.__mro__:
        declared = vars(base).get("declarations")
        if isinstance(declared, tuple | list) and any(isinstance(item, Function) for item in declared):
            return base
    return None


def _apply_declarations(cls: type[Specification]) -> None:
    if find_declaring_class(cls) is not cls:
        return
    cls.declarations = declared = _without_taken_synonyms(cls)
    owners: dict[str, Function] = {}
    for function in declared:
        if not isinstance(function, Function):
            raise DscheckError(
                f"{cls.__name__}.declarations must hold only Function objects, not {function!r}"
            )
        # A function's name and its synonyms must identify it, even after their spelling is normalised.
        for name in function.by_name():
            other = owners.setdefault(simplify_name(name), function)
            if other is not function:
                raise DscheckError(
                    f"{cls.__name__} declares the name {name} for both {other.name} and {function.name}"
                )
    derived = {
        "functions": tuple(function.name for function in declared),
        "pure": tuple(function.name for function in declared if function.is_read_only),
        "blind": tuple(function.name for function in declared if function.blind),
    }
    for attribute, names in derived.items():
        if attribute not in vars(cls):
            setattr(cls, attribute, names)


def _without_taken_synonyms(cls: type[Specification]) -> tuple[Function, ...]:
    """Return the declarations. Those copied from a base class lose the synonyms that the class's own use.

    So `(*Stack.declarations, reader("top"))` stays valid when a release makes `top` a synonym of `peek`.
    """
    bases = [base for base in cls.__mro__[1:] if find_declaring_class(base) is base]
    inherited = [function for base in bases for function in vars(base)["declarations"]]
    own = (item for item in cls.declarations if isinstance(item, Function) and item not in inherited)
    taken = {simplify_name(name) for function in own for name in function.by_name()}

    def is_free(synonym: str | Synonym) -> bool:
        return simplify_name(synonym if isinstance(synonym, str) else synonym.name) not in taken

    return tuple(
        replace(item, synonyms=tuple(filter(is_free, item.synonyms))) if item in inherited else item
        for item in cls.declarations
    )
