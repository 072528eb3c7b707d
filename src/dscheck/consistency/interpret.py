"""Interpret a history: turn the calls as they were recorded into those that a checker expects.

    recorded                 interpreted, as a mutex
    lock("a") -> "OK"        acquire() on the key "a" -> None
    unlock("a") -> "OK"      release() on the key "a" -> None

Some passes decide something for the whole history: the workload, the functions' names and the data type.
The others rewrite keys, initial values and results.

A part of a history could lead to other decisions than the whole. So `Decisions.apply_to` keeps the decisions
that were made when it interprets a part, such as the calls on some keys, or an alternative reading.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from copy import copy
from dataclasses import dataclass, field, replace
from functools import partial
from typing import TYPE_CHECKING, Any, Final

import numpy as np
import numpy.typing as npt

from dscheck.common.account import Account
from dscheck.common.errors import DscheckError
from dscheck.common.lazy import LazyModule
from dscheck.common.option_names import format_option
from dscheck.consistency.interpretation import datatypes, excerpts, final_reads, sizes, swaps
from dscheck.consistency.interpretation.acknowledgements import normalise_results, report_untaken_elements
from dscheck.consistency.interpretation.counter_results import report_echoes
from dscheck.consistency.interpretation.extras import leave_out_extras
from dscheck.consistency.interpretation.function_names import canonicalise_functions, rename_functions
from dscheck.consistency.interpretation.implicit_keys import infer_keys
from dscheck.consistency.interpretation.initial_values import (
    UNKNOWN_INITIAL,
    apply_initial_value,
    check_initial_option,
    supports_unknown_initial,
)
from dscheck.consistency.interpretation.locks import (
    drop_owner_arguments,
    has_owner_arguments,
)
from dscheck.consistency.interpretation.shapes import check_shapes
from dscheck.consistency.request import Request
from dscheck.consistency.type_interface.registry import get_data_type
from dscheck.histories.capture.options import LeftOutOption
from dscheck.histories.encoding import from_json, to_json
from dscheck.histories.history import FAIL, OK, History
from dscheck.histories.values import MAP, NIL
from dscheck.specifications.catalogue import SPECIFICATIONS, is_own
from dscheck.specifications.equality import same
from dscheck.specifications.lock import Semaphore
from dscheck.specifications.meanings import declared_functions
from dscheck.specifications.sized import with_size
from dscheck.specifications.specification import Specification
from dscheck.specifications.whole_map import WholeMap

if TYPE_CHECKING:
    from dscheck.consistency.interpretation import wrapped_results
    from dscheck.consistency.workloads import recognition
else:
    wrapped_results = LazyModule("dscheck.consistency.interpretation.wrapped_results")
    recognition = LazyModule("dscheck.consistency.workloads.recognition")

_ANY_INITIAL: Final = (
    "each key may have had any initial value; no call that timed out before the log takes effect in it"
)
_WITH_ISOLATION: Final = (*datatypes.TRANSACTIONS, "set")
"""The data types whose transactions have isolation levels."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Decisions:
    """What holds for a whole history, and so for each of its partitions."""

    model: str | Specification | None = None
    """The data type that the user or the workload names."""
    initial: Any = None
    """The user's initial value for all keys; UNKNOWN_INITIAL if it may be any; None if none was given."""
    may_start_as_written: bool = False
    """Whether an unknown initial value may be one that the history writes, even if values are unique."""
    all_arguments: bool = False
    """For recorded calls of Python methods: whether options such as `ttl=5` stay part of the argument."""
    keeps_acknowledgements: bool = False
    """Whether a user's `step` gets the recorded results of updates, such as "OK", in place of None."""
    names: Mapping[str, str] | None = None
    """The data type's name for each recorded function; None until it is decided."""
    levels: tuple[str, ...] = ()
    """The levels that the user requests; empty for those of the workload or the data type."""
    workload: recognition.Recognition | None = None
    datatype: str = ""
    """The name by which the checkers know the data type; empty until it is decided."""
    specification: Specification | None = None
    """None for transactions."""
    is_transactional: bool = False
    """Whether isolation levels apply."""
    has_plain_reads: bool = False
    """Whether reads are known to return values without a wrapper, which one partition may not show."""
    is_guessed: bool = False
    """Whether neither the user nor the input names the data type."""
    account: Account = field(default_factory=Account)
    """The options about doubts, and the guesses and assumptions behind the decisions."""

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
        return get_data_type(self.datatype).needs_order

    def apply_to(self, history: History) -> Interpretation:
        """Interpret a history in line with these decisions, and make those that are still open."""
        return _run(PASSES, Interpretation(decisions=self, source=history, recorded=history, history=history))


