"""Reads a counterexample that `explore --json` saved as a log, to check whether a model still allows it.

Each step of the trace becomes a record that shows everything, as text:

    TraceRecord(step=timeout(s1), variables={"s1.term": "1", ...}, in_flight={"RequestVote(term=1) s1->s2"})

Its reading has that step, with the values that all variables and the messages in flight must have afterwards.
"""

import re
from collections.abc import Iterator, Mapping
from functools import partial
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from dscheck.checker.traces.pictures.arrows import iter_in_flight
from dscheck.checker.traces.saved_results import migrate_saved, read_saved_trace
from dscheck.checker.traces.trace import Step, Trace
from dscheck.common.migration import find_renames, rename_classes, rename_label
from dscheck.common.version import version
from dscheck.trace_validation.readings import LogError, Start
from dscheck.trace_validation.semantics.candidates import SavedStep
from dscheck.trace_validation.semantics.interpreter import Interpreter

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.trace_validation.semantics.facts import Variables

SAVED_RESULT: Final = re.compile(rb'\A\s*+\{\s*+"schema":\s*+"dscheck\.result/')


class TraceRecord(NamedTuple):
    """A step of a trace and the state after it, formatted as traces print them."""

    step: Step | None
    """None for the initial state."""
    variables: Mapping[str, str]
    in_flight: frozenset[str]
    params: Mapping[str, Any]
    release: object = version()
    """The version of dscheck that saved the trace."""


def list_saved_records(saved: Mapping[str, Any], source: str) -> Iterator[tuple[int, TraceRecord]]:
    trace, _ = read_saved_trace(migrate_saved(saved, source), source)
    params = saved.get("model", {}).get("params")
    records = list_trace_records(trace, params if isinstance(params, dict) else {})
    return enumerate(record._replace(release=saved.get("dscheck")) for record in records)


def list_trace_records(trace: Trace, params: Mapping[str, Any]) -> Iterator[TraceRecord]:
    """Yield a record for the initial state, and one for each step.

    The variables that count the remaining faults, `trace.budgets`, are left out.
    """
    for step, state, messages in zip(
        (None, *trace.steps), trace.states(), iter_in_flight(trace), strict=True
    ):
        variables = {name: value for name, value in state.items() if name not in trace.budgets}
        yield TraceRecord(step, variables, frozenset(messages), params)


def read_trace_record(model: Model, interpreter: Interpreter, record: TraceRecord) -> SavedStep | Start:
    """Return the reading of a record. Variables and parameters that the model lacks are ignored.

    If the trace has other parameters than the model, the result is a `Start`.
    """
    params = {name: value for name, value in record.params.items() if name in model.params}
    if params.items() - model.params.items():
        return Start(**params)
    renames = find_renames(type(model), record.release)  # those of the catalogue model that it extends
    translate = partial(rename_classes, renames=renames)
    # A path such as `s1.term` names a node's variable, and one such as `votes[s1]` a variable of the model.
    # The second kind gets the prefix `self.`, so that it is not mistaken for a node's variable of that name.
    facts: dict[str, Any] = {
        path if "." in path.partition("[")[0] else f"self.{path}": translate(text)
        for path, text in record.variables.items()
        if _exists(interpreter.variables, path)
    }
    facts["in_flight"] = frozenset(map(translate, record.in_flight))
    if record.step is None:
        return SavedStep(after=facts)
    return SavedStep(
        rename_label(record.step.label, renames),
        choices=tuple(map(translate, record.step.chosen)),
        after=facts,
    )


def _exists(variables: Variables, path: str) -> bool:
    try:
        variables.find(None, path)
    except LogError:
        return False
    return True
