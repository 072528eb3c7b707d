"""The check on which a proof rests: each step keeps each invariant, with no limit on nodes or messages.

Each *obligation* is an SMT-LIB script that must be unsatisfiable. Together they are the certificate.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from dscheck.checker.proof.all_sizes.logic.smtlib import Script
from dscheck.checker.proof.all_sizes.logic.solver import TextSolver
from dscheck.checker.proof.all_sizes.logic.sums import add_sum_axioms
from dscheck.checker.proof.all_sizes.logic.terms import Op, Term, list_subterms

if TYPE_CHECKING:
    from dscheck.checker.proof.all_sizes.inference.lemmas import Invariant
    from dscheck.checker.proof.all_sizes.translation.system import TransitionSystem

_FIRST_SECONDS: Final = 0.1
_RESTART_SECONDS: Final = 0.4
_RESTARTS: Final = 10
"""The time that Z3 takes on quantifiers varies widely with its seed, so restarts beat one long run."""


def write_obligation(terms: Sequence[Term], *, is_dense: bool) -> str:
    script = Script(is_dense=is_dense)
    assertions = [f"(assert {script.write_closed(term)})" for term in terms]
    add_sum_axioms(script)
    return "\n".join([*script.lines, *assertions])


def discharge(
    system: TransitionSystem,
    solver: TextSolver,
    failure: Term,
    likely: Sequence[Invariant],
    others: Sequence[Invariant],
) -> str | None:
    """Return an unsatisfiable script with the failure and some invariants; None if Z3 finds none.

    The `likely` invariants have excluded the failure in small instances.
    """
    options = [[*likely], [*likely, *others]] if others else [[*likely]]
    scripts = []
    for assumed in options:
        terms = [system.assumption, *(one.term for one in assumed), failure]
        has_positions = any(term.op in (Op.INDEX, Op.AT) for term in list_subterms(terms))
        scripts += [
            write_obligation(terms, is_dense=is_dense) for is_dense in (False, True)[: 1 + has_positions]
        ]
    tries = [(script, _FIRST_SECONDS) for script in scripts]
    satisfiable = set()
    for seed in range(len(tries) + _RESTARTS):
        if not (undecided := [script for script in scripts if script not in satisfiable]):
            break
        retried = undecided[-1] if seed % 4 == 3 else undecided[0]
        script, seconds = tries[seed] if seed < len(tries) else (retried, _RESTART_SECONDS)
        system.program.work.spend()
        solver.send(["(reset)", script])
        command = f"(check-sat-using (using-params smt :random_seed {seed}))" if seed else "(check-sat)"
        if (is_satisfiable := solver.check(seconds, command)) is False:
            return script
        if is_satisfiable:
            satisfiable.add(script)
    return None
