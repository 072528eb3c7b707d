"""Random temporal formulas on random models: SPIN gives the same verdicts. Skipped without `spin` and `cc`.

A state of the Promela model is a position of a run: a value of `x`, and the step that follows. Fairness is a
premise of each claim.
"""

from __future__ import annotations

import re
import shutil
import subprocess
from dataclasses import replace
from pathlib import Path
from random import Random
from typing import Any

import pytest

from dscheck import explore
from liveness.random_formulas import STEPS, Table, Term, build_model, draw_table, draw_term

CLAIMS_PER_MODEL = 20
STOP = len(STEPS)
"""The number of the step with which a run stutters forever."""
SYNTAX = {
    "always": "([] {})",
    "eventually": "(<> {})",
    "always_eventually": "([] <> {})",
    "eventually_always": "(<> [] {})",
    "until": "({} U {})",
    "leads_to": "([] ({} -> (<> {})))",
    "implies": "({} -> {})",
    "~": "(! {})",
    "&": "({} && {})",
    "|": "({} || {})",
}


def list_moves(table: Table, state: int) -> list[tuple[int, int]]:
    """Return the number and the target of each step that changes a state."""
    targets = enumerate(table.targets[step][state] for step in STEPS)
    return [(number, target) for number, some in targets for target in some if target != state]


def to_ltl(table: Table, term: Term) -> str:
    operator, *operands = term
    if operator in SYNTAX:
        return SYNTAX[operator].format(*(to_ltl(table, operand) for operand in operands))
    argument: Any = operands[0]
    numbers = [number for number, step in enumerate(STEPS) if step[: len(argument)] == argument]
    if operator == "taken":
        return f"((({sum(1 << number for number in numbers)} >> step) & 1) == 1)"
    if operator == "enabled":
        argument = [x for x in range(table.size) if any(n in numbers for n, _ in list_moves(table, x))]
    return f"((({sum(1 << state for state in argument)} >> x) & 1) == 1)"


def to_promela(table: Table, terms: list[Term]) -> str:
    def enter(guard: str, state: int) -> list[str]:
        moves = [*list_moves(table, state), (STOP, state)]
        return [
            f":: d_step {{ {guard} -> started = 1; x = {state}; step = {n}; to = {to} }}" for n, to in moves
        ]

    options = [option for state in table.initial for option in enter("!started", state)]
    options += [o for x in range(table.size) for o in enter(f"started && step != {STOP} && to == {x}", x)]
    premises = ["true"]
    for step in (step for step in STEPS if table.fairness[step[0]]):
        enabled, taken = (to_ltl(table, (test, step)) for test in ("enabled", "taken"))
        is_weak = table.fairness[step[0]] == "weak"
        premises.append(
            f"([] <> (!{enabled} || {taken}))" if is_weak else f"(([] <> {enabled}) -> ([] <> {taken}))"
        )
    claims = (
        f"ltl c{n} {{ ({' && '.join(premises)}) -> ((!started) U (started && {to_ltl(table, term)})) }}"
        for n, term in enumerate(terms)
    )
    process = ["active proctype model() { do", *options, f":: step == {STOP}", "od }"]
    return "\n".join(["bool started; byte x, step, to;", *process, *claims, ""])


def run(folder: Path, *command: str) -> str:
    return subprocess.run(command, cwd=folder, check=True, capture_output=True, text=True).stdout


@pytest.mark.slow
@pytest.mark.skipif(not (shutil.which("spin") and shutil.which("cc")), reason="needs SPIN and a C compiler")
@pytest.mark.parametrize("seed", range(5))
def test_spin_gives_the_same_verdicts(seed: int, tmp_path: Path) -> None:
    random = Random(seed)
    table = draw_table(random, may_bound=False)
    # SPIN's translation takes exponential time in the number of premises.
    fairness = {"left": ("weak", "strong")[seed % 2], "right": ("weak", False)[seed % 2], "jump": False}
    table = replace(table, fairness=fairness)
    terms = [draw_term(random, table, random.randint(1, 3)) for _ in range(CLAIMS_PER_MODEL)]
    (tmp_path / "model.pml").write_text(to_promela(table, terms))
    run(tmp_path, "spin", "-a", "model.pml")
    run(tmp_path, "cc", "-w", "-DNOREDUCE", "-o", "pan", "pan.c")
    outputs = [run(tmp_path, "./pan", "-a", "-w10", "-N", f"c{number}") for number in range(len(terms))]
    expected = [re.findall(r"errors: (\d+)", output) == ["0"] for output in outputs]
    assert [explore(build_model(table, term)).finding is None for term in terms] == expected
    assert set(expected) == {True, False}
