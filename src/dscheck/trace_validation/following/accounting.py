"""Builds the account of a followed log: what was compared with the model, assumed and left out.

    left out  field host (not in the model); steps abort, commit (never taken)
    checked   2 events; 1 invariant
    assumed   guesses: 1 argument guessed (rm of prepare)

A log can fit merely because too little of it was used, as when it shows no step of the model. Such a case
adds a `Doubt`, or an `Omission` with `may_hide_violation`, and either makes the verdict undecided.

`goal` is None if no behaviour fits the whole log.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import fields, replace
from pathlib import PurePath
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.notation.lost_marks import find_renamed_methods
from dscheck.checker.notation.parameters import FaultBudget
from dscheck.checker.notation.properties import LIVENESS, SAFETY
from dscheck.checker.notation.variables import variables_of
from dscheck.common.account import Account, Doubt, Exercise, Omission, name_doubt
from dscheck.common.formatting import plural
from dscheck.common.option_names import format_option
from dscheck.histories.accounting import count_omission
from dscheck.trace_validation.inputs.time_zones import advise_zone
from dscheck.trace_validation.semantics.guesses import GuessKind, describe_guesses
from dscheck.trace_validation.semantics.matching import abridge, describe

if TYPE_CHECKING:
    from dscheck.trace_validation.following.attempt import Attempt
    from dscheck.trace_validation.following.search import Snapshot
    from dscheck.trace_validation.semantics.interpreter import Interpreter
    from dscheck.trace_validation.semantics.state import Location

Coverage = Mapping[str, Mapping[str, bool]]
"""For each kind of part of a model, and each name: whether the log has tested it."""

_COVERAGE_REASONS: Final = {
    "step": "never taken",
    "variable": "never compared",
    "message field": "never compared",
    "property": "not checked",
}
_MAX_FIELDS: Final = 30
_MAX_RELEVANT_FIELDS: Final = 5
"""Of the ignored fields that may belong to the model, this many are reported one by one."""


def measure_coverage(attempt: Attempt) -> Coverage:
    interpreter, model = attempt.interpreter, attempt.model
    steps = [method.name for kind in ("action", "receive") for method in model.declared(kind)]
    properties = [member.name for member in model.layout.declared if member.kind in (*SAFETY, *LIVENESS)]
    return {
        "step": {name: name in interpreter.taken for name in steps},
        "variable": _measure_variables(interpreter),
        "message field": _measure_message_fields(interpreter),
        "property": {name: name in attempt.request.properties for name in properties},
    }


def list_uncovered(coverage: Coverage) -> list[Omission]:
    """Return the parts of a model that were not tested. They raise no doubt: no log shows all of a model."""
    omissions = []
    for kind, parts in coverage.items():
        if names := [name for name, is_covered in parts.items() if not is_covered]:
            omissions.append(_build_omission(kind, names, _COVERAGE_REASONS[kind], ignored=True))
    return omissions


def build_account(attempt: Attempt) -> Account:
    request, skipped_count = attempt.request, attempt.reader.skipped_count
    omissions = [
        count_omission(skipped_count, "record", "passed over by the mapping", ignored=True),
        *_list_unused_fields(attempt),
        *_list_omitted_entries(attempt),
        *list_uncovered(measure_coverage(attempt)),
    ]
    checked = [Exercise("event", attempt.furthest)]
    if request.properties:
        checked.append(Exercise("invariant", len(request.properties)))
    goal = attempt.search.goals[0] if attempt.search and attempt.fits else None
    own = Account(
        left_out=tuple(omission for omission in omissions if omission.count),
        exercised=tuple(checked) if attempt.furthest else (),
        assumptions=tuple(_list_assumptions(attempt, goal)),
        untested=(*_list_doubts(attempt, goal), *find_renamed_methods(attempt.model)),
        accepted=request.accept,
        declared=attempt.model.accepted_doubts,
        allow_vacuous=request.allow_vacuous,
        strict=request.strict,
    )
    return sum((log.account for log in attempt.logs), Account()) + own


def describe_hidden(attempt: Attempt) -> str:
    """Describe the limit on hidden steps."""
    limit = plural(attempt.request.max_hidden, "hidden step")
    return f"at most {limit} between two events ({', '.join(attempt.request.hidden or ())})"


def _list_doubts(attempt: Attempt, goal: Snapshot | None) -> Iterator[Doubt]:
    if not attempt.interpreter.taken:
        remedy = "check that the mapping returns readings with an action or a received message"
        yield Doubt("the log shows no step of the model", remedy, name="no-step", is_vacuity=True)
    yield from list_skipped_steps(attempt, attempt.request.until if len(attempt.logs) == 1 else None)
    # The order of the events is doubtful if the logs' time stamps have different units, or if it depends on
    # an unknown time zone. The zone does not matter if vector clocks give the order.
    if attempt.reader.unit_conflict:
        remedy = f"convert them, or ignore them with {format_option('order_by', 'none')}"
        yield Doubt(attempt.reader.unit_conflict, remedy, name="time-units")
    has_clocks = attempt.search and attempt.search.has_clocks
    if not has_clocks and (conflict := attempt.reader.zones.find_conflict()):
        remedy = f"{advise_zone()}, or ignore the times with {format_option('order_by', 'none')}"
        yield Doubt(conflict, remedy, name="time-zones")
    has_guessed = goal and any(kind is GuessKind.GUESSED_ARGUMENTS for kind, _ in goal.state.guesses)
    if has_guessed and (name := _find_log_of_unnamed_node(attempt)):
        problem = f"{name} is named after a node, but no record names one, and arguments were guessed"
        yield Doubt(problem, 'add the field "node" to the records', name="unnamed-node")
    # Unshown messages are expected if the option `until` has cut the log short.
    if goal and goal.unshown and attempt.request.complete_sends and attempt.request.until is None:
        count = plural(len(goal.unshown), "message")
        yield Doubt(
            f"the log ends before it shows {count} that the model sent, such as {describe(goal.unshown[0])}",
            "check that the implementation sends it, and log until the end of the step",
            name="unshown-messages",
        )


def list_skipped_steps(attempt: Attempt, last_line: int | None) -> Iterator[Doubt]:
    """Yield a doubt for each step that a line names which was left out, up to `last_line` if there is one."""
    option = format_option("ignore_lines", "REGEX")
    remedy = f'log it as JSON, read record["text"] in a mapping, or skip such lines with {option}'
    for log in attempt.logs:
        for step, line in log.skipped_steps.items():
            if last_line is None or line <= last_line:
                problem = f"{log.name}, line {line:,} names the step {step}, but has no JSON and was left out"
                yield Doubt(problem, remedy, name=name_doubt("skipped-step", step))


def _find_log_of_unnamed_node(attempt: Attempt) -> str:
    """Return a log that is named after a node, such as `s1.log`, if no record says which node acts.

    The records of `s1.log` are probably steps of s1. But the search does not use the file's name, so it may
    make the log fit by guessing that s2 took them. A node that is alone in its class cannot be guessed
    wrongly, so its log does not count. Return "" if there is no such log.
    """
    if len(attempt.logs) < 2 or attempt.reader.files_by_actor:
        return ""
    nodes = attempt.interpreter.variables.nodes
    classes: list[type] = [type(node) for node in nodes.values()]
    for log in attempt.logs:
        node = nodes.get(PurePath(log.name).name.partition(".")[0])
        if classes.count(type(node)) > 1:
            return log.name
    return ""


def _list_assumptions(attempt: Attempt, goal: Snapshot | None) -> Iterator[str]:
    request = attempt.request
    # A mapping may assign a logged value to a variable, unchecked. These variables are grouped by the line
    # of their last assignment.
    assigned: dict[Location, list[str]] = {}
    for name, where in attempt.interpreter.assigned.items():
        assigned.setdefault(where, []).append(name)
    if trusted := [f"{', '.join(assigned[where])} (until {where})" for where in sorted(assigned)]:
        yield f"values taken from the log: {', '.join(trusted)}"
    yield from attempt.model.layout.type_substitutes.list_assumptions()
    if request.hidden:
        yield describe_hidden(attempt)
    if request.follows_time:
        yield f"the events happened in the order of the field {request.time_field}"
    elif len(attempt.streams) > 1 and request.properties:
        yield "one of the possible orders of the events; the invariants were checked in that one"
    if request.follows_time and attempt.reader.zones.assumes_utc:
        yield "the time stamps without a zone are in UTC"
    if request.counts_copies:
        yield 'equal messages arrive one by one, as with network = "bag"'
    if goal and goal.state.guesses:
        yield describe_guesses(goal.state.guesses)


def _list_omitted_entries(attempt: Attempt) -> Iterator[Omission]:
    for name, where in attempt.interpreter.comparison.omitted_entries.items():
        reason = f"changed in the model, but not logged at {where}"
        remedy = "log the whole table"
        yield Omission(f"an entry of {name}", 1, reason, remedy, name=name_doubt("unlogged-entry", name))


def _build_omission(noun: str, names: Sequence[str], reason: str, **options: Any) -> Omission:
    """Return an omission such as "steps abort, commit"."""
    nouns = noun if len(names) == 1 else f"{noun}s".replace("ys", "ies")  # as in "properties"
    return Omission(f"{nouns} {', '.join(names)}", len(names), reason, **options)


def _list_unused_fields(attempt: Attempt) -> Iterator[Omission]:
    """Yield the fields that the default mapping did not use; those that may matter come first.

    `unused` maps each field to the reason why it may matter, or to "". The search adds reasons of its own,
    for example that the values of a field `epoch` follow the variable `term`.
    """
    unused = dict(attempt.reader.default.unused)
    if attempt.search:
        for field, reason in attempt.search.ignored_fields.find_relevant().items():
            unused[field] = unused.get(field) or reason
    relevant = [field for field, reason in unused.items() if reason]
    for field in relevant[:_MAX_RELEVANT_FIELDS]:
        yield _build_field_omission(
            [field],
            unused[field],
            remedy="rename it, or write a mapping",
            may_hide_violation=True,
            name=name_doubt("unused-field", field),
        )
    yield _build_field_omission(
        relevant[_MAX_RELEVANT_FIELDS:],
        "not understood either",
        remedy="rename them, or write a mapping",
        may_hide_violation=True,
        name="more-unused-fields",
    )
    yield _build_field_omission(
        [field for field, reason in unused.items() if not reason],
        "not in the model",
        remedy="write a mapping, which decides what is read",
        name="unknown-fields",
    )


def _build_field_omission(names: Sequence[str], reason: str, **options: Any) -> Omission:
    listed = [abridge(name) for name in names[:_MAX_FIELDS]]
    if len(names) > _MAX_FIELDS:
        listed.append(f"and {len(names) - _MAX_FIELDS:,} more")
    return replace(_build_omission("field", listed, reason, **options), count=len(names))


def _measure_variables(interpreter: Interpreter) -> dict[str, bool]:
    """Return whether each variable was compared, in all classes that have one of that name.

    The model's counters of faults are left out, and so are the variables whose values the log assigns.
    """
    model, compared = interpreter.context.model, interpreter.variables.compared
    covered: dict[str, bool] = {}
    for cls in dict.fromkeys(map(type, (model, *model.layout.nodes))):
        for name, variable in variables_of(cls).items():
            if not isinstance(variable, FaultBudget) and name not in interpreter.assigned:
                covered[name] = covered.get(name, True) and (cls, name) in compared
    return covered


def _measure_message_fields(interpreter: Interpreter) -> dict[str, bool]:
    """Return whether each field of each class of message was compared.

    `in_flight` is the messages in the network, so a log that shows it counts as comparing every field.
    """
    shows_all = (type(interpreter.context.model), "in_flight") in interpreter.variables.compared
    return {
        f"{cls.__name__}.{field.name}": shows_all or (cls, field.name) in interpreter.steps.compared
        for cls in interpreter.context.network.tables
        for field in fields(cls)
        if field.name not in ("src", "dst")
    }
