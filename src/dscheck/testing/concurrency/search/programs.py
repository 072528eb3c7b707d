"""Hypothesis strategies for the calls of an object's methods, and for concurrent programs made of them.

Arguments follow from the annotations. They have few values, so that clients often use the same key:

>>> def put(key: str, value: int, ttl: float = 60.0) -> None: ...
>>> strategies = CallStrategies({"put": Member(put)}, arguments={})
>>> strategies.examples["put"]
[('put', 'a', 0), ('put', 'a', 1), ('put', 'b', 0), ('put', 'b', 1)]
>>> strategies.list_distinct_calls("put")[:2]
[('put', '2', 2), ('put', '3', 3)]

The enumeration races the `examples`, and uses the distinct calls to fill the object beforehand.
"""

import asyncio
import inspect
from collections.abc import (
    Awaitable,
    Callable,
    Collection,
    Container,
    Coroutine,
    Hashable,
    Iterable,
    Mapping,
    Sequence,
)
from dataclasses import is_dataclass
from enum import Enum
from functools import partial
from itertools import product
from types import NoneType, UnionType
from typing import Any, Final, TypeVar, Union, get_args, get_origin

from hypothesis import HealthCheck, Phase, Verbosity, given, reject, settings
from hypothesis import strategies as st
from hypothesis.strategies import SearchStrategy

from dscheck.common.annotations import list_alternatives, read_signature, read_types, strip_arguments, unwrap
from dscheck.common.errors import ControlFlow
from dscheck.common.new_builtins import FrozenDict
from dscheck.testing.concurrency.objects.members import Member
from dscheck.testing.concurrency.objects.operations import LAST, Keywords, MethodCall


class Gives:
    """A constant function, for use as an argument: `get_or_compute("a", Gives(1))`.

    Args:
        value: The value to return, whatever the arguments.
        later: Return an awaitable that yields to the event loop once before it produces the value.
    """

    def __init__(self, value: Any, *, later: bool = False) -> None:
        self._value, self._later = value, later

    def __call__(self, *_: object, **__: object) -> Any:
        return self._wait() if self._later else self._value

    def __repr__(self) -> str:
        return f"Gives({self._value!r}, later=True)" if self._later else f"Gives({self._value!r})"

    async def _wait(self) -> Any:
        await asyncio.sleep(0)
        return self._value


class Raises:
    """A function that raises ConnectionError, for use as an argument: `call(Raises())`.

    Args:
        later: Return an awaitable that yields to the event loop once before it raises.
    """

    def __init__(self, *, later: bool = False) -> None:
        self._later = later

    def __call__(self, *_: object, **__: object) -> Any:
        if self._later:
            return self._wait()
        raise ConnectionError

    def __repr__(self) -> str:
        return "Raises(later=True)" if self._later else "Raises()"

    async def _wait(self) -> None:
        await asyncio.sleep(0)
        raise ConnectionError


_ChooseSource = Callable[[Any], SearchStrategy[Any] | None]
"""Returns the strategy for a type that the object's methods return, and None for any other."""

_SMALL_DOMAINS: Final[dict[Any, SearchStrategy[Any]]] = {
    int: st.integers(0, 2),
    str: st.sampled_from("ab"),
    bytes: st.sampled_from([b"a", b"b"]),
    float: st.sampled_from([0.0, 1.0]),
}
"""The domains are small so that clients often use the same key or value."""
MAX_REPEATS: Final = 1_100
"""A call is repeated at most this often to reach a state such as a full cache."""
_FURTHER: Final = range(2, MAX_REPEATS + 2)
_ORDERED_VALUES: Final[dict[SearchStrategy[Any], list[Any]]] = {
    _SMALL_DOMAINS[int]: [0, 1, *_FURTHER],
    _SMALL_DOMAINS[str]: ["a", "b", *map(str, _FURTHER)],
    _SMALL_DOMAINS[bytes]: [b"a", b"b", *(b"%d" % number for number in _FURTHER)],
    _SMALL_DOMAINS[float]: [0.0, 1.0],
}
"""Clients use the first two values of a domain. The others fill the object with distinct keys."""
_UNTYPED_VALUES: Final = _SMALL_DOMAINS[int]
"""For parameters without a usable annotation."""
_FUNCTION_NAMES: Final = frozenset(
    {"f", "fn", "func", "function", "callback", "factory", "loader", "creator", "predicate"}
)
"""A parameter with such a name and no annotation gets a function."""
_SWARM_SIZE: Final = 4
_MAX_NESTING: Final = 3
"""The most levels that are followed, of decorators around a function and of types inside a type."""
_MAX_COMBINED: Final = 3
"""The examples have all combinations of two values for up to this many arguments."""
_SIMPLEST: Final = settings(
    database=None,
    derandomize=True,
    phases=[Phase.generate],
    max_examples=6,
    deadline=None,
    suppress_health_check=list(HealthCheck),
    verbosity=Verbosity.quiet,
)