@dataclass(frozen=True, slots=True, kw_only=True)
class Interpretation:
    """A history at three stages of its interpretation, and the decisions that were made about it."""

    decisions: Decisions
    source: History
    """The history before all passes."""
    history: History
    """The history after all passes. Checkers get this."""
    recorded: History
    """The history before the `_VALUE_PASSES`. Reports show this.

    It has the rows and the function names of `history`, but the keys, arguments and results of the input. In
    the example above, it has acquire("a") -> "OK". The earlier passes keep the two histories the same.
    """
    left_out_options: Mapping[int, LeftOutOption] = field(default_factory=dict)
    """By the key's value code, the options such as `ttl` that were removed, and may explain a violation
    there."""

    @property
    def has_exact_booleans(self) -> bool:
        """Whether `true` from an update certainly means a change, as in Java's sets and maps.

        The `add` of a list always returns true. So if an element is added twice, a set must be named, or have
        an add that was false.
        """
        if not self.source.is_from_lincheck or self.decisions.datatype not in ("set", "kv"):
            return False
        adds = self.history.calls("add")
        has_repeats = len(np.unique(self.history.argument[adds])) < adds.sum()
        may_be_list = has_repeats and self.history.values.code(False) not in self.history.result[adds]
        return not (may_be_list and self.decisions.is_guessed)

    @property
    def may_misread_results(self) -> bool:
        """Whether the form of the results is unknown.

        It is known for a user's specification, for a store with versions, and for a workload of `record` or
        `simulate`, whose histories have an account of their calls.
        """
        decisions = self.decisions
        is_declared = is_own(decisions.specification) or decisions.is_versioned
        return not (is_declared or decisions.has_plain_reads or self.source.account.exercised)

    def decide(self, **decisions: object) -> Interpretation:
        return replace(self, decisions=replace(self.decisions, **decisions))  # type: ignore[arg-type]

    def change(self, change: Callable[[History], History]) -> Interpretation:
        """Apply a change to both `history` and `recorded`."""
        history = change(self.history)
        recorded = history if self.recorded is self.history else change(self.recorded)
        return replace(self, history=history, recorded=recorded)

    def without(self, rows: npt.NDArray[np.bool_]) -> Interpretation:
        """Return the interpretation in which these operations failed. Rows keep their numbers."""
        return self.change(
            lambda history: replace(history, outcome=np.where(rows, np.uint8(FAIL), history.outcome))
        )


Pass = Callable[[Interpretation], Interpretation]


def interpret(history: History, request: Request, *, all_arguments: bool = False) -> Interpretation:
    """Run all passes. Raises DscheckError if no data type fits, or if the operations do not fit theirs."""
    is_unknown = same(request.initial, UNKNOWN_INITIAL)
    given = Decisions(
        model=request.model,
        # The round trip through JSON gives the value the form that it would have in a history.
        initial=None if request.initial is None else from_json(to_json(request.initial)),
        all_arguments=all_arguments,
        keeps_acknowledgements=request.keeps_acknowledgements,
        levels=tuple(request.consistency),
        workload=None if request.workload is None else recognition.require_fit(history, request.workload),
        account=request.account + Account(assumptions=(_ANY_INITIAL,) if is_unknown else ()),
    )
    if not history.metadata.is_excerpt:
        return given.apply_to(history)
    return _interpret_excerpt(excerpts.assume_no_hidden_calls(history), given)


def _interpret_excerpt(history: History, given: Decisions) -> Interpretation:
    """Unless the user gives the initial state, take it as unknown, in the best way that the data type has."""
    plain = given.apply_to(history)
    specification, datatype = plain.decisions.specification, plain.decisions.datatype
    if given.initial is not None or excerpts.has_initial_state(given.model):
        return plain
    if not supports_unknown_initial(plain.history, specification, datatype):
        return given.apply_to(excerpts.doubt_initial_state(history))
    account = given.account + Account(assumptions=("each key may have had any initial value",))
    return replace(given, initial=UNKNOWN_INITIAL, account=account).apply_to(history)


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


def _choose_whole_map(interpretation: Interpretation) -> Interpretation:
    """Replace `kv` if Lincheck's reader has found calls on all keys. The keys are then in the arguments."""
    history = interpretation.history
    is_whole = history.is_from_lincheck and history.metadata.datatype == WholeMap.name
    if is_whole and interpretation.decisions.model in (None, "kv"):
        return interpretation.decide(model=WholeMap())
    return interpretation


def _declare_initial(interpretation: Interpretation) -> Interpretation:
    decisions, history = interpretation.decisions, interpretation.history
    if decisions.initial is None:
        return interpretation
    initial = None if decisions.is_initial_unknown else decisions.initial
    # If the reader has guessed an initial value, the verdict no longer rests on that guess.
    guesses = tuple(guess for guess in history.account.guesses if guess.name != "initial")
    return interpretation.change(
        lambda before: replace(before.with_initial(initial), account=replace(before.account, guesses=guesses))
    )


