"""The parts of a proof's report about free parameters, inferred lemmas, and what has blocked them."""

from collections.abc import Iterator, Mapping
from typing import Any

from dscheck.checker.proof.all_sizes.result import Blocker, Inference, OtherViolation
from dscheck.common.formatting import join_with_and, plural
from dscheck.common.report.tree import Block, Preformatted, Section
from dscheck.common.text import Line


def format_scope(inference: Inference) -> str:
    """Return such as "any number of nodes from 2, and any value of terms, with keys 2"."""
    counted, others = list[str](), list[str]()
    for name, values in inference.free.items():
        is_count = name in inference.sizes and name.endswith("s")
        (counted if is_count else others).append(
            f"{name} from {values.least}" if values.is_narrowed else name
        )
    kinds = (("number", counted), ("value", others))
    scope = ", and ".join(f"any {kind} of {join_with_and(names)}" for kind, names in kinds if names)
    if inference.fixed:
        scope += f", with {format_parameters(inference.fixed)}"
    return f"{scope}, if {join_with_and(inference.provisos)}" if inference.provisos else scope


def format_parameters(parameters: Mapping[str, Any]) -> str:
    return join_with_and(f"{name} {value}" for name, value in parameters.items())


def format_other_violation(violation: OtherViolation) -> str:
    outcome = "raises an exception" if violation.has_raised else "is violated"
    return f"with {format_parameters(violation.parameters)}, {violation.name} {outcome}"


def format_rows(inference: Inference, params: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    if inference.is_proved and inference.free:
        ranges = (
            f"{name} from {least}" + ("" if most is None else f" to {most}")
            for name, (least, most, _) in inference.free.items()
        )
        yield "free", ", ".join(ranges)
        if fixed := [f"{name} {value}" for name, value in params.items() if name not in inference.free]:
            yield "fixed", ", ".join(fixed)
    if inference.obstacle:
        yield (
            "others" if inference.is_proved and inference.free else "any size",
            f"no proof; {inference.obstacle}",
        )
    if inference.violation is not None:
        yield "other size", format_other_violation(inference.violation)
    if inference.is_proved:
        yield (
            "inferred",
            f"{plural(len(inference.lemmas), 'lemma')}, below" if inference.lemmas else "no lemma",
        )


def build_details(inference: Inference) -> Iterator[Block]:
    if inference.lemmas:
        source = "\n\n".join(inference.lemmas).splitlines()
        lines = [Line("plain", f"    {line}".rstrip()) for line in source]
        if any(line.startswith("#") for line in source):
            note = "    # A method cannot read the locals of a process, so lemmas about them are comments."
            lines = [Line("note", note), *lines]
        yield Preformatted(lines)
    if inference.blocker is not None:
        yield Section("counterexample to induction", [Preformatted(list(_format_blocker(inference.blocker)))])


def _format_blocker(blocker: Blocker) -> Iterator[Line]:
    size = f", with {format_parameters(blocker.parameters)}" if blocker.parameters else ""
    if blocker.state:
        yield Line("step", f"     before{size}")
    yield from (Line("plain", f"       {line}") for line in blocker.state)
    outcome = f"violates {blocker.name}" if blocker.name else "may raise an exception"
    yield Line("step", f"  1  {blocker.step} {outcome}{'' if blocker.state else size}")


def to_json(inference: Inference) -> dict[str, Any]:
    blocker, violation = inference.blocker, inference.violation
    return {
        "is_proved": inference.is_proved,
        "free": {name: {"least": one.least, "most": one.most} for name, one in inference.free.items()},
        "provisos": list(inference.provisos),
        "lemmas": list(inference.lemmas),
        "obstacle": inference.obstacle,
        "blocker": blocker
        and {
            "property": blocker.name,
            "step": blocker.step,
            "params": dict(blocker.parameters),
            "state": list(blocker.state),
        },
        "violation": violation
        and {
            "name": violation.name,
            "has_raised": violation.has_raised,
            "params": dict(violation.parameters),
        },
    }
