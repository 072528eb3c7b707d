"""Interpret a history, as a list of passes.

Some passes *decide* something for the whole history: the names of the functions, the levels and the data
type. `Decisions.apply_to` runs the same passes on a partition or on another reading, with those
decisions kept.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from dscheck.common.account import Account
from dscheck.consistency.data_types.registry import get_data_type
from dscheck.consistency.interpretation import datatypes, final_reads, workloads
from dscheck.consistency.interpretation.acknowledgements import normalise_results, warn_of_untaken_element
from dscheck.consistency.interpretation.extras import leave_out_extras
from dscheck.consistency.interpretation.function_names import canonicalise_functions, rename_functions
from dscheck.consistency.interpretation.implicit_keys import infer_keys
from dscheck.consistency.interpretation.initial_values import (
    UNKNOWN_INITIAL,
    apply_initial_value,
    check_initial_option,
)
from dscheck.consistency.interpretation.locks import warn_of_foreign_release
from dscheck.consistency.interpretation.shapes import check_shapes
from dscheck.consistency.request import Request
from dscheck.histories.capture.options import LeftOutOption
from dscheck.histories.formats.encoding import from_json, to_json
from dscheck.histories.history import FAIL, OK, History
from dscheck.histories.values import NIL
from dscheck.specifications.catalogue import SPECIFICATIONS, is_own
from dscheck.specifications.equality import same
from dscheck.specifications.lock import Semaphore
from dscheck.specifications.meanings import declared_functions
from dscheck.specifications.specification import Specification

_ANY_INITIAL: Final = (
    "each key may have had any initial value; no call that timed out before the log takes effect in it"
)
_WITH_ISOLATION: Final = (*datatypes.TRANSACTIONS, "set")


@dataclass(frozen=True, slots=True, kw_only=True)
class Decisions:
    """What holds for a whole history, and so for each of its partitions."""

    model: str | Specification | None = None
    """The data type that the user named."""
    initial: Any = None
    """The user's initial value for all keys, or UNKNOWN_INITIAL."""
    all_arguments: bool = False
    """Whether the options of watched calls are a part of their argument."""
    keeps_acknowledgements: bool = False
    """Whether `step` gets the results that are declared as acknowledgements."""
    names: Mapping[str, str] | None = None
    """The data type's name for each recorded function; None until it is decided."""
    levels: tuple[str, ...] = ()
    """The levels that the user or the workload asks for; empty for the data type's default."""
    datatype: str = ""
    """The name by which the checkers know the data type; empty until it is decided."""
    specification: Specification | None = None
    """None for transactions."""
    is_transactional: bool = False
    """Whether isolation levels apply."""
    is_guessed: bool = False
    """Whether neither the user nor the input names the data type."""
    account: Account = field(default_factory=Account)
    """The user's choice of which doubts count, and the guesses behind the levels."""

    @property
    def is_initial_unknown(self) -> bool:
        return same(self.initial, UNKNOWN_INITIAL)

    @property
    def is_keyed(self) -> bool:
        """Whether the keys of operations are independent objects."""
        return self.specification is not None and self.specification.keyed

    @property
    def is_versioned(self) -> bool:
        """Whether it is the built-in versioned-kv, whose calls only its own checker can look into."""
        return self.datatype == "versioned-kv" and not is_own(self.specification)

    @property
    def needs_order(self) -> bool:
        """Whether the order of operations matters."""
        return get_data_type(self.datatype).needs_order

    def apply_to(self, history: History) -> Interpretation:
        """Interpret a history in line with these decisions, and make those that are still open."""
        return _run(PASSES, Interpretation(decisions=self, source=history, recorded=history, history=history))


