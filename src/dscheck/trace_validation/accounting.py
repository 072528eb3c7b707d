"""The account of a followed log: what was compared, and what was not."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import fields, replace
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.marks import declared_in
from dscheck.checker.notation.parameters import FaultBudget
from dscheck.checker.notation.properties import LIVENESS, SAFETY
from dscheck.checker.notation.revisions import describe_former_revision
from dscheck.checker.notation.variables import variables_of
from dscheck.checker.search.accounting import find_revision_omissions
from dscheck.common.account import Account, Doubt, Exercise, Omission
from dscheck.common.formatting import plural
from dscheck.trace_validation.matching import abridge

if TYPE_CHECKING:
    from dscheck.trace_validation.events import EventReader
    from dscheck.trace_validation.interpreter import Interpreter
    from dscheck.trace_validation.state import Location

_MAX_FIELDS: Final = 30
_MAX_SUSPECTS: Final = 5


def build_account(
    interpreter: Interpreter, reader: EventReader, explained: int, properties: Collection[str]
) -> Account:
    """Return the account of a run that explains a number of events."""
    model, taken = interpreter.context.model, interpreter.taken
    declared = [method.name for kind in ("action", "receive") for method in model.declared(kind)]
    kinds = (*SAFETY, *LIVENESS)
    unchecked = [
        one.name for one in declared_in(type(model)) if one.kind in kinds and one.name not in properties
    ]
    uncompared = _list_uncompared_variables(interpreter)
    passed_over = reader.passed_over
    unseen = [  # no log shows all of a model
        _name_all("step", [name for name in declared if name not in taken], "never taken"),
        _name_all("variable", uncompared, "never compared"),
        _name_all("message field", list(_iter_uncompared_fields(interpreter)), "never compared"),
        _name_all("property", unchecked, "not checked"),
    ]
    omissions = [
        Omission(plural(passed_over, "record"), passed_over, "passed over by the mapping", ignored=True),
        *_list_unused_fields(reader),
        *(replace(omission, ignored=True) for omission in unseen),
        *find_revision_omissions(model),
    ]
    checked = [Exercise("event", explained)]
    if properties:
        checked.append(Exercise("invariant", len(properties)))
    remedy = "check that the mapping returns readings with an action or a received message"
    assigned: dict[Location, list[str]] = {}
    for name, where in interpreter.assigned.items():
        assigned.setdefault(where, []).append(name)
    trusted = ", ".join(f"{', '.join(assigned[where])} (until {where})" for where in sorted(assigned))
    assumptions = [f"values taken from the log: {trusted}"] if assigned else []
    if note := describe_former_revision(type(model)):
        assumptions.append(note)
    return Account(
        left_out=tuple(omission for omission in omissions if omission.count),
        exercised=tuple(checked) if explained else (),
        assumptions=tuple(assumptions),
        untested=() if taken else (Doubt("the log shows no step of the model", remedy),),
    )


def _name_all(noun: str, names: Sequence[str], reason: str, remedy: str = "") -> Omission:
    nouns = noun if len(names) == 1 else f"{noun}s".replace("ys", "ies")
    return Omission(
        f"{nouns} {', '.join(names)}", len(names), reason, remedy, may_hide_violation=bool(remedy)
    )


def _list_unused_fields(reader: EventReader) -> Iterator[Omission]:
    """Yield the fields that the default mapping ignored; those that may matter come first."""
    unused = reader.default.unused
    suspects = [field for field, reason in unused.items() if reason]
    for field in suspects[:_MAX_SUSPECTS]:
        yield _name_fields([field], unused[field], "rename it, or write a mapping")
    yield _name_fields(suspects[_MAX_SUSPECTS:], "not understood either", "rename them, or write a mapping")
    others = _name_fields([field for field, reason in unused.items() if not reason], "not in the model")
    yield replace(others, remedy="write a mapping, which decides what is read")


def _name_fields(names: Sequence[str], reason: str, remedy: str = "") -> Omission:
    """Return the omission of a log's fields, which may be long and many."""
    listed = [abridge(name) for name in names[:_MAX_FIELDS]]
    if len(names) > _MAX_FIELDS:
        listed.append(f"and {len(names) - _MAX_FIELDS:,} more")
    return replace(_name_all("field", listed, reason, remedy), count=len(names))


def _list_uncompared_variables(interpreter: Interpreter) -> list[str]:
    model, compared = interpreter.context.model, interpreter.variables.compared
    names = (
        name
        for cls in dict.fromkeys(map(type, (model, *model.layout.nodes)))
        for name, variable in variables_of(cls).items()
        if (cls, name) not in compared
        and not isinstance(variable, FaultBudget)
        and name not in interpreter.assigned
    )
    return list(dict.fromkeys(names))


def _iter_uncompared_fields(interpreter: Interpreter) -> Iterator[str]:
    if (type(interpreter.context.model), "in_flight") in interpreter.variables.compared:
        return
    for cls in interpreter.context.network.tables:
        for field in fields(cls):
            if field.name not in ("src", "dst") and (cls, field.name) not in interpreter.steps.compared:
                yield f"{cls.__name__}.{field.name}"
