"""The cost of nested temporal formulas, relative to @leads_to: `python -m benchmarks.formulas`.

Each property is checked alone on the same million states, with one worker. The time is the least of three
runs, and includes the search.
"""

from __future__ import annotations

from time import process_time
from typing import Final

from dscheck import (
    Formula,
    Model,
    Node,
    Verdict,
    action,
    all_of,
    always,
    always_eventually,
    enabled,
    eventually,
    explore,
    implies,
    leads_to,
    taken,
    temporal,
    until,
    var,
)

HEAD: Final = """\
| property | verdict | states | CPU-seconds | ratio |
|---|---|--:|--:|--:|"""
_PROPERTIES: Final = (
    "fixed_form",
    "same_as_formula",
    "nested_until",
    "fairness_premise",
    "steps",
    "violated",
)
_POSITIONS: Final = 10
_RUNS: Final = 3


class Wheel(Node):
    position: int = var(0)


class Wheels(Model):
    """Six wheels that turn independently. All states form one component, and each has six steps."""

    def setup(self) -> None:
        self.wheels = self.make(Wheel, 6, "w")

    @action
    def turn(self, w: Wheel) -> None:
        w.position = (w.position + 1) % _POSITIONS

    def has_left(self) -> bool:
        return self.wheels[0].position > 0

    def is_back(self) -> bool:
        return self.wheels[0].position == 0

    def is_last(self) -> bool:
        return self.wheels[0].position == _POSITIONS - 1

    @leads_to
    def fixed_form(self) -> tuple[bool, bool]:
        return self.has_left(), self.is_back()

    @temporal
    def same_as_formula(self) -> Formula:
        return leads_to(self.has_left, self.is_back)

    @temporal
    def nested_until(self) -> Formula:
        return always(implies(self.has_left, until(self.has_left, self.is_last & eventually(self.is_back))))

    @temporal
    def fairness_premise(self) -> Formula:
        others_return = all_of(always_eventually(lambda w=w: w.position == 0) for w in self.wheels[1:])
        return leads_to(others_return, self.is_back)

    @temporal
    def steps(self) -> Formula:
        first = self.wheels[0]
        return implies(
            always_eventually(enabled(self.turn, first)), always_eventually(taken(self.turn, first))
        )

    @temporal
    def violated(self) -> Formula:
        return leads_to(always_eventually(self.is_last), always(self.is_back))


def measure(name: str) -> tuple[float, Verdict, int]:
    """Return the CPU seconds, the verdict and the number of states for one property."""
    start = process_time()
    result = explore(Wheels(), properties=[name], workers=1)
    return process_time() - start, result.verdict, result.states


if __name__ == "__main__":
    print(HEAD)
    baseline = 0.0
    for name in _PROPERTIES:
        seconds, verdict, states = min((measure(name) for _ in range(_RUNS)), key=lambda run: run[0])
        baseline = baseline or seconds
        print(
            f"| `{name}` | {verdict.value} | {states:,} | {seconds:.2f} | {seconds / baseline:.1f} |",
            flush=True,
        )
