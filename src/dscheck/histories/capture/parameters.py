"""Split the arguments of a watched Python call into the key, the value and the options of an operation.

>>> def put(name, value, ttl=None): ...
>>> call = Parameters(put, "put").split(["cart", 7], {"ttl": 5})
>>> call.key, call.argument, call.details.options
('cart', 7, [Option(name='ttl', value=5)])

What an argument is follows from the signature, and from what the function's name means in the built-in data
types:

- The key is the parameter `key`. Without one, it is the first parameter of a function such as `get` or `put`,
  if that is called `name`, `path` or the like.
- An option is an optional parameter such as `timeout`. In a function such as `get` or `put`, every optional
  parameter is an option, unless it is named like a value.
- The other arguments are the value.

A function is *standard* if its name is that of a built-in read, write or access by key, such as `get` or
`put`.
"""

import json
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Any, Final, NamedTuple

from dscheck.common.annotations import read_signature
from dscheck.histories.capture.log_file import snapshot_json
from dscheck.histories.encoding import from_json
from dscheck.histories.not_found import is_plain_read
from dscheck.histories.watched_calls import KEY, Option, WatchedCall
from dscheck.specifications.functions import ArgumentKind, Effect, Function
from dscheck.specifications.meanings import may_mean

_KEY_NAMES: Final = {"name", "names", "keys", "k", "path"}
_VALUE_NAMES: Final = {
    "value", "val", "v", "item", "element", "data", "obj", "message", "payload", "x", "index", "priority",
    "amount", "delta", "n", "by", "step", "count", "old", "new", "expected", "offset",
}  # fmt: skip
_OPTION_NAMES: Final = {
    "timeout",
    "block",
    "blocking",
    "wait",
    "ttl",
    "expire",
    "retry",
    "retries",
    "deadline",
}
"""The optional parameters that are options of any function."""
_CONDITIONS: Final = {"nx", "xx", "if_absent", "if_exists", "if_not_exists", "prev_exist", "prev_value"}
"""The options with which a write may do nothing."""


class SplitCall(NamedTuple):
    argument: Any
    """The value. Several become a list."""
    key: Any
    default: Any
    """The result of a read that finds nothing."""
    details: WatchedCall
    """For the call in the header, its `arguments` are `(KEY, 0, Option("ttl", 5))`."""