def build_program_strategy(
    calls_by_member: Sequence[SearchStrategy[MethodCall]], *, clients: int, calls: int
) -> SearchStrategy[list[list[MethodCall]]]:
    """Return a strategy for programs.

    With many members, related calls would rarely meet. So some programs use only a few (swarm testing).
    """

    def build(members: Sequence[SearchStrategy[MethodCall]]) -> SearchStrategy[list[list[MethodCall]]]:
        client = st.lists(st.one_of(*members), min_size=1, max_size=calls)
        return st.lists(client, min_size=2, max_size=clients)

    if len(calls_by_member) <= _SWARM_SIZE:
        return build(calls_by_member)
    few = st.lists(st.sampled_from(calls_by_member), min_size=2, max_size=_SWARM_SIZE)
    return build(calls_by_member) | few.flatmap(build)


class NeverReturned(ControlFlow):
    """Restarts the test, because no run has returned the types in the argument, which some methods take."""


class CallStrategies:
    """The strategies for the calls of an object's members.

    Args:
        arguments: The test's option.
        never_returned: The types that are built as arguments, although a method declares them as its result.
    """

    def __init__(
        self,
        members: Mapping[str, Member],
        arguments: Mapping[str, SearchStrategy[Any]],
        never_returned: Sequence[Any] = (),
    ) -> None:
        self.by_member: dict[str, SearchStrategy[MethodCall]] = {}
        self.examples: dict[str, list[MethodCall]] = {}
        """A few calls of each member, with colliding arguments. The first is the simplest."""
        self.skipped: dict[str, str] = {}
        self.never_returned = never_returned
        declared = {name: _find_result_type(member.function) for name, member in members.items()}
        self._result_types = {
            name: cls for name, cls in declared.items() if not _is_listed(cls, (None, *never_returned))
        }
        self._taken_types: list[Any] = []
        """The types whose only value as an argument is `LAST`."""
        values_by_strategy = dict(_ORDERED_VALUES)
        self._values: dict[str, list[list[Any]]] = {}
        """By member, a list of values for each argument. The examples use the first two of each list."""
        for name, member in members.items():
            try:
                parts = _build_call_strategies(member.function, arguments, self._choose_source)
                values_by_strategy |= {
                    part: _find_values(part) for part in parts if part not in values_by_strategy
                }
                self._values[name] = [values_by_strategy[part] for part in parts]
                self.examples[name] = [(name, *values) for values in _combine_values(self._values[name])]
                self.by_member[name] = st.tuples(st.just(name), *parts)
            except Exception as error:  # also from the constructor of an argument
                reason = str(error).partition("\n")[0][:120]
                self.skipped[name] = f"its arguments cannot be generated: {reason}"

    def _choose_source(self, annotation: Any) -> SearchStrategy[Any] | None:
        """Return the strategy for a type that some method returns; None for any other type.

        A resource must come from the object, as in `release(c: Connection)` beside `acquire() -> Connection`.
        So the argument is `LAST`, the client's last result. A value type is also built.
        """
        if not _is_listed(annotation, self._result_types.values()):
            return None
        if not _is_value_type(annotation):
            self._taken_types.append(annotation)
        elif _can_build(annotation):
            return _build_value_strategy(annotation) | st.just(LAST)
        return st.just(LAST)

    def require_results(self, producers: Container[str]) -> None:
        """Raise NeverReturned if an argument needs a result that no call has given.

        That is so for `store(p: Parcel)` beside `top() -> Parcel | None`. `producers` are the members that
        have returned an object.
        """
        returned = [cls for name, cls in self._result_types.items() if name in producers]
        if missing := [cls for cls in self._taken_types if not _is_listed(cls, returned) and _can_build(cls)]:
            raise NeverReturned([*self.never_returned, *missing])

    def skip(self, name: str, reason: str) -> None:
        del self.by_member[name]
        self.skipped[name] = reason

    def list_distinct_calls(self, name: str) -> list[MethodCall]:
        """Return calls of a member whose arguments differ from each other and from those of its examples.

        Each call takes the next value of every argument, from the third on. An argument that has run out of
        values keeps its first one.
        """
        domains = self._values[name]
        return [
            (name, *(values[index if index < len(values) else 0] for values in domains))
            for index in range(2, max(map(len, domains), default=0))
        ]

    def list_examples(self, name: str) -> list[MethodCall]:
        """Return the examples of a member and, if it takes a function, a call in which that raises."""
        examples = self.examples[name]
        failing = tuple(
            Raises(later=argument._later) if type(argument) is Gives else argument for argument in examples[0]
        )
        return [*examples, failing] if is_failing(failing) else examples


