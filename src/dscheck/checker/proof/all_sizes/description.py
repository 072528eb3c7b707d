"""Turns the outcome of an attempt into text."""

from collections.abc import Mapping
from enum import Enum
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.messages import Message, format_route
from dscheck.checker.proof.all_sizes.coverage import find_ranges, list_provisos
from dscheck.checker.proof.all_sizes.logic.terms import Sort, SortKind
from dscheck.checker.proof.all_sizes.result import Blocker, Inference, list_numbers
from dscheck.checker.proof.all_sizes.samples.instances import list_size_parameters
from dscheck.checker.proof.all_sizes.samples.states import Datum, read_datum, read_state
from dscheck.checker.proof.all_sizes.translation.shapes import list_field_names
from dscheck.checker.proof.all_sizes.translation.values import (
    CollectionKind,
    ConstantKind,
    NodeName,
    RecordKind,
    Site,
    list_terms,
)
from dscheck.checker.proof.all_sizes.translation.world import Channel, World

if TYPE_CHECKING:
    from dscheck.checker.proof.all_sizes.inference.finite import Counterexample
    from dscheck.checker.proof.all_sizes.inference.induction import Obligation
    from dscheck.checker.proof.all_sizes.inference.lemmas import Invariant
    from dscheck.checker.proof.all_sizes.translation.system import TransitionSystem

_SMALL_STATE: Final = 24
"""Of a larger state, only the variables that the failure depends on are shown."""
_HEADER: Final = "; A proof by dscheck. Each check-sat must answer unsat.\n"


def describe_proof(system: TransitionSystem, scripts: Mapping[Obligation, str]) -> Inference:
    invariants = list(dict.fromkeys(invariant for invariant, _ in scripts))
    taken = {*dir(type(system.model)), *vars(system.model), *(one.name for one in invariants)}
    names, lemmas = {}, []
    for invariant in invariants:
        names[invariant] = invariant.name or "no exception"
        if invariant.source is not None:
            taken.add(name := invariant.source.choose_name(taken))
            names[invariant] = name
            lemmas.append(invariant.source.format(name))
    ranges = find_ranges(system)
    own = {declared.name for declared in system.model.declared("lemma")}
    queries = (
        f"; {step.name!a} keeps {names[invariant]!a}\n(set-logic ALL)\n{script}\n(check-sat)\n(reset)\n"
        for (invariant, step), script in scripts.items()
        if script
    )
    return Inference(
        is_proved=True,
        free=ranges,
        fixed={name: system.model.params[name] for name in list_numbers(system.model) if name not in ranges},
        sizes=tuple(list_size_parameters(system)),
        lemmas=tuple(lemmas),
        own_lemmas=tuple(one.name for one in invariants if one.name in own),
        provisos=tuple(list_provisos(system, ranges)),
        rules=len(system.steps),
        certificate=_HEADER + "".join(queries),
    )


def describe_unconfirmed(obligation: Obligation) -> str:
    invariant, step = obligation
    claim = (
        "raises no exception"
        if invariant.evaluate is None
        else f"keeps {invariant.name or 'an inferred lemma'}"
    )
    return f"Z3 could not show that {step.name} {claim}, which may be false in a large instance"


def describe_blocker(invariant: Invariant, cti: Counterexample) -> Blocker:
    system, world = cti.system, cti.system.world
    arguments = [read_datum(one, cti.state, cti.positions) for one in cti.step.arguments]
    messages = [_format(world, one) for one in arguments if _is_message(one)]
    others = ", ".join(_format(world, one) for one in arguments if not _is_message(one))
    label = " ".join([f"{cti.step.name}({others})" if others or not messages else cti.step.name, *messages])
    read = cti.failure.symbols | invariant.term.symbols
    roots = [
        root for root in system.shapes if any(term.symbols & read for term in list_terms(system.state[root]))
    ]
    state = read_state(system.shapes, system.state, cti.state, {})
    if len(state) > _SMALL_STATE:
        state = {(root, position): datum for (root, position), datum in state.items() if root in roots}
    lines = []
    for (root, position), datum in state.items():
        if isinstance(root, Channel):
            lines += [f"in flight: {_format(world, message)}" for message in datum[1]]
        else:
            owner = f"{root.nodes.prefix}{position + 1}." if root.nodes else ""
            lines.append(f"{owner}{root.name} = {_format(world, datum)}")
    return Blocker(invariant.name, label, cti.parameters, () if cti.step is system.initial else tuple(lines))


def _is_message(datum: Datum) -> bool:
    kind = datum[0]
    return type(kind) is RecordKind and isinstance(kind.cls, type) and issubclass(kind.cls, Message)


def _format(world: World, datum: Datum) -> str:
    kind, content = datum
    if type(kind) is Sort:
        return (
            f"{world.find_group(kind).prefix}{content + 1}" if kind.kind is SortKind.NODE else repr(content)
        )
    if type(kind) is ConstantKind:
        return (
            kind.value.name
            if isinstance(kind.value, Enum)
            else getattr(kind.value, "__name__", repr(kind.value))
        )
    if type(kind) is CollectionKind and kind.cls is dict:
        entries = (": ".join(_format(world, one) for one in pair) for _, pair in content)
        return f"{{{', '.join(entries)}}}"
    parts = [_format(world, one) for one in content]
    if type(kind) is not RecordKind:
        return f"{{{', '.join(parts)}}}"
    if kind.cls in (tuple, NodeName):
        return f"({', '.join(parts)})" if kind.cls is tuple else repr(parts[0])
    fields = [f"{name}={part}" for name, part in zip(list_field_names(kind), parts, strict=True)]
    if type(kind.cls) is Site:
        place = "done" if kind.cls.number is None else f"at line {kind.cls.line}"
        return f"{place} [{', '.join(fields)}]" if fields else place
    if _is_message(datum):
        route = format_route(None if parts[0] == "None" else parts[0], parts[1])
        return f"{kind.cls.__name__}({', '.join(fields[2:])}) {route}"
    return f"{kind.cls.__name__}({', '.join(fields)})"
