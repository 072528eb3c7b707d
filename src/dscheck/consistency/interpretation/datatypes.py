"""Detect the data type of a history, and build its specification.

The type is the one that the input declares, or else the likeliest that has all the functions:

>>> list_fitting_types({"enqueue", "dequeue"})
['queue']
>>> list_fitting_types({"add", "read"})
['set', 'counter']

Where types share their functions, the values decide: here it is a counter if `read` returns numbers. Synonyms
have been renamed before, by function_names.py.
"""

import inspect
from collections.abc import Collection, Iterable, Iterator, Set
from decimal import Decimal
from difflib import get_close_matches
from fractions import Fraction
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from dscheck.common.errors import DscheckError
from dscheck.common.lazy import LazyModule
from dscheck.common.option_names import format_option
from dscheck.consistency.definitions.auxiliary_functions import is_auxiliary
from dscheck.consistency.interpretation import sizes
from dscheck.consistency.interpretation.initial_values import apply_initial_value
from dscheck.consistency.interpretation.locks import has_tokens
from dscheck.histories.assertion_names import ASSERTIONS
from dscheck.histories.errors import HistoryError, shorten_input
from dscheck.histories.history import MICRO_KINDS, OK, UNREAD_VERSIONS, History
from dscheck.histories.values import ATOM, COMPOUND, LIST, MAP, NIL, SET
from dscheck.specifications.catalogue import ALIASES, DETECTION_ORDER, SPECIFICATIONS, by_name, canonical
from dscheck.specifications.meanings import PUTS_AND_TAKES, match_functions
from dscheck.specifications.numbers import is_number
from dscheck.specifications.sized import SIZED
from dscheck.specifications.specification import Specification

if TYPE_CHECKING:
    from dscheck.consistency import log_records
else:
    log_records = LazyModule("dscheck.consistency.log_records")

TRANSACTIONS: Final = {"list-append", "rw-register", "mixed-objects"}
"""The transactional data types, to which isolation levels apply.

All but list-append can also be checked as a multi-register.
"""

_MICRO_OPERATIONS: Final = {
    "list-append": {"r", "append"},
    "rw-register": {"r", "w", "scan", "delete"},
    "set": {"r", "add"},
    "mixed-objects": set(MICRO_KINDS),
}
"""The micro-operations of each transactional type. The first type that covers a history is chosen."""
_KAFKA_FUNCTIONS: Final = {"subscribe", "seek", "committed", "txn", "crash", "debug-topic-partitions"}
"""Histories of a log, such as Jepsen's, may have these too."""
_NUMBERS: Final = (int, float, Decimal, Fraction)


def list_fitting_types(functions: Set[str]) -> list[str]:
    """Return the data types that have all these functions under these very names, the likeliest first."""
    if functions == {"txn"}:
        return ["multi-register"]
    fitting = []
    for name in DETECTION_ORDER:
        known = set(SPECIFICATIONS[name].functions)
        if name == "log":
            known.update(_KAFKA_FUNCTIONS)
        if functions <= known:
            fitting.append(name)
    return fitting


def without_auxiliary(functions: Iterable[str]) -> set[str]:
    return {function for function in functions if not is_auxiliary(function)}


def find_queue_type(functions: Set[str]) -> str:
    """Return the likeliest type with these functions if it is a queue or a stack, and else nothing."""
    fitting = list_fitting_types(functions) if functions else []
    return fitting[0] if fitting and fitting[0] in PUTS_AND_TAKES else ""


def find_sized_type(functions: Set[str]) -> str:
    """Return the likeliest type with these functions if it may have a size too, and else nothing."""
    fitting = list_fitting_types(functions) if functions else []
    return fitting[0] if fitting and fitting[0] in SIZED else ""


def is_versioned_kv(history: History, used: Collection[str]) -> bool:
    """Whether versioned-kv has all these functions, and one that kv lacks is called with a map.

    The map distinguishes functions such as `txn` from those of the same name in other types.
    """
    if len(match_functions(used, "versioned-kv")) < len(used):
        return False
    codes = history.argument[~history.calls(*match_functions(used, "kv"))]
    compounds = codes[(codes >= COMPOUND) & (codes < ATOM)] - COMPOUND
    return any(history.values.kinds[index] == MAP for index in compounds)


class UnknownTypeError(DscheckError):
    """No data type has the functions of a history."""