def _is_listed(annotation: Any, annotations: Iterable[Any]) -> bool:
    """Like `in`, but classes are compared by identity, because the `==` of a metaclass may raise."""
    if isinstance(annotation, type):
        return any(annotation is other for other in annotations)
    return annotation in (other for other in annotations if not isinstance(other, type))


def is_failing(call: MethodCall) -> bool:
    return any(type(argument) is Raises for argument in call)


def _combine_values(all_values: Sequence[Sequence[Any]]) -> list[tuple[Any, ...]]:
    domains = [values[:2] for values in all_values]
    varied = [position for position, values in enumerate(domains) if len(values) > 1]
    if len(varied) <= _MAX_COMBINED:
        return list(product(*domains))
    # There are too many combinations, so give the second value to no argument, to all, and to single ones.
    changes = [[], varied, *([position] for position in varied[: 2 * _MAX_COMBINED])]
    return [
        tuple(values[1] if position in changed else values[0] for position, values in enumerate(domains))
        for changed in changes
    ]


def _find_values(strategy: SearchStrategy[Any]) -> list[Any]:
    """Return the first example of a strategy, which is its simplest, and a few others, the shortest first."""
    examples: dict[str, Any] = {}

    @_SIMPLEST
    @given(strategy)
    def collect(value: Any) -> None:
        examples.setdefault(repr(value), value)

    collect()
    first, *others = examples
    return [examples[text] for text in (first, *sorted(others, key=lambda text: (len(text), text)))]


def _build_call_strategies(
    function: Any, arguments: Mapping[str, SearchStrategy[Any]], choose_source: _ChooseSource
) -> list[SearchStrategy[Any]]:
    """Return a strategy for each argument of a method. An attribute, whose `function` is None, has none.

    A parameter with a default is left out, unless `arguments` has a strategy for it. But a call is a tuple of
    positional arguments. So for `get(key, default=None, ttl=60)` with a strategy for `ttl`, the result has a
    strategy for each of the three, and that of `default` always gives None. Keyword-only arguments are
    collected in one last item, a `Keywords` dict.

    A method whose only parameter is an annotated `*items` gets one item.
    """
    if function is None:
        return []
    hints = _get_hints(function)
    parts: list[SearchStrategy[Any]] = []
    optional: list[SearchStrategy[Any]] = []
    keywords: dict[str, SearchStrategy[Any]] = {}
    parameters = _list_parameters(function)
    for parameter in parameters:
        is_needed = len(parameters) == 1 and hints.get(parameter.name, Any) not in (Any, object)
        if parameter.name in arguments:
            strategy = arguments[parameter.name]
        elif parameter.default is not parameter.empty:
            optional.append(st.just(parameter.default))  # passed only if a later argument is
            continue
        elif parameter.kind is parameter.VAR_KEYWORD or (
            parameter.kind is parameter.VAR_POSITIONAL and not is_needed
        ):
            continue
        else:
            guess = Callable if parameter.name in _FUNCTION_NAMES else None
            strategy = _build_value_strategy(hints.get(parameter.name, guess), choose_source)
        if parameter.kind is parameter.KEYWORD_ONLY:
            keywords[parameter.name] = strategy
        else:
            parts += [*optional, strategy]
            optional = []
    return [*parts, st.fixed_dictionaries(keywords).map(Keywords)] if keywords else parts


def _list_parameters(function: Any) -> list[inspect.Parameter]:
    """Return the parameters of a bound method. Some decorators' wrappers still show its `self`."""
    parameters = list(read_signature(_find_original(function)).parameters.values())
    return parameters[1:] if parameters and parameters[0].name == "self" else parameters


def _find_original(function: Any) -> Any:
    """Return the function that a decorator without `functools.wraps` forwards its `*args` to, if any.

    A wrapper is recognised by having `*args` as its first parameter, and exactly one function in its closure.
    Any other function is returned as it is.
    """
    for _ in range(_MAX_NESTING):
        parameters = read_signature(function).parameters.values()
        kinds = [parameter.kind for parameter in parameters if parameter.name != "self"]
        cells = [cell.cell_contents for cell in getattr(function, "__closure__", None) or ()]
        inner = [value for value in cells if inspect.isfunction(value)]
        if kinds[:1] != [inspect.Parameter.VAR_POSITIONAL] or len(inner) != 1:
            break
        function = inner[0]
    return function


