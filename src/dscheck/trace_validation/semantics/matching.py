"""Compares a model's values (`actual`) with the values in a log (`logged`), and formats both for messages.

A log has JSON or text, so the comparison is looser than `==`. A list may stand for a set, and text for a
number:

>>> matches(frozenset({1, 2}), [2, 1]), matches(3, "3"), matches(1, True)
(True, True, False)

A mapping may also give `...` for any value, or a predicate:

>>> matches((1, 5), [..., lambda number: number > 4])
True

A node or a member of an enum matches its name, and a message or record matches a pattern. The log must list
all entries of a dict, but may list only some of a table. A value also matches the text that a trace prints
for it.
"""

import ast
import json
import re
import warnings
from collections import Counter, defaultdict, deque
from collections.abc import Mapping, Sequence, Set
from contextlib import suppress
from dataclasses import is_dataclass
from decimal import Decimal
from enum import Enum
from typing import Any, Final

from dscheck._engine import Packed
from dscheck.checker.notation.codec import pack, unpack
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.values import format_value, key, sort_entries
from dscheck.common.formatting import shorten
from dscheck.common.new_builtins import DICT_TYPES
from dscheck.trace_validation.readings import LogError
from dscheck.trace_validation.semantics.large_values import Entries, LongItems, is_literal

ATOMS: Final = frozenset((type(None), bool, int, str))
_NUMBERS: Final = (int, float)
NUMBER: Final = re.compile(r"[-+]?[0-9]++(\.[0-9]*+)?([eE][-+]?[0-9]{1,3})?")
_INDEX: Final = re.compile(r"-?\d{1,18}")
_MAX_WIDTH: Final = 160
PARSE_ERRORS: Final = (SyntaxError, ValueError, TypeError, RecursionError, MemoryError)


class _Missing:
    def __repr__(self) -> str:
        return "missing"


MISSING: Final = _Missing()
"""The value of an item that does not exist. Nothing matches it."""


class TableEntries(dict[Any, Any]):
    """The value of a table. Unlike for another dict, a log may list only some of its entries."""


def matches(actual: Any, logged: Any) -> bool:
    if actual is logged:
        return True
    logged_type = type(logged)
    if logged_type is type(actual) and logged_type in ATOMS:
        # A trace prints a string with its quotes, so that form matches too.
        return bool(actual == logged) or (logged_type is str and logged == repr(actual))
    if actual is MISSING:
        return False
    actual = unpack(actual)
    if logged_type is dict:
        return _matches_mapping(actual, logged)
    if logged is ...:
        return True
    if (
        isinstance(actual, Enum)
        and logged_type in ATOMS
        and (logged == actual.name or matches(actual.value, logged))
    ):
        return True
    if logged_type is str:
        return _matches_text(actual, logged)
    if isinstance(logged, Mapping):
        return _matches_mapping(actual, logged)
    if isinstance(logged, list | tuple | Set):
        return _matches_items(actual, logged)
    if logged_type in _NUMBERS and type(actual) in _NUMBERS:
        return bool(actual == logged)
    if callable(logged) and not isinstance(logged, type):
        return bool(logged(actual))
    # What remains is an object that a mapping has built, such as a message. A node matches only itself or its
    # name, which were tested above.
    return logged_type is type(actual) and not isinstance(actual, Node) and _is_same(actual, logged)


def _is_same(actual: Any, logged: Any) -> bool:
    """Compare two objects by type and content, but not by the order of their dicts."""
    first, second = pack(actual, "a value"), pack(logged, "a value from the mapping")
    if type(first) is type(second) is Packed:
        return bool(first.unordered_key() == second.unordered_key())
    return key(first) == key(second)


def _matches_text(actual: Any, text: str) -> bool:
    """Compare a value that is no string with a text from a trace, a table or logfmt."""
    if isinstance(actual, frozenset | set):
        return _matches_set_text(actual, text)
    if type(actual) in _NUMBERS and NUMBER.fullmatch(text):
        return bool(actual == (float(text) if type(actual) is float else Decimal(text)))
    if actual is None or type(actual) is bool:
        return text.lower() in (str(actual).lower(), json.dumps(actual))
    shown = format_value(actual)
    return text == shown or ("{" in shown and sort_entries(text) == sort_entries(shown))