def detect(history: History) -> str:
    """Return the data type that the format declares, or else the one that fits the functions and values.

    The result is a name in `SPECIFICATIONS` or `TRANSACTIONS`. Raises DscheckError if no type fits.
    """
    name = _detect_name(history)
    elements = history.argument[history.calls("add")]
    if name == "set" and len(elements) and bool((elements == NIL).all()):
        raise DscheckError(
            f"no data type fits {history.name}: a set's add takes an element, but no add has an argument; "
            f"if a column has the element or the amount, use {format_option('columns', 'argument=...')}; "
            f"if each adds 1 to a counter, use {format_option('functions', 'add=inc')}, where add is "
            "the log's own name for that function"
        )
    return name


def _refuse_declared(history: History, declared: object) -> HistoryError:
    known = (*SPECIFICATIONS, *TRANSACTIONS)
    similar = get_close_matches(str(declared).lower(), [*known, *ALIASES], n=1)
    advice = f"did you mean {similar[0]}?" if similar else f"the built-in ones are {', '.join(known)}."
    problem = f"unknown datatype {shorten_input(repr(declared))} in the header"
    fix = f"{advice} For a type of your own, use {format_option('model', './mine.py:Mine')}"
    return HistoryError(problem, file=history.name, line=1, fix=fix)


def _detect_name(history: History) -> str:
    declared = history.hints.get("datatype")
    if isinstance(declared, str):
        declared = ALIASES.get(declared, declared)
        if declared in SPECIFICATIONS or declared in TRANSACTIONS:
            return declared
    # Other formats have their own names for types, and so has a run that only its assertions check.
    if declared not in (None, ASSERTIONS) and history.format == "jsonl":
        raise _refuse_declared(history, declared)
    if history.micro is not None:
        kinds = {MICRO_KINDS[kind] for kind in history.micro.kinds}
        return next(name for name, supported in _MICRO_OPERATIONS.items() if kinds <= supported)
    used = {history.functions[number] for number in np.unique(history.function)}
    initial = history.metadata.initial
    # A peek returns the first, last or best element, so the type matters once there are two elements.
    if used == {"peek"} and isinstance(initial, tuple) and len(initial) > 1:
        raise DscheckError(
            f"{history.name} has only peeks, whose results differ between a queue, a stack and a priority "
            f"queue: name one with {format_option('model')}"
        )
    candidates = list_fitting_types(used) if used else []
    if candidates:
        name = next((name for name in candidates if _accepts_initial(name, initial)), candidates[0])
        return _disambiguate(history, name, used)
    if is_versioned_kv(history, used):
        return "versioned-kv"
    if queue := find_queue_type(without_auxiliary(used)):
        return queue
    if list_fitting_types(without_auxiliary(used)) == ["log"]:
        return "log"
    if collection := find_sized_type(sizes.select_others(used)):
        return _disambiguate(history, collection, sizes.select_others(used))
    unread = (omission for omission in history.account.left_out if omission.name == UNREAD_VERSIONS)
    notes = "".join(f". Note: {shorten_input(omission.reason)}" for omission in unread)
    functions = (", ".join(sorted(used)) or "none") + (
        f"; the format declares {declared!r}" if declared else ""
    )
    raise UnknownTypeError(
        f"{history.name} has the functions {shorten_input(functions)}: no data type is "
        f"recognised{notes}. Rename the functions with {format_option('functions', 'OLD=NEW,...')}, "
        f"or name the data type with {format_option('model')}. It can be your own class, as in "
        f"./mine.py:Mine, or one of {', '.join(SPECIFICATIONS)}"
    )


def apply_transaction_options(history: History, model: str) -> tuple[History, str]:
    """Move the initial value of `rw-register:initial=0` into the history; leave other models as they are."""
    name, _, options = model.partition(":")
    if history.micro is None or not options or canonical(name) not in TRANSACTIONS:
        return history, model
    return apply_initial_value(history, by_name(f"multi-register:{options}")), name


def resolve_transactional(history: History, name: str) -> str:
    """Return the canonical name of a type of transactions; empty for another type, or other operations.

    Raises DscheckError if the history has micro-operations that the type lacks.
    """
    name = canonical(name)
    if history.micro is None or name not in TRANSACTIONS:
        return ""
    kinds = {MICRO_KINDS[kind] for kind in history.micro.kinds}
    if unsupported := sorted(kinds - _MICRO_OPERATIONS[name]):
        raise DscheckError(
            f"{history.name} has transactions with {', '.join(unsupported)}, which {name} does not have: "
            f"leave {format_option('model')} out"
        )
    return name