def _build_value_strategy(
    annotation: Any, choose_source: _ChooseSource = lambda _: None, depth: int = 0
) -> SearchStrategy[Any]:
    """Return a strategy for a few values of a type."""
    annotation = unwrap(annotation)
    bound = annotation.__bound__ if isinstance(annotation, TypeVar) else None
    if Callable in (bound, get_origin(bound)):
        annotation = bound
    if Callable in (annotation, get_origin(annotation)):
        result = (get_args(annotation) or (None,))[-1]
        is_awaited = (get_origin(result) or result) in (Awaitable, Coroutine)
        value_type = (get_args(result) or (None,))[-1] if is_awaited else result
        values = _build_value_strategy(value_type) if _can_build(value_type) else _UNTYPED_VALUES
        return values.map(partial(Gives, later=is_awaited))
    is_unconstrained = {annotation, get_origin(annotation)} & {Any, object, Hashable}
    if is_unconstrained or not (isinstance(annotation, type) or get_origin(annotation)):
        return _UNTYPED_VALUES
    if annotation in _SMALL_DOMAINS:
        return _SMALL_DOMAINS[annotation]
    if get_origin(annotation) in (Union, UnionType):
        return st.one_of(
            *(
                st.none() if member is NoneType else _build_value_strategy(member, choose_source, depth)
                for member in list_alternatives(annotation)
            )
        )
    if (source := choose_source(annotation)) is not None:
        return source
    return (
        _build_compound_strategy(annotation, depth + 1) if depth < _MAX_NESTING else st.from_type(annotation)
    )


def _can_build(annotation: Any) -> bool:
    try:
        _find_values(_build_value_strategy(annotation))
    except Exception:  # also from a constructor
        return False
    return True


def _is_value_type(annotation: Any) -> bool:
    """Whether equal objects of a type are interchangeable, as those of a list or a frozen dataclass are."""
    cls = get_origin(annotation) or annotation
    if not isinstance(cls, type):
        return False
    is_immutable = any("__eq__" in vars(base) for base in cls.__mro__[:-1]) and issubclass(cls, Hashable)
    return is_immutable or cls in (list, set, dict) or issubclass(cls, Enum)


def _build_compound_strategy(annotation: Any, depth: int) -> SearchStrategy[Any]:
    build = partial(_build_value_strategy, depth=depth)
    origin = get_origin(annotation) or annotation
    first, second, *_ = (*get_args(annotation), Any, Any)  # a missing type argument is Any
    if origin in (list, Sequence, Iterable, Collection, set, frozenset):
        return st.lists(build(first), min_size=1, max_size=2).map(
            origin if origin in (set, frozenset) else list
        )
    if origin in (dict, Mapping, FrozenDict):
        dicts = st.dictionaries(build(first), build(second), min_size=1, max_size=2)
        return dicts.map(FrozenDict) if origin is FrozenDict else dicts
    # `model_fields` identifies a Pydantic model. Only the fields without a default get values.
    if is_dataclass(origin) or hasattr(origin, "model_fields"):
        hints, parameters = _get_hints(annotation), read_signature(origin).parameters.values()
        required = (
            parameter.name
            for parameter in parameters
            if parameter.default is parameter.empty and parameter.name in hints
        )
        fields = st.fixed_dictionaries({name: build(hints[name]) for name in required})
        return fields.map(partial(_construct, origin))
    return st.from_type(annotation)


def _construct(cls: Any, fields: Mapping[str, Any]) -> Any:
    try:
        return cls(**fields)
    except ValueError:  # the class validates its fields
        reject()


def _find_result_type(function: Any) -> Any:
    """Return a method's annotated result type, or None if it is missing or a primitive type.

    For a union or a generic type, such as `Connection | None`, it is the only type argument other than None.
    """
    result = unwrap(_get_hints(function).get("return"))
    types = (
        [unwrap(member) for member in get_args(result) if member is not NoneType]
        if get_origin(result)
        else [result]
    )
    primitives = (*_SMALL_DOMAINS, bool, None, NoneType, Any)
    return (
        types[0] if len(types) == 1 and not any(types[0] is primitive for primitive in primitives) else None
    )


def _get_hints(function: Any) -> dict[str, Any]:
    """Return the annotations that can be evaluated. Others may use names imported only for type checking."""
    try:
        is_class = isinstance(strip_arguments(function), type)
        return read_types(function if is_class else inspect.unwrap(_find_original(function)))
    except Exception:  # not every callable has a signature and annotations
        return {}