def _matches_set_text(members: Set[Any], text: str) -> bool:
    """Compare a set with its text in a trace, whose order depends on the set's declaration."""
    if not (text.startswith("{") and text.endswith("}")):
        return False
    # A member's text may contain commas, so the text is not split. Remove members from its start instead, the
    # longest first: for "{(1, 2), 3}", `rest` is "(1, 2), 3, ", then "3, ", and then "". The text of an empty
    # set leaves ", ".
    remaining = sorted(map(format_value, members), key=len, reverse=True)
    rest = f"{text[1:-1]}, "
    while first := next((member for member in remaining if rest.startswith(f"{member}, ")), None):
        remaining.remove(first)
        rest = rest.removeprefix(f"{first}, ")
    return not remaining and rest == ("" if members else ", ")


def _matches_mapping(actual: Any, logged: Mapping[Any, Any]) -> bool:
    if isinstance(actual, TableEntries):
        return all(matches(get_item(actual, name), value) for name, value in logged.items())
    if isinstance(actual, DICT_TYPES):
        return find_different_entry(actual, logged) is None
    return (is_dataclass(actual) or hasattr(actual, "_fields")) and find_difference(actual, logged) is None


def find_different_entry(actual: dict[Any, Any], logged: Mapping[Any, Any]) -> tuple[Any, Any, Any] | None:
    """Return a key at which two dicts differ, with the model's and the log's value; one may be MISSING.

    As for Python's `==`, a count of 0 in a `Counter` is the same as a missing key.
    """
    is_counter, has_literal_keys = isinstance(actual, Counter), all(map(is_literal, actual))
    unshown = dict(actual)
    for name, value in logged.items():
        model_key = _find_key(actual, name, has_literal_keys=has_literal_keys)
        entry = actual.get(model_key, 0 if is_counter else MISSING)
        if entry is MISSING or not matches(entry, value):
            return name if model_key is MISSING else model_key, entry, value
        unshown.pop(model_key, None)
    return next(((name, entry, MISSING) for name, entry in unshown.items() if entry or not is_counter), None)


def _matches_items(actual: Any, logged: Sequence[Any] | Set[Any]) -> bool:
    if not isinstance(actual, list | tuple | deque | frozenset | set) or len(actual) != len(logged):
        return False
    if isinstance(actual, Set) or isinstance(logged, Set):
        return matches_in_any_order(list(actual), list(logged))
    return all(map(matches, actual, logged))


def matches_in_any_order(actual: Sequence[Any], logged: Sequence[Any]) -> bool:
    """Return whether the items can be paired so that each pair matches (bipartite matching)."""
    if len(actual) != len(logged):
        return False
    if all(type(item) in ATOMS for item in (*actual, *logged)) and {*map(key, actual)} == {*map(key, logged)}:
        # Both sides have the same distinct atoms, so each is paired with an equal one, without a search. The
        # lengths are equal too, so only duplicates can prevent that, as in [1, 1, 2] and [1, 2, 2]. To count
        # them, the items are sorted by `repr`, since mixed types have no order.
        has_duplicates = len(set(actual)) < len(actual)
        if not has_duplicates or sorted(map(repr, actual)) == sorted(map(repr, logged)):
            return True
        if len(set(map(type, actual))) == 1:  # otherwise a logged "1" may still stand for the number 1
            return False
    partner: dict[int, int] = {}  # from an index in `actual` to one in `logged`

    def augment(wanted: int, tried: set[int]) -> bool:
        for index, item in enumerate(actual):
            if index not in tried and matches(item, logged[wanted]):
                tried.add(index)
                if index not in partner or augment(partner[index], tried):
                    partner[index] = wanted
                    return True
        return False

    return all(augment(wanted, set()) for wanted in range(len(logged)))


def find_difference(record: Any, pattern: Mapping[str, Any]) -> str | None:
    """Return the first field of a pattern that a message or record does not match.

    The field "type" names the class of the record, unless the record has a field of that name itself.
    """
    names_class = "type" in pattern and not hasattr(record, "type")
    if names_class and pattern["type"] not in (type(record), type(record).__name__):
        return "type"
    for name, logged in pattern.items():
        if getattr(record, name, MISSING) is logged or (names_class and name == "type"):
            continue
        if not matches(get_field(record, name), logged):
            return name
    return None


