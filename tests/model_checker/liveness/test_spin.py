"""Random temporal formulas on random models: SPIN gives the same verdicts. Skipped without `spin` and `cc`.

A state of the Promela model is a position of a run: a value of `x`, and the step that follows. SPIN
translates fairness premises very slowly, so the model monitors fairness. `turn` passes each step when that is
taken or need not be, and a fair run completes infinitely many rounds. For strong fairness, the model guesses
once which steps will never be enabled again.
"""

from __future__ import annotations

import re
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path
from random import Random
from typing import Any

import pytest

from dscheck import explore
from model_checker.liveness.random_formulas import STEPS, Table, Term, build_model, draw_table, draw_term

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
        return f"step_in_{sum(1 << number for number in numbers)}"
    if operator == "enabled":
        argument = [x for x in range(table.size) if any(n in numbers for n, _ in list_moves(table, x))]
    return f"x_in_{sum(1 << state for state in argument)}"


def select(table: Table, fairness: object) -> int:
    """Return the steps with this fairness, as a bit mask."""
    return sum(1 << number for number, step in enumerate(STEPS) if table.fairness[step[0]] == fairness)


def enter(table: Table, guard: str, state: int, moves: list[tuple[int, int]]) -> Iterator[str]:
    """Yield the options that go to a position with this state, and update the monitor of fairness."""
    enabled = sum({1 << number for number, _ in list_moves(table, state)})
    excused = select(table, False) | select(table, "weak") & ~enabled
    for number, target in [*moves, (STOP, state)]:
        position = f"started = 1; x = {state}; step = {number}; to = {target}"
        turn = f"turn = turn % {STOP}; turn = turn + ((({excused | 1 << number} | avoided) >> turn) & 1)"
        yield f":: d_step {{ {guard} -> {position}; {turn}; lied = lied || (avoided & {enabled}) }}"


def to_promela(table: Table) -> str:
    lines = ["bool started, lied; byte x, step, to, turn, avoided;", "active proctype model() { do"]
    for state in range(table.size):
        moves = list_moves(table, state)
        lines += enter(table, "!started", state, moves) if state in table.initial else ()
        lines += enter(table, f"started && step != {STOP} && to == {state}", state, moves)
        lines += enter(table, f"step == {STOP} && to == {state}", state, [])
    guesses = (steps for steps in range(1, 1 << STOP) if not steps & ~select(table, "strong"))
    lines += (f":: d_step {{ started && !avoided -> avoided = {steps} }}" for steps in guesses)
    return "\n".join([*lines, "od }", ""])


def to_never_claim(table: Table, term: Term, name: str, folder: Path) -> str:
    """Return SPIN's automaton for the fair runs that violate a formula. It skips the first state."""
    claim = run(folder, "spin", "-f", f"([] <> fair) && !{to_ltl(table, term)}")
    claim = re.sub(r"(x|step)_in_(\d+)", r"((\2 >> \1) & 1)", claim)
    claim = claim.replace("fair", f"(turn == {STOP} && !lied)")
    return re.sub(r"never\s*\{", f"never {name} {{ true;", claim)


def run(folder: Path, *command: str) -> str:
    return subprocess.run(command, cwd=folder, check=True, capture_output=True, text=True).stdout


@pytest.mark.exhaustive
@pytest.mark.skipif(not (shutil.which("spin") and shutil.which("cc")), reason="needs SPIN and a C compiler")
@pytest.mark.parametrize("seed", range(3))
def test_spin_gives_the_same_verdicts(seed: int, tmp_path: Path) -> None:
    random = Random(seed)
    table = draw_table(random, is_plain=True)
    terms = [draw_term(random, table, random.randint(1, 3)) for _ in range(CLAIMS_PER_MODEL)]
    claims = (to_never_claim(table, term, f"c{number}", tmp_path) for number, term in enumerate(terms))
    (tmp_path / "model.pml").write_text("".join([to_promela(table), *claims]))
    run(tmp_path, "spin", "-a", "model.pml")
    run(tmp_path, "cc", "-w", "-DNOREDUCE", "-o", "pan", "pan.c")
    outputs = [run(tmp_path, "./pan", "-a", "-w10", "-N", f"c{number}") for number in range(len(terms))]
    expected = [re.findall(r"errors: (\d+)", output) == ["0"] for output in outputs]
    assert [explore(build_model(table, term)).finding is None for term in terms] == expected
    assert set(expected) == {True, False}
