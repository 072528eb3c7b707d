"""Rename the functions that clients call, such as `tryLock`, to a data type's own names, such as `acquire`.

Each specification declares the synonyms of its functions. If the user or the input names a data type, its
synonyms apply. Otherwise the names must identify the type together:

    recorded names     renamed to           as those of a
    offer, take        (ambiguous)          queue or priority queue: the user must name it
    enq, deq           enqueue, dequeue     queue
    r, w               read, write          register
"""

from collections.abc import Collection, Mapping
from dataclasses import replace

import numpy as np
import numpy.typing as npt

from dscheck.common.account import Account, Guess
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import with_article
from dscheck.common.option_names import format_option
from dscheck.consistency.interpretation import sizes
from dscheck.consistency.interpretation.datatypes import (
    find_queue_type,
    find_sized_type,
    is_versioned_kv,
    list_fitting_types,
    without_auxiliary,
)
from dscheck.histories.history import OK, History
from dscheck.histories.values import ATOM, COMPOUND, LIST, NIL, SET
from dscheck.specifications.catalogue import DETECTION_ORDER
from dscheck.specifications.functions import simplify_name
from dscheck.specifications.meanings import (
    PUTS_AND_TAKES,
    declared_functions,
    match_functions,
    may_mean,
    meanings,
)
from dscheck.specifications.specification import Specification


def canonicalise_functions(history: History, model: str | Specification | None) -> History:
    """Rename the history's functions to those of the data type that `model` or the history names.

    If neither names one, use the type whose synonyms cover all functions. Raises DscheckError if several do.
    """
    if history.micro is not None:
        return history
    used = _list_used(history)
    named = model or str(history.hints.get("datatype", ""))
    if isinstance(named, Specification) and not declared_functions(named):
        return rename_functions(history, _match_undeclared(used, named))
    # A function that the named type lacks keeps its name, and is reported when the history is checked.
    if model or declared_functions(named):
        return rename_functions(history, _match_names(used, named))
    if not list_fitting_types(used):
        renaming = (
            _infer_names(history, used)
            or _infer_sized_names(history, used)
            or _infer_queue_names(history, used)
        )
        history = rename_functions(history, renaming)
    if not named and _list_used(history) == {"read", "write"} and are_writes_adds(history):
        return rename_functions(history, {"write": "add"})
    return history


def _list_used(history: History) -> set[str]:
    return {history.functions[number] for number in np.unique(history.function)}


def _infer_names(history: History, used: Collection[str]) -> dict[str, str]:
    """Return the renaming for the one data type that has all these functions; empty if no type has."""
    renamings: dict[str, dict[str, str]] = {}  # by data type, the likeliest first
    for datatype in DETECTION_ORDER:
        if len(renaming := _match_names(used, datatype)) == len(used):
            renamings[datatype] = renaming
    if not renamings and is_versioned_kv(history, used):
        return _match_names(used, "versioned-kv")
    # Prefer the types whose own names differ from these only in spelling.
    literal = {
        datatype: renaming
        for datatype, renaming in renamings.items()
        if all(_is_respelling(name, own) for name, own in renaming.items())
    }
    renamings = _drop_unlikely(history, literal or renamings)
    # Types that rename the functions alike are no ambiguity; the likeliest of them stands for all.
    distinct = {frozenset(renaming.items()): name for name, renaming in reversed(renamings.items())}
    if len(distinct) > 1:
        raise DscheckError(
            f"{history.name} has the functions {', '.join(sorted(used))}, and they may be those of "
            f"{' or '.join(map(with_article, sorted(distinct.values())))}: "
            f"name it with {format_option('model')}"
        )
    return next(iter(renamings.values()), {})


def _is_respelling(name: str, own: str) -> bool:
    """`TryPop` counts as a spelling of `pop`. But `tryAcquire` suggests a rate limiter as much as a lock."""
    simple = simplify_name(name)
    return simplify_name(own) == (simple if own == "acquire" else simple.removeprefix("try"))


def _infer_sized_names(history: History, used: Collection[str]) -> dict[str, str]:
    """Return the renaming for a collection that also has `size` or `is_empty`."""
    others = sizes.select_others(used)
    if not others or list_fitting_types(others):
        return {}
    renaming = _infer_names(history, others)
    return renaming if find_sized_type(set(renaming.values())) else {}


def _infer_queue_names(history: History, used: Collection[str]) -> dict[str, str]:
    """Return the renaming for a queue that also has auxiliary functions, such as `ack`."""
    others = without_auxiliary(used)
    if not others or list_fitting_types(others):
        return {}
    renaming = _infer_names(history, others)
    return renaming if find_queue_type(set(renaming.values())) else {}


def _match_names(used: Collection[str], model: str | Specification) -> dict[str, str]:
    return {name: function.name for name, function in match_functions(used, model).items()}


def _drop_unlikely(history: History, renamings: dict[str, dict[str, str]]) -> dict[str, dict[str, str]]:
    """Choose among registers, stores, lists and sets, which share names such as `get` and `write`.

    Without this choice, most histories of these types would be refused as ambiguous. `renamings` has the
    types that fit all names, and "kv" is the key-value store. The first of these cases that applies decides:

        types that fit       choice
        cas-register         Not the set, which `are_writes_adds` may still find by the values. If kv fits
                             too, both mean the same. Then kv is chosen if it renames fewer names, and none
                             becomes `cas`. So `get` and `put` give kv, and `read` and `write` a register.
        append-list          Not kv.
        kv and set           The set if the values look like a set's, and otherwise kv.
    """
    unlikely = set()
    if "cas-register" in renamings:
        unlikely.add("set")  # `are_writes_adds` looks at the values later
        if "kv" in renamings:  # both give these functions the same meaning
            is_kv_closer = _count_renamed(renamings["kv"]) < _count_renamed(renamings["cas-register"])
            unlikely.add("cas-register" if is_kv_closer and "cas" not in renamings["kv"].values() else "kv")
    elif "append-list" in renamings:
        unlikely.add("kv")
    elif {"kv", "set"} <= renamings.keys():
        unlikely.add("kv" if _has_elements(history, renamings["set"]) else "set")
    return {datatype: renaming for datatype, renaming in renamings.items() if datatype not in unlikely}