@dataclass(frozen=True, slots=True, kw_only=True)
class Interpretation:
    """A history in the form that the checkers expect."""

    decisions: Decisions
    source: History
    """The history before all passes."""
    history: History
    recorded: History
    """The same rows with the keys, arguments and results that were recorded. Reports show these."""
    left_out_options: Mapping[int, LeftOutOption] = field(default_factory=dict)
    """What was left out and could explain a violation, by the code of a recorded key."""
    warnings: tuple[str, ...] = ()

    def decide(self, **decisions: object) -> Interpretation:
        return replace(self, decisions=replace(self.decisions, **decisions))  # type: ignore[arg-type]

    def change(self, change: Callable[[History], History]) -> Interpretation:
        """Apply a change to both forms of the history."""
        history = change(self.history)
        recorded = history if self.recorded is self.history else change(self.recorded)
        return replace(self, history=history, recorded=recorded)

    def without(self, rows: npt.NDArray[np.bool_]) -> Interpretation:
        """Return the interpretation in which these operations failed. Rows keep their numbers."""
        return self.change(lambda one: replace(one, outcome=np.where(rows, np.uint8(FAIL), one.outcome)))


Pass = Callable[[Interpretation], Interpretation]


def interpret(history: History, request: Request, *, all_arguments: bool = False) -> Interpretation:
    """Run all passes. Raises DscheckError if no data type fits, or if the operations do not fit theirs."""
    is_unknown = same(request.initial, UNKNOWN_INITIAL)
    given = Decisions(
        model=request.model,
        initial=None if request.initial is None else from_json(to_json(request.initial)),
        all_arguments=all_arguments,
        keeps_acknowledgements=request.keeps_acknowledgements,
        levels=tuple(request.consistency),
        account=request.account + Account(assumptions=(_ANY_INITIAL,) if is_unknown else ()),
    )
    return given.apply_to(history)


def interpret_as(history: History, specification: Specification) -> Interpretation:
    """Interpret the keys, initial values and results of a history that has the specification's functions."""
    decisions = Decisions(datatype=_name_for_checks(specification), specification=specification)
    return _run(
        _VALUE_PASSES, Interpretation(decisions=decisions, source=history, recorded=history, history=history)
    )


def _run(passes: Iterable[Pass], interpretation: Interpretation) -> Interpretation:
    for run_pass in passes:
        interpretation = run_pass(interpretation)
    return interpretation


def _declare_initial(state: Interpretation) -> Interpretation:
    """Replace the initial value that the input declares with the user's."""
    decisions, history = state.decisions, state.history
    if decisions.initial is None:
        return state
    initial = None if decisions.is_initial_unknown else decisions.initial
    guesses = tuple(guess for guess in history.account.guesses if guess.name != "initial")
    return state.change(
        lambda one: replace(one.with_initial(initial), account=replace(one.account, guesses=guesses))
    )


def _move_values_to_results(state: Interpretation) -> Interpretation:
    """Turn the values that the table reader provisionally stored as arguments into results.

    A table's value column holds the result of `take` for a queue, but may hold its argument for a user's
    type. A reader that does not know the data type lists such functions in the hint `values_as_arguments`.
    """
    names = state.history.hints.get("values_as_arguments")
    if not isinstance(names, list | tuple) or has_undeclared_functions(state.decisions.model):
        return state

    def move(history: History) -> History:
        rows = history.calls(*map(str, names)) & (history.result == NIL)
        result = np.where(rows & (history.outcome == OK), history.argument, history.result)
        return replace(history, argument=np.where(rows, NIL, history.argument), result=result)

    return state.change(move)


def has_undeclared_functions(model: str | Specification | None) -> bool:
    """Return whether the data type is a user's, whose functions may have other meanings than their names."""
    if isinstance(model, Specification):
        return is_own(model) and not declared_functions(model)
    return ".py" in str(model)


def _leave_out_extras(state: Interpretation) -> Interpretation:
    decisions = state.decisions
    history, left_out_options = leave_out_extras(
        state.history,
        decisions.model,
        all_arguments=decisions.all_arguments,
        is_mid_run=decisions.is_initial_unknown,
    )
    return replace(state, history=history, recorded=history, left_out_options=left_out_options)


def _name_functions(state: Interpretation) -> Interpretation:
    history, model, names = state.history, state.decisions.model, state.decisions.names
    if names is not None:
        renamed = rename_functions(history, names)
        return replace(state, history=renamed, recorded=renamed)
    renamed = canonicalise_functions(history, model)
    names = {name: name for name in history.functions}
    if renamed is not history:
        _, first_calls = np.unique(history.function, return_index=True)
        for row in first_calls:
            names[history.functions[history.function[row]]] = renamed.functions[renamed.function[row]]
    return replace(state, history=renamed, recorded=renamed).decide(names=names)


