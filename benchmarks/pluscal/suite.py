"""The ports, each with what TLC needs beside the translation of the original.

The originals are those of https://github.com/tlaplus/Examples at commit 32a32c7b0b97.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from benchmarks.specifications.suite import Size

_FOLDER: Final = Path(__file__).resolve().parent


@dataclass(frozen=True)
class Case:
    name: str
    module: str
    constants: str
    """TLC's, with the model's parameters in braces; `model_values` is a set of `n` of these."""
    definitions: str
    """TLA+ for each property under its name in the port, for `Fair`, and for the view `Live`."""
    invariants: tuple[str, ...]
    full: Size
    small: Size
    liveness: Mapping[str, bool] = field(default_factory=dict)
    """Whether each property holds at the small size."""

    @property
    def model(self) -> Path:
        return _FOLDER / "models" / f"{self.name}.py"

    def format_constants(self, size: Size) -> str:
        names = ", ".join(f"p{index}" for index in range(size.params["n"]))
        return self.constants.format(**size.params, model_values=f"{{{names}}}")

    def write_module(self, examples: Path, folder: Path) -> Path:
        """Copy the original up to its proofs, which need the libraries of a prover."""
        original = examples / "specifications" / self.module
        head, end, _ = original.read_text().partition("END TRANSLATION")
        head = re.sub(r"^EXTENDS .*", "EXTENDS Integers, FiniteSets", head, count=1, flags=re.MULTILINE)
        (path := folder / original.name).write_text(f"{head}{end}\n{self.definitions}\n====\n")
        return path


CASES: Final = (
    Case(
        "dijkstra",
        "dijkstra-mutex/DijkstraMutex.tla",
        "Proc = {model_values} defaultInitValue = none",
        r"""
Fair == Init /\ [][Next]_vars /\ \A p \in Proc : WF_vars(pc[p] # "ncs" /\ P(p))
Live == <<b, c, k, pc, [p \in Proc |-> IF pc[p] \in {"Li3b", "Li4b"} THEN temp[p] ELSE 0]>>
InCs == {p \in Proc : pc[p] = "cs"}
mutual_exclusion == Cardinality(InCs) <= 1
deadlock_freedom == \A p \in Proc : pc[p] \notin {"Li5", "Li6", "ncs"} ~> InCs # {}
starvation_freedom == \A p \in Proc : pc[p] = "Li0" ~> pc[p] = "cs"
""",
        ("mutual_exclusion",),
        full=Size({"n": 4}, 725_464),
        small=Size({"n": 2}, 352),
        liveness={"deadlock_freedom": True, "starvation_freedom": False},
    ),
    Case(
        "bakery",
        "Bakery-Boulangerie/Bakery.tla",
        "N = {n} MaxNat = {max_nat} Nat <- Numbers",
        r"""
CONSTANT MaxNat
Numbers == 0..MaxNat
Fair == Spec
Live == <<num, flag, pc, unchecked, [i \in Procs |-> IF pc[i] \in {"e2", "e3"} THEN max[i] ELSE 0],
          [i \in Procs |-> IF pc[i] = "w2" THEN nxt[i] ELSE 0]>>
mutual_exclusion == Cardinality({i \in Procs : pc[i] = "cs"}) <= 1
""",
        ("mutual_exclusion",),
        full=Size({"n": 3, "max_nat": 4}, 452_729),
        small=Size({"n": 2, "max_nat": 2}, 813),
    ),
    Case(
        "barriers",
        "barriers/Barriers.tla",
        "N = {n}",
        r"""
Fair == Spec
Live == vars
Count(labels) == Cardinality({p \in ProcSet : pc[p] \in labels})
lock_is_exclusive == Count({"a2", "a3", "a4", "a5", "a8", "a9", "a10", "a11"}) <= 1 - lock
counts_the_waiting == rdv = Count({"a3", "a4", "a5", "a6", "a7", "a8"})
""",
        ("lock_is_exclusive", "counts_the_waiting"),
        full=Size({"n": 8}, 536_319),
        small=Size({"n": 3}, 353),
    ),
    Case(
        "philosophers",
        "DiningPhilosophers/DiningPhilosophers.tla",
        "NP = {n}",
        r"""
Fair == Spec
Live == vars
exclusive_access == \A p \in 1..NP : ~(pc[p] = "Eat" /\ pc[RightPhilosopher(p)] = "Eat")
nobody_starves == \A p \in 1..NP : []<>(~hungry[p])
""",
        ("exclusive_access",),
        full=Size({"n": 18}, 524_291),
        small=Size({"n": 5}, 67),
        liveness={"nobody_starves": True},
    ),
)