def _count_renamed(renaming: Mapping[str, str]) -> int:
    return sum(old.lower() != new for old, new in renaming.items())


def _has_elements(history: History, renaming: Mapping[str, str]) -> bool:
    """Whether, under a set's names, every update has an element and every read returns a collection."""
    reads = history.calls(*(name for name, own in renaming.items() if own == "read"))
    results = history.result[reads & (history.result != NIL)]
    return bool((history.argument[~reads] != NIL).all() and ((results >= COMPOUND) & (results < ATOM)).all())


def _match_undeclared(used: Collection[str], specification: Specification) -> dict[str, str]:
    """Match names to a user's specification that only lists the names of its functions.

    A recorded name that the specification lacks is renamed in two cases:

    * It is a synonym of a built-in function that the specification lists: `r` becomes `read`.
    * It is the built-in name for inserting or taking, and the specification has the names of Python's queues.
      `Recorder.watch` records a call of `put` as `enqueue`, so that becomes `put` or `put_nowait` again.
    """
    functions = specification.functions
    renaming = {}
    for name, meaning in meanings(used).items():
        candidates = [meaning.name]
        for pair in PUTS_AND_TAKES.values():
            if name in pair:
                method = "get" if name == pair[1] else "put"
                candidates += [method, f"{method}_nowait"]
        own = next((candidate for candidate in candidates if candidate in functions), None)
        if name not in functions and own is not None:
            renaming[name] = own
    return renaming


def are_writes_adds(history: History) -> bool:
    """Whether `write` adds to a set: single values are written, and reads return collections of them."""
    values, written = history.values, history.argument[history.calls("write")]
    results = history.result[history.calls("read") & (history.outcome == OK) & (history.result != NIL)]
    if (
        not len(written)
        or not ((results >= COMPOUND) & (results < ATOM)).all()
        or ((written >= COMPOUND) & (written < ATOM)).any()
    ):
        return False
    # One read that looks like a set suffices: a set, an empty list, or a list with a written value.
    elements = set(written.tolist())
    reads = ((values.kinds[code - COMPOUND], values.item_codes(code)) for code in np.unique(results).tolist())
    return any(
        kind == SET or (kind == LIST and (not items or not elements.isdisjoint(items)))
        for kind, items in reads
    )


def rename_functions(history: History, renaming: Mapping[str, str]) -> History:
    """Apply a renaming. Raises HistoryError if that makes an operation ambiguous."""
    if all(name == new_name for name, new_name in renaming.items()):
        return history
    for name, new_name in renaming.items():
        if name != new_name and (ambiguous := _mark_ambiguous(history, name, new_name)).any():
            raise history.error_at(
                int(ambiguous.argmax()),
                f"{name} does not record what it returned, or from which object",
                fix="record the returned value, or a lock's true or false, and the object as the key",
            )
    names = [renaming.get(name, name) for name in history.functions]
    functions = tuple(dict.fromkeys(names))
    numbers = np.array([functions.index(name) for name in names], history.function.dtype)
    guesses = tuple(Guess.of_renaming(old, new) for old, new in sorted(renaming.items()) if old != new)
    account = history.account + Account(guesses=guesses)
    return replace(history, functions=functions, function=numbers[history.function], account=account)


def _mark_ambiguous(history: History, name: str, new_name: str) -> npt.NDArray[np.bool_]:
    """Return a mask of the successful calls whose meaning would be unclear under the new name.

        call                  new name    why it is unclear
        get(3) -> 5           read        it may read only a part of the object
        tryLock() -> nil      acquire     it may have failed
        TryPop() -> true      pop         the element was returned in another way, as in .NET
        take("q") -> nil      dequeue     its argument may be the queue or the element

    A read whose argument equals its result only repeats the value, and is clear.
    """
    ambiguous: npt.NDArray[np.bool_] = history.calls(name) & (history.outcome == OK)
    if new_name == "read":
        # A later pass takes an argument like that of `get("x")` as the key, or refuses it.
        is_name = history.argument >= ATOM
        ambiguous &= (history.argument != NIL) & (history.argument != history.result) & ~is_name
    elif simplify_name(name).startswith("try") and may_mean(name, lambda function: function.may_find_nothing):
        ambiguous &= _mark_flags(history) | ((history.result == NIL) & (history.argument != NIL))
    elif simplify_name(name).startswith("try"):
        ambiguous &= history.result == NIL
    else:
        ambiguous &= (history.result == NIL) & (history.argument != NIL) & (new_name in ("dequeue", "poll"))
    return ambiguous


def _mark_flags(history: History) -> npt.NDArray[np.bool_]:
    """Return a mask of the results that have a flag of success, as in `true` or `[5, true]`.

    A value that is also an argument is an element, whatever it looks like.
    """
    codes = np.setdiff1d(history.result[history.result >= COMPOUND], history.argument).tolist()
    return np.isin(history.result, [code for code in codes if _has_flag(history.values.value(code))])


def _has_flag(value: object) -> bool:
    parts = value.values() if isinstance(value, dict) else value if isinstance(value, tuple) else [value]
    return any(isinstance(part, bool) for part in parts)
