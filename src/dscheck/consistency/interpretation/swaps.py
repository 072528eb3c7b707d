"""Check a get-and-set, or *swap*: a write that returns the value which it replaced.

A swap that returned is a compare-and-set that succeeded, and one that did not return is a plain write. So no
checker needs a function of its own for it:

    recorded                  checked as
    getset(b) -> a            cas([a, b])
    getset(b), timed out      write(b)

`translate_named_swaps` does that for names such as `getset`. The results of a plain write are previous values
only by a guess, which previous_values.py makes.

Java's `putIfAbsent` also returns the previous value, but it writes only if there was none:

    putIfAbsent(b) -> nil     cas([nil, b])
    putIfAbsent(b) -> a       cas([a, a])
    putIfAbsent(b) -> false   cas([nil, b]) -> false
"""

from dataclasses import replace
from typing import Final

import numpy as np

from dscheck.common.account import Account, Guess, name_doubt
from dscheck.common.option_names import format_option
from dscheck.consistency.definitions.register_functions import CAS
from dscheck.consistency.groups import Rows
from dscheck.consistency.interpretation.acknowledgements import restore_echoes
from dscheck.histories.accesses import list_comparisons, mark_calls
from dscheck.histories.alternatives import with_alternatives
from dscheck.histories.history import OK, Alternative, History
from dscheck.histories.values import NIL, Codes
from dscheck.specifications.catalogue import canonical, is_own
from dscheck.specifications.functions import simplify_name
from dscheck.specifications.meanings import match_functions
from dscheck.specifications.register import CasRegister, Register
from dscheck.specifications.specification import Specification

Model = str | Specification | None

_TYPES: Final = ("register", "cas-register", "kv")


def list_swaps(history: History, model: Model) -> list[str]:
    """Return the history's names for a swap; none if its data type is neither a register nor a store."""
    functions = match_functions(history.functions, _find_type(history, model))
    return [name for name, function in functions.items() if function.overwrites and function.needs_result]


def list_puts_if_absent(history: History, model: Model) -> list[str]:
    """Return the history's names for `putIfAbsent`, under the same condition."""
    names = [name for name in history.functions if simplify_name(name) == "putifabsent"]
    return names if _find_type(history, model) else []


def _find_type(history: History, model: Model) -> str:
    """Return the name of the built-in register or store that the history may be of; else ""."""
    named = model or history.metadata.datatype or "kv"
    name = named.name if isinstance(named, Specification) else canonical(named.partition(":")[0])
    return name if history.micro is None and not is_own(model) and name in _TYPES else ""


def allow_cas(model: Model) -> Model:
    """Return a data type that has `cas`, in place of a plain register."""
    if type(model) is Register:
        return CasRegister(model.beginning)
    if isinstance(model, str):
        name, colon, options = model.partition(":")
        return f"{CasRegister.name}{colon}{options}" if canonical(name) == Register.name else model
    return model


def translate_named_swaps(history: History, names: list[str]) -> History:
    is_swap = history.calls(*names) & (history.outcome == OK)
    if not is_swap.any():
        return history
    history = _split_keys(restore_echoes(history), history.calls(*names))
    if not _may_be_previous(history, history.result[is_swap]):
        history = with_alternatives(history, _suspect_other_meaning(names[0]))
    history = _declare_cas(history, names, "a cas from the value that it returned")
    return convert_to_cas(history, is_swap, history.result, has_key_arguments=_has_key_arguments(history))


def translate_puts_if_absent(history: History, names: list[str]) -> History:
    history, values = restore_echoes(history), history.values
    is_put, has_key_arguments = history.calls(*names), _has_key_arguments(history)
    is_done = is_put & (history.outcome == OK)
    # Jepsen's clients repeat the argument in place of a result, and report a refusal as a failure.
    is_echo = is_done & (history.result == history.argument)
    if history.is_from_jepsen and np.array_equal(is_echo, is_done):
        history = replace(history, result=np.where(is_echo, values.code(True), history.result))
    flags = [values.code(False), values.code(True)]
    has_flags = np.isin(history.result[is_done], flags).all()
    # Flags are ambiguous only if they are stored too.
    is_clear = (
        not np.isin(flags, history.argument).any()
        if has_flags
        else _may_be_previous(history, history.result[is_done])
    )
    if not is_clear:
        remedy = "record the value that it found, or whether it wrote as true or false"
        history = with_alternatives(
            history,
            Alternative(
                f"the meaning of the results of {names[0]}",
                remedy,
                name=name_doubt("ambiguous-results", names[0]),
            ),
        )
    argument = history.argument.copy()
    found = np.where(is_done & ~has_flags, history.result, NIL)
    for row in np.flatnonzero(is_put & (found != NIL)).tolist():  # it leaves the value as it is
        new, old = values.value(int(argument[row])), values.value(int(found[row]))
        argument[row] = values.code((new[0], old) if has_key_arguments and _is_pair(new) else old)
    declared = _declare_cas(replace(history, argument=argument), names, "a cas from nil")
    converted = convert_to_cas(declared, is_put, found, has_key_arguments=has_key_arguments)
    return replace(converted, result=history.result) if has_flags else converted


