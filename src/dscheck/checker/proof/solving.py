"""An incremental Z3 solver with time and memory limits.

    solver.require(a)
    solver.push()
    solver.require(z3.Not(a))
    solver.solve()               None: unsatisfiable
    solver.pop()
    solver.solve()               a Z3 model in which a is true

Each solver has its own Z3 context, so that one proof does not affect another.
"""

from typing import TYPE_CHECKING, Any, Final

import z3

if TYPE_CHECKING:
    from dscheck.common.limits import Budget

_MIN_TIMEOUT_MILLISECONDS: Final = 10
"""Z3 treats a timeout of 0 as no limit."""


class ProofAborted(Exception):  # noqa: N818 - an outcome of the proof, not an error
    """The proof cannot continue. `args[0]` is the stop reason: time, memory, or Z3's own."""


class Context(z3.Context):  # type: ignore[misc]
    owner = False
    """`__del__` reads this, even if a limit has interrupted `__init__`."""


class Solver:
    """A stack of assertions in Z3, whose queries stop at the limits of the `Budget`."""

    def __init__(self, budget: Budget) -> None:
        self.context: Any = Context()
        self._budget = budget
        self._scope_depth = self._definition_count = 0
        self._scoped_definitions: list[Any] = []
        """The definitions since the outermost `push`. Z3 retracts them, so its `pop` asserts them again."""
        self._solver = z3.SimpleSolver(ctx=self.context)
        if budget.memory is not None:
            self._solver.set("max_memory", max(1, budget.memory >> 20))  # in megabytes

    def declare_bool(self, name: str) -> Any:
        return z3.Bool(name, self.context)

    def define(self, formula: Any) -> Any:
        """Return a variable that is equivalent to a formula. The definition survives the outermost `pop`.

        Use it for a part that many formulas share. Z3 would otherwise flatten each, and copy that part. The
        definition only names the formula, and constrains no other variable, so it is safe to keep.
        """
        if isinstance(formula, bool):
            return formula
        self._definition_count += 1
        name = self.declare_bool(f"name {self._definition_count}")
        self._solver.add(name == formula)
        if self._scope_depth:
            self._scoped_definitions.append(name == formula)
        return name

    def require(self, formula: Any) -> None:
        """Assert a formula, until the matching `pop` if there is one."""
        if formula is not True:
            self._solver.add(z3.BoolVal(False, self.context) if formula is False else formula)

    def push(self) -> None:
        self._solver.push()
        self._scope_depth += 1

    def pop(self) -> None:
        self._solver.pop()
        self._scope_depth -= 1
        if not self._scope_depth:
            self._solver.add(self._scoped_definitions)
            self._scoped_definitions.clear()

    def count_work(self) -> int:
        """Return Z3's count of its steps so far, which is the same on every machine."""
        return int(self._solver.statistics().get_key_value("rlimit count"))

    def solve(self, *assumptions: Any) -> Any:
        """Return a model of all assertions and assumptions; None if they are unsatisfiable."""
        seconds, memory = self._budget.seconds_left, self._budget.memory
        if seconds == 0:
            raise ProofAborted("time")
        if memory is not None and z3.Z3_get_estimated_alloc_size() > memory:
            raise ProofAborted("memory")
        if seconds is not None:
            self._solver.set("timeout", max(_MIN_TIMEOUT_MILLISECONDS, int(seconds * 1000)))
        try:
            answer = self._solver.check(*(formula for formula in assumptions if formula is not True))
        except z3.Z3Exception as error:
            raise ProofAborted("memory" if "memory" in str(error) else str(error)) from None
        if answer == z3.unsat:
            return None
        if answer == z3.sat:
            return self._solver.model()
        reason = self._solver.reason_unknown()
        if "interrupted" in reason or "keyboard" in reason:
            raise KeyboardInterrupt
        raise ProofAborted("time" if reason in ("timeout", "canceled") else reason)