def _move_values_to_results(interpretation: Interpretation) -> Interpretation:
    """Turn the values that the table reader provisionally stored as arguments into results.

    A table may have one value column for arguments and results alike. The row `take, 5` means take() -> 5 for
    a queue, but may mean take(5) for a user's type. A reader that does not know the data type stores take(5),
    and lists `take` in the hint `values_as_arguments`. Unless the type is such a user's, this pass makes it
    take() -> 5. A call that did not succeed has no result, so its value is dropped.
    """
    names = interpretation.history.hints.get("values_as_arguments")
    if not isinstance(names, list | tuple) or has_undeclared_functions(interpretation.decisions.model):
        return interpretation

    def move(history: History) -> History:
        rows = history.calls(*map(str, names)) & (history.result == NIL)
        result = np.where(rows & (history.outcome == OK), history.argument, history.result)
        return replace(history, argument=np.where(rows, NIL, history.argument), result=result)

    return interpretation.change(move)


def has_undeclared_functions(model: str | Specification | None) -> bool:
    """Return whether the data type is a user's, whose functions may have other meanings than their names."""
    if isinstance(model, Specification):
        return is_own(model) and not declared_functions(model)
    return ".py" in str(model)


def _leave_out_extras(interpretation: Interpretation) -> Interpretation:
    decisions = interpretation.decisions
    history, left_out_options = leave_out_extras(
        interpretation.history,
        decisions.model,
        all_arguments=decisions.all_arguments,
        is_mid_run=decisions.is_initial_unknown,
    )
    return replace(interpretation, history=history, recorded=history, left_out_options=left_out_options)


def _translate_swaps(interpretation: Interpretation) -> Interpretation:
    model = interpretation.decisions.model
    if names := swaps.list_swaps(interpretation.history, model):
        translate = partial(swaps.translate_named_swaps, names=names)
        interpretation = interpretation.change(translate).decide(model=swaps.allow_cas(model))
    if names := swaps.list_puts_if_absent(interpretation.history, model):
        translate = partial(swaps.translate_puts_if_absent, names=names)
        interpretation = interpretation.change(translate).decide(model=swaps.allow_cas(model))
    return interpretation


def _name_functions(interpretation: Interpretation) -> Interpretation:
    history, names = interpretation.history, interpretation.decisions.names
    if names is not None:
        renamed = rename_functions(history, names)
        return replace(interpretation, history=renamed, recorded=renamed)
    renamed = canonicalise_functions(history, interpretation.decisions.model)
    names = {name: name for name in history.functions}
    if renamed is not history:
        # The first call of each function shows its new name.
        _, first_calls = np.unique(history.function, return_index=True)
        for row in first_calls:
            names[history.functions[history.function[row]]] = renamed.functions[renamed.function[row]]
    return replace(interpretation, history=renamed, recorded=renamed).decide(names=names)


def _recognise_workload(interpretation: Interpretation) -> Interpretation:
    """Decide the workload, and translate its calls.

    None is recognised if the user chose another data type, or if the type is decided, which shows that this
    pass has run before.
    """
    decisions, history = interpretation.decisions, interpretation.history
    found = decisions.workload
    may_be_known = history.is_from_jepsen or history.metadata.is_maelstrom_run
    is_default = decisions.model is None or (
        history.metadata.is_maelstrom_run and decisions.model == history.metadata.datatype
    )
    if found is None and may_be_known and is_default and not decisions.datatype:
        found = recognition.recognise(history)
    if found is None:
        return interpretation
    workload = found.workload
    interpretation = interpretation.change(found.translate).decide(
        workload=found,
        model=decisions.model or workload.model,
        account=decisions.account + Account(guesses=found.list_guesses(history)),
    )
    if workload.has_data_type:
        return interpretation
    if decisions.levels:
        raise DscheckError(
            f"{history.name} has the workload {workload.name}, for which only its own rule can be checked: "
            f"leave {format_option('consistency')} out, or name a data type with {format_option('model')}"
        )
    return interpretation.decide(datatype=workload.name, names={})


def _add_account(interpretation: Interpretation) -> Interpretation:
    account = interpretation.decisions.account
    return interpretation.change(lambda history: replace(history, account=history.account + account))