class Parameters:
    """The parameters of a function that is recorded under `name`.

    `ignored` names the parameters that have no effect, according to the user.
    """

    def __init__(self, function: Callable[..., Any], name: str, ignored: Collection[str] = ()) -> None:
        try:
            parameters = list(read_signature(function).parameters.values())
        except ValueError:  # written in C, and without a signature
            parameters = []
        takes_value = may_mean(name, _stores_argument)
        self._is_read = is_plain_read(name)
        self._is_keyed = name == "delete" or may_mean(
            name, lambda meaning: meaning.is_lookup or meaning.overwrites
        )
        self._is_standard = self._is_read or self._is_keyed or takes_value
        self._takes_amount = may_mean(name, lambda meaning: meaning.argument is ArgumentKind.AMOUNT)
        self._takes_old_and_new = may_mean(name, lambda meaning: meaning.argument is ArgumentKind.OLD_AND_NEW)
        self._ignored = ignored
        self._defaults = {parameter.name: parameter.default for parameter in parameters}
        self._positional = [
            parameter.name for parameter in parameters if parameter.kind <= parameter.VAR_POSITIONAL
        ]
        self._variadic = next(
            (parameter.name for parameter in parameters if parameter.kind is parameter.VAR_POSITIONAL), ""
        )
        self._required = {parameter.name for parameter in parameters if parameter.default is parameter.empty}

        # The operands are the parameters that may be the key or a value. In `put(name, value)`, `name` is the
        # key. In `put(name)` it is not, because no operand would be left for the value. `_key` is "key" by
        # default, even if there is no such parameter.
        names = [parameter.name for parameter in parameters if parameter.name not in ("self", "cls")]
        operands = [
            name for name in names if name in self._required or name not in _OPTION_NAMES | _CONDITIONS
        ]
        first = next((name for name in self._positional if name in names), "")
        value_count = 1 if takes_value else 0
        may_be_key = self._is_keyed and first in _KEY_NAMES & self._required and len(operands) > value_count
        self._key = first if may_be_key and "key" not in names else "key"
        values = [name for name in operands if name != self._key]
        if takes_value and values and self._required.isdisjoint(values) and _VALUE_NAMES.isdisjoint(values):
            # In `set(name, thing=None)`, `thing` would be an option, and the write would have no value.
            # Treating the parameter as required makes it the value.
            self._required.add(values[0])
        self._self_count = 1 if self._positional[:1] in (["self"], ["cls"]) else 0

    def split(self, args: Sequence[Any], keywords: Mapping[str, Any]) -> SplitCall:
        names = [*self._positional, *[""] * len(args)]  # the extra arguments of `*args` have no name
        named = dict(zip(self._positional, args, strict=False)) | dict(keywords)
        # `pairs` has the (name, value) of each argument except `self`. Keywords that could have been
        # positional are put in the order of the signature, and the others come last.
        order = sorted(keywords, key=lambda name: names.index(name) if name in names else len(names))
        pairs = [
            *list(zip(names, args, strict=False))[self._self_count :],
            *((name, keywords[name]) for name in order),
        ]
        values, arguments = list[Any](), list[int | str | Option]()
        for name, value in pairs:
            if self._is_value(name):
                arguments.append(len(values))
                values.append(value)
            elif name != self._key:
                arguments.append(Option(name, _to_storable(value)))
            elif name != KEY:  # a key under another name, which a user's specification gets as an argument
                arguments.append(KEY)
        options = (argument.name for argument in arguments if isinstance(argument, Option))
        ignored = tuple(name for name in options if self._is_ignored(name, named.get(name)))
        is_plain = arguments == list(range(len(values)))
        return SplitCall(
            argument=values[0] if len(values) == 1 else values or None,
            key=named.get(self._key),
            default=named.get("default") if self._is_read else None,
            details=WatchedCall(
                () if is_plain else tuple(arguments), ignored, extras=self._list_extras(pairs)
            ),
        )

    def _list_extras(self, pairs: Sequence[tuple[str, Any]]) -> tuple[str, ...]:
        """Return the parameters other than options that a built-in data type would misread in a call.

        Such a type expects no value for a read, and one value for a write:

            signature          call            extras   reason
            pop(index=-1)      pop(0)          index    the type's `pop` takes no value
            append(*items)     append(1, 2)    items    the type would append the one element [1, 2]
            increment(n=2)     increment()     n        the type would add 1

        A required parameter is not listed, except `*items`. Nothing is listed for a function that is not
        standard, for one like `cas`, which expects two values, or for a keyed one with `*items`.
        """
        passed = [name for name, _ in pairs if self._is_value(name)]
        if self._takes_amount and not passed:  # it would count as 1
            omitted = (name for name in self._defaults if name in _VALUE_NAMES)
            return tuple(
                name for name in omitted if type(default := self._defaults[name]) is int and default != 1
            )
        if not self._is_standard or self._takes_old_and_new or (self._variadic and self._is_keyed):
            return ()
        extras = passed if self._is_read else passed[1:]
        names = (name or self._variadic for name in extras if name not in self._required - {self._variadic})
        return tuple(dict.fromkeys(filter(None, names)))

    def _is_ignored(self, name: str, value: Any) -> bool:
        """Whether an option has no effect: the user says so, or it has its default value.

        The option called `default`, as in `get(key, default=0)`, is the result for a missing key. It affects
        the result even at its default value, so only the user can have it ignored.
        """
        default = self._defaults.get(name)
        is_default = (
            isinstance(value, int | float | str) and type(value) is type(default) and value == default
        )
        return name in self._ignored or (name != "default" and (is_default or value is default))

    def _is_value(self, name: str) -> bool:
        return name != self._key and not self._is_option(name)

    def _is_option(self, name: str) -> bool:
        """Whether a parameter is an option. The name is empty for an extra argument of `*args`.

        A required or unnamed parameter is not an option, except the `default` of a read.
        """
        if not name or name in self._required:
            return name == "default" and self._is_read
        is_standard_option = self._is_standard and name not in _VALUE_NAMES
        return name in _OPTION_NAMES or name in self._ignored or is_standard_option


def _stores_argument(function: Function) -> bool:
    stored = (ArgumentKind.VALUE, ArgumentKind.TEXT, ArgumentKind.OLD_AND_NEW)
    return function.effect is Effect.WRITE and function.argument in stored


def _to_storable(value: Any) -> Any:
    """Return a copy of an option's value, or the name of its type if a history cannot store it."""
    if value is None or type(value) in (int, bool, str):
        return value
    try:
        return from_json(json.loads(snapshot_json(value)))
    except TypeError, ValueError, RecursionError:
        return f"<{type(value).__name__}>"