def _accepts_initial(name: str, initial: Any) -> bool:
    """Whether the data type can start with this value, as a queue cannot with a number."""
    try:
        SPECIFICATIONS[name](initial=initial)  # type: ignore[call-arg]
    except DscheckError:
        return False
    return True


def _disambiguate(history: History, name: str, used: set[str]) -> str:
    """Choose between `name` and the types that have the same functions, mostly by the types of results.

    `name` is the likeliest type by the functions alone. It is replaced as follows:

        name            evidence                                            result
        cas-register    only reads, which return lists, sets or maps        append-list, set or bank
        cas-register    otherwise, if there is no cas                       register
        set             reads return numbers                                counter
        set             reads return strings, and adds take numbers         counter
        lock            no acquire or release has a fencing token           mutex
        multi-register  `txn` takes a map                                   versioned-kv
        multi-register  `txn` has the steps of a Kafka-like log             log
    """
    if name == "cas-register" and "cas" not in used:
        collection_types: dict[type, str] = {tuple: "append-list", frozenset: "set", dict: "bank"}
        if used == {"read"}:
            for result_type in _list_result_types(history, "read"):
                if result_type in collection_types:
                    return collection_types[result_type]
        return "register"
    if name == "set" and used <= {"add", "read"}:
        result_types = set(_list_result_types(history, "read"))
        # A read of a set returns a collection. So a string is more likely a counter's number in quotes.
        is_counter = result_types & set(_NUMBERS) or (str in result_types and _adds_numbers(history))
        return "counter" if is_counter else "set"
    if name == "lock":
        return "lock" if has_tokens(history) else "mutex"
    if name == "multi-register" and is_versioned_kv(history, used):
        return "versioned-kv"
    if name == "multi-register" and log_records.has_transactions(history):
        return "log"
    return name


def _adds_numbers(history: History) -> bool:
    codes = np.unique(history.argument[history.calls("add")])
    return all(is_number(history.values.value(code)) for code in codes.tolist())


def _list_result_types(history: History, function: str) -> Iterator[type]:
    """Yield the types of a function's non-nil results, possibly with repeats."""
    if function not in history.functions:
        return
    number = history.functions.index(function)
    codes = np.unique(history.result[(history.function == number) & (history.outcome == OK)])
    codes = codes[codes != NIL]
    if (codes < COMPOUND).any():
        yield int
    compounds = {LIST: tuple, SET: frozenset, MAP: dict}
    compound_indices = codes[(codes >= COMPOUND) & (codes < ATOM)] - COMPOUND
    yield from (compounds[history.values.kinds[index]] for index in compound_indices)
    yield from (type(history.values.atoms[index]) for index in (codes[codes >= ATOM] - ATOM).tolist())


def build_specification(history: History, name: str | None = None) -> Specification:
    """Return the named or detected specification, with the options that the history's hints set.

    The hints used are `order` ("min" or "max", for priority queues), and those that are named like an option.
    Options in the name override them. Raises DscheckError for an unknown name.
    """
    name = detect(history) if name is None else name
    if name == "list-append":
        problem = "transactions that append to lists: request an isolation level, such as strict-serializable"
        if history.micro is None:
            problem = "no transactions, but list-append is transactional: for a single list use append-list"
        raise DscheckError(f"{history.name} has {problem}")
    # As one object, a store with transactions is a multi-register: registers that a call accesses atomically.
    name = "multi-register" if name in TRANSACTIONS else name
    cls = None if ".py" in name else SPECIFICATIONS.get(canonical(name.partition(":")[0]))
    # The user's own class in a Python file takes no hints. For an unknown name, `by_name` raises.
    if cls is None:
        return by_name(name)
    parameters = inspect.signature(cls).parameters
    hints = {
        hint: history.hints.get(hint)
        for hint in ("initial", "capacity", "rate", "versions", "tolerance", "late")
    }
    options = {hint: value for hint, value in hints.items() if hint in parameters and value is not None}
    if "largest_first" in parameters and "order" in history.hints:
        options["largest_first"] = history.hints["order"] != "min"
    return by_name(name, **options)