def _may_be_previous(history: History, results: Codes) -> bool:
    """Whether these results are evidently values. Only Lincheck distinguishes nil from a lack of results."""
    if history.is_from_lincheck and (results == NIL).all():
        return True
    swapped = np.array([new for _, new in list_comparisons(history).values()], np.int64)
    return bool(np.isin(results[results != NIL], np.append(history.argument, swapped)).any())


def _declare_cas(history: History, names: list[str], meaning: str) -> History:
    if history.metadata.datatype:
        history = replace(history, hints={**history.hints, "datatype": allow_cas(history.metadata.datatype)})
    guesses = tuple(Guess(name, meaning) for name in names)
    return replace(history, account=history.account + Account(guesses=guesses))


def convert_to_cas(
    history: History, is_swap: Rows, previous: Codes, *, has_key_arguments: bool = False
) -> History:
    """Turn these writes into compare-and-sets that expect the `previous` value of their row.

    With `has_key_arguments`, the argument of a write is `[key, value]`, and the key stays in front.
    """
    values, argument = history.values, history.argument.copy()
    empty = values.find("")
    if empty is not None and empty not in history.argument and history.metadata.initial != "":
        previous = np.where(previous == empty, NIL, previous)  # as for the `get` of a store
    for row in np.flatnonzero(is_swap).tolist():
        old, new = values.value(int(previous[row])), values.value(int(argument[row]))
        is_keyed = has_key_arguments and _is_pair(new)
        argument[row] = values.code((new[0], (old, new[1])) if is_keyed else (old, new))
    names = np.where(is_swap, CAS, np.array(history.functions)[history.function])
    functions, numbers = np.unique(names, return_inverse=True)
    return replace(
        history,
        functions=tuple(functions.tolist()),
        function=numbers.astype(history.function.dtype),
        argument=argument,
        result=np.where(is_swap, NIL, history.result),
    )


def _is_pair(value: object) -> bool:
    return isinstance(value, tuple) and len(value) == 2


def _has_key_arguments(history: History) -> bool:
    """Whether a later pass will take the keys from the arguments, as it does for `get("k")`."""
    is_read = mark_calls(history, lambda function: function.is_lookup)
    has_argument = (history.argument != NIL) & (history.argument != history.result)
    return not history.has_keys and bool((is_read & has_argument).any())


def _split_keys(history: History, is_swap: Rows) -> History:
    """Split `getset([k, new]) -> [k, old]` in a history without reads, by which a reader knows such keys."""
    if history.has_keys or not is_swap.all():
        return history
    values, key, argument, result = history.values, *np.full((3, len(history)), NIL)
    for row in range(len(history)):
        new, old = (values.value(int(column[row])) for column in (history.argument, history.result))
        if history.outcome[row] != OK and _is_pair(new):
            old = (new[0], None)
        if not (_is_pair(new) and _is_pair(old) and new[0] == old[0]):
            return history
        key[row], argument[row], result[row] = map(values.code, (*new, old[1]))
    return replace(history, key=key, argument=argument, result=result)


def _suspect_other_meaning(name: str) -> Alternative:
    """The results may be missing, or be statuses. Then they explain any violation."""
    plain, conditional = (format_option("functions", f"{name}={function}") for function in ("write", CAS))
    return Alternative(
        f"the results of {name}, which are read as previous values, although none was written",
        f"if they only acknowledge the call, use {plain}; if it compares, use {conditional}",
        name=name_doubt("ambiguous-results", name),
    )