def get_field(record: Any, name: str) -> Any:
    """Return a field of a message or record, or its length for `len(field)`; MISSING if there is none."""
    value = getattr(record, name, MISSING)
    if value is MISSING and name.startswith("len(") and name.endswith(")"):
        return get_length(getattr(record, name[4:-1], MISSING))
    return value


def get_length(value: Any) -> Any:
    return len(value) if hasattr(value, "__len__") else MISSING


def get_item(container: Any, logged: Any) -> Any:
    """Return the entry of a dict or the item of a sequence, by a key as a log writes it; or else MISSING.

    For the nested path `x[a][b]`, the caller passes all that is between the outer brackets, `a][b`. If that
    is no key itself, it is split here. A `defaultdict` or `Counter` has a default for a missing key.
    """
    if isinstance(container, DICT_TYPES):
        has_literal_keys = not isinstance(container, TableEntries) and all(map(is_literal, container))
        if (name := _find_key(container, logged, has_literal_keys=has_literal_keys)) is not MISSING:
            return container[name]
    if type(logged) is str and "][" in logged:
        first, _, rest = logged.partition("][")
        inner = get_item(container, first)
        return MISSING if inner is MISSING else get_item(inner, rest)
    if isinstance(container, DICT_TYPES):
        if isinstance(container, defaultdict) and container.default_factory is not None:
            return container.default_factory()
        return 0 if isinstance(container, Counter) else MISSING
    if not (isinstance(container, list | tuple | deque | LongItems) and _INDEX.fullmatch(logged)):
        raise LogError(
            f"{describe(container)} has no item [{abridge(logged)}]; only dicts, lists and tuples have items"
        )
    return unpack(container[int(logged)]) if -len(container) <= int(logged) < len(container) else MISSING


def _find_key(container: Mapping[Any, Any], logged: Any, *, has_literal_keys: bool) -> Any:
    """Return the key of a dict that a logged one means, or MISSING.

    A *literal* is an integer, a string, or a tuple of these. The first case that applies decides:

        logged              the dict's keys   method
        "a", itself a key   any               it is that key
        "(1, 2)", a text    all literals      it is parsed, and looked up
        (1, 2), a key       all literals      it is that key
        anything else       any               it is compared with each key: "s1" matches the node s1
    """
    if type(logged) is str and logged in container:
        return logged
    if has_literal_keys and type(logged) is str:
        return literal if (literal := parse_key(logged)) in container else MISSING
    if has_literal_keys and is_literal(logged) and logged in container:
        return logged
    return next((name for name in container if matches(name, logged)), MISSING)


def list_keys(entries: Entries, logged: str) -> list[Any]:
    """Return the keys of a dict variable that a text may mean. Literal keys need no search.

    A present entry is true even if its value is 0, because it is a tuple.
    """
    if entries.has_literal_keys or entries.get(logged):
        return [name for name in (logged, parse_key(logged)) if entries.get(name)]
    return [name for name, _ in entries.items() if matches(name, logged)]


def parse_key(text: str) -> Any:
    """Return the int, quoted string or tuple of these that a text describes; or else the text."""
    if len(text) < _MAX_WIDTH and NUMBER.fullmatch(text):
        number = Decimal(text)
        return int(number) if number == number.to_integral_value() else text
    if text.startswith(("(", "'", '"')):
        with suppress(*PARSE_ERRORS), warnings.catch_warnings(action="ignore"):
            return value if is_literal(value := ast.literal_eval(text)) else text
    return text


def describe_record(record: Any) -> str:
    if hasattr(record, "step"):
        return "the initial state" if record.step is None else str(record.step.label)
    return shorten(json.dumps(record, ensure_ascii=False, default=repr, skipkeys=True), 3 * _MAX_WIDTH)


def abridge(text: object) -> str:
    return shorten(str(text), _MAX_WIDTH)


def quote(value: object) -> str:
    return abridge(repr(value))


def describe(value: Any) -> str:
    if callable(value) and not isinstance(value, type | str):
        return "a value that passes the mapping's test"
    if isinstance(value, Mapping) and "type" in value:
        fields = ", ".join(f"{name}={describe(part)}" for name, part in value.items() if name != "type")
        return shorten(f"{getattr(value['type'], '__name__', value['type'])}({fields})", 3 * _MAX_WIDTH)
    return shorten("..." if value is ... else format_value(value), _MAX_WIDTH)
