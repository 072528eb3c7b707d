"""Finds the values of the free parameters that a proof covers.

It covers only the instances that `setup` accepts, and in which each call of `make` creates a node. If that
excludes the smallest values of a parameter, its range starts later. Any other such condition is a *proviso*,
which the first line of the report must have.
"""

from typing import TYPE_CHECKING, Final

from dscheck.checker.proof.all_sizes.logic.smtlib import Script
from dscheck.checker.proof.all_sizes.logic.solver import TextSolver
from dscheck.checker.proof.all_sizes.logic.terms import (
    FALSE,
    ZERO,
    Term,
    both,
    conjuncts,
    constant,
    le,
    lt,
    neg,
)
from dscheck.checker.proof.all_sizes.result import Range
from dscheck.checker.proof.all_sizes.samples.instances import instantiate
from dscheck.common.formatting import with_article

if TYPE_CHECKING:
    from dscheck.checker.proof.all_sizes.translation.system import TransitionSystem

_SECONDS_PER_QUERY: Final = 0.1


def _find_condition(system: TransitionSystem) -> Term:
    guards = (one for one in conjuncts(system.initial.guard) if not one.free and not one.depth)
    return both(system.assumption, *guards)


def find_ranges(system: TransitionSystem) -> dict[str, Range]:
    ranges, condition = {}, _find_condition(system)
    for name, (declared, most) in system.ranges.items():
        least = declared
        while least < system.model.params[name] and instantiate(system, condition, {name: least}) is FALSE:
            least += 1
        # Without a declared limit, the translation has set one. That goes without saying only for nodes.
        counts_nodes = any(group.count is system.parameters[name] for group in system.world.groups)
        is_invented = system.model.parameters()[name].least is None and not counts_nodes
        ranges[name] = Range(least, most, is_narrowed=least > declared or is_invented)
    return ranges


def list_provisos(system: TransitionSystem, ranges: dict[str, Range]) -> list[str]:
    known = [le(constant(one.least), system.parameters[name]) for name, one in ranges.items()]
    known += [
        le(system.parameters[name], constant(one.most))
        for name, one in ranges.items()
        if one.most is not None
    ]
    groups = system.world.groups
    conditions = [(f"there is {with_article(one.cls.__name__)}", lt(ZERO, one.count)) for one in groups]
    conditions.append(("setup accepts it", _find_condition(system)))
    provisos, solver = [], TextSolver(system.program.work)
    for text, condition in conditions:
        if (exception := both(*known, neg(condition))) is not FALSE:
            script = Script()
            assertion = f"(assert {script.write(exception)})"
            solver.send(["(reset)", *script.lines, assertion])
            if solver.check(_SECONDS_PER_QUERY) is not False:
                provisos.append(text)
        known.append(condition)
    return list(dict.fromkeys(provisos))