def _choose_levels(state: Interpretation) -> Interpretation:
    decisions = state.decisions
    is_default = decisions.model in (None, state.history.hints.get("datatype"))
    if is_default and not (decisions.levels or decisions.datatype):
        levels, guesses = workloads.choose_levels(state.history)
        state = state.decide(levels=levels, account=decisions.account + Account(guesses=guesses))
    account = state.decisions.account
    return state.change(lambda one: replace(one, account=one.account + account))


def _choose_datatype(state: Interpretation) -> Interpretation:
    history, model = state.history, state.decisions.model
    if isinstance(model, str):
        history, model = datatypes.apply_transaction_options(history, model)
        state = replace(state, history=history, recorded=history)
    if state.decisions.datatype:
        return state
    if not model and "permits" in history.hints:
        model = Semaphore(history.hints["permits"])
    if isinstance(model, str) and not datatypes.resolve_transactional(history, model):
        model = datatypes.build_specification(history, model)
    if isinstance(model, Specification):
        return state.decide(datatype=_name_for_checks(model), specification=model)
    datatype = datatypes.resolve_transactional(history, model) if model else datatypes.detect(history)
    has_objects = history.micro is None and datatype in SPECIFICATIONS
    has_transactions = history.micro is not None and datatype in _WITH_ISOLATION
    return state.decide(
        datatype=datatype,
        specification=datatypes.build_specification(history, datatype) if has_objects else None,
        is_transactional=has_transactions or get_data_type(datatype).is_transactional,
        is_guessed="datatype" not in history.hints,
    )


def _name_for_checks(model: Specification) -> str:
    """Return the name by which the checkers know a specification.

    Some checkers are selected by the name of a built-in type, and never call `step`. So a user's type with
    such a name and its own `step` gets another name.
    """
    data_type = get_data_type(model.name)
    built_in = data_type.specification if data_type.default_level or data_type.is_transactional else None
    is_namesake = built_in is not None and type(model).step is not built_in.step
    return f"user-defined {model.name}" if is_namesake else model.name


def _check_options(state: Interpretation) -> Interpretation:
    """Reject an initial value or a final read that does not fit the data type."""
    history, decisions = state.history, state.decisions
    if decisions.initial is not None:
        check_initial_option(history, decisions.specification, decisions.datatype, decisions.initial)
    final_reads.check_marks(history, decisions.specification)
    return state


def _normalise_results(state: Interpretation) -> Interpretation:
    normalise = partial(
        normalise_results,
        keeps_acknowledgements=state.decisions.keeps_acknowledgements,
        is_initial_unknown=state.decisions.is_initial_unknown,
    )
    return _for_specification(normalise)(state)


def _for_specification(step: Callable[[History, Specification], tuple[History, tuple[str, ...]]]) -> Pass:
    """Make a pass of a function that returns a changed history and warnings. Transactions skip it."""

    def run_pass(state: Interpretation) -> Interpretation:
        if state.decisions.specification is None:
            return state
        history, warnings = step(state.history, state.decisions.specification)
        return replace(state, history=history, warnings=(*state.warnings, *warnings))

    return run_pass


def _warn_of_mistakes(history: History, specification: Specification) -> tuple[History, tuple[str, ...]]:
    untaken = warn_of_untaken_element(history, specification)
    return history, (*untaken, *warn_of_foreign_release(history, specification))


def _check_shapes(state: Interpretation) -> Interpretation:
    check_shapes(state.history, state.decisions.specification)
    return state


_VALUE_PASSES: Final = (
    _for_specification(infer_keys),
    _check_shapes,
    _for_specification(apply_initial_value),
    _normalise_results,
    _for_specification(_warn_of_mistakes),
)
"""The passes that change only `history`, and leave `recorded` as it is."""
PASSES: Final = (
    _declare_initial,
    _move_values_to_results,
    _leave_out_extras,
    _name_functions,
    _choose_levels,
    _choose_datatype,
    _check_options,
    *_VALUE_PASSES,
)