def _choose_datatype(interpretation: Interpretation) -> Interpretation:
    """Decide the data type: the user's, or else the one that the input declares, or else a guess."""
    history, model = interpretation.history, interpretation.decisions.model
    if isinstance(model, str):
        # Transactions have no specification that could hold an option, as in `rw-register:initial=0`. So that
        # value moves into the history. Each partition needs it, so this precedes the return below.
        history, model = datatypes.apply_transaction_options(history, model)
        interpretation = replace(interpretation, history=history, recorded=history)
    if interpretation.decisions.datatype:
        return interpretation
    if not model and "permits" in history.hints:
        model = Semaphore(history.hints["permits"])
    if isinstance(model, str) and not datatypes.resolve_transactional(history, model):
        model = datatypes.build_specification(history, model)
    if isinstance(model, Specification):
        return interpretation.decide(datatype=_name_for_checks(model), specification=model)
    datatype = datatypes.resolve_transactional(history, model) if model else datatypes.detect(history)
    has_objects = history.micro is None and datatype in SPECIFICATIONS
    has_transactions = history.micro is not None and datatype in _WITH_ISOLATION
    return interpretation.decide(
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
    # These are the types with their own checkers: those of transactions, and those whose default level is not
    # linearizability.
    built_in = data_type.specification if data_type.default_level or data_type.is_transactional else None
    is_namesake = built_in is not None and type(model).step is not built_in.step
    return f"user-defined {model.name}" if is_namesake else model.name


def _add_sizes(interpretation: Interpretation) -> Interpretation:
    history, specification = interpretation.history, interpretation.decisions.specification
    if specification is None or not sizes.has_checkable_sizes(history, specification):
        return interpretation
    rename = partial(rename_functions, renaming=sizes.match_sizes(history.functions))
    return interpretation.change(rename).decide(specification=with_size(specification))


def _drop_owners(interpretation: Interpretation) -> Interpretation:
    decisions = interpretation.decisions
    if decisions.specification is None or not has_owner_arguments(
        interpretation.history, decisions.specification
    ):
        return interpretation
    return interpretation.change(partial(drop_owner_arguments, is_guessed=decisions.is_guessed))


def _check_options(interpretation: Interpretation) -> Interpretation:
    history, decisions = interpretation.history, interpretation.decisions
    if decisions.initial is not None:
        check_initial_option(history, decisions.specification, decisions.datatype, decisions.initial)
    final_reads.check_marks(history, decisions.specification)
    return interpretation


def _parse_initial(interpretation: Interpretation) -> Interpretation:
    """Read the initial value as a table's results were read: if "0" became 0 there, it does so here."""
    history, specification = interpretation.history, interpretation.decisions.specification
    given = history.metadata.initial if specification is None else specification.beginning
    if history.parse_initial is None or is_own(specification) or not isinstance(given, str | float | tuple):
        return interpretation
    parsed = interpretation.change(partial(history.parse_initial, given))
    if parsed.history.metadata.initial is given:
        return parsed
    if specification is not None:
        specification = copy(specification)
        specification.beginning = parsed.history.metadata.initial
    return parsed.decide(specification=specification, initial=parsed.history.metadata.initial)


def _normalise_results(interpretation: Interpretation) -> Interpretation:
    normalise = partial(
        normalise_results,
        keeps_acknowledgements=interpretation.decisions.keeps_acknowledgements,
        is_initial_unknown=interpretation.decisions.is_initial_unknown,
    )
    return _for_specification(normalise)(interpretation)


def _for_specification(step: Callable[[History, Specification], History]) -> Pass:
    """Make a pass of a function that returns a changed history. Transactions skip it."""

    def run_pass(interpretation: Interpretation) -> Interpretation:
        specification = interpretation.decisions.specification
        if specification is None:
            return interpretation
        return replace(interpretation, history=step(interpretation.history, specification))

    return run_pass


def _check_shapes(interpretation: Interpretation) -> Interpretation:
    check_shapes(interpretation.history, interpretation.decisions.specification)
    return interpretation


def _unwrap_reads(interpretation: Interpretation) -> Interpretation:
    if MAP not in interpretation.history.values.kinds or not interpretation.may_misread_results:
        return interpretation
    return interpretation.change(wrapped_results.unwrap_reads)


_VALUE_PASSES: Final = (
    _for_specification(infer_keys),
    _check_shapes,
    _for_specification(apply_initial_value),
    _for_specification(report_echoes),
    _normalise_results,
    _for_specification(report_untaken_elements),
)
"""The passes that change only `history`, and leave `recorded` as it is."""
PASSES: Final = (
    _choose_whole_map,
    _declare_initial,
    _move_values_to_results,
    _leave_out_extras,
    _translate_swaps,
    _recognise_workload,
    _name_functions,
    _add_account,
    _choose_datatype,
    _add_sizes,
    _drop_owners,
    _unwrap_reads,
    _check_options,
    _parse_initial,
    *_VALUE_PASSES,
)
