"""Memoization of the sets that a model's Python properties compute for its invariants.

An invariant with `for x in a.prefixes for y in b.prefixes` builds a set many times. That is cheap in the
small states of a search, but not after a long log. So a result is reused until a variable that it read
changes.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.run import current_run
from dscheck.trace_validation.execution import Inspection
from dscheck.trace_validation.state import is_variable

if TYPE_CHECKING:
    from dscheck.trace_validation.state import Cells


class _MemoizedProperty(property):
    """Replaces a property in its class. It behaves the same in every other run than that of an invariant."""

    def __init__(self, cls: type, name: str) -> None:
        self._cls, self._name, self._original = cls, name, vars(cls)[name]
        super().__init__(self._original.fget, self._original.fset, self._original.fdel)
        self._results: dict[int, tuple[Cells, Any]] = {}
        """By the id of the owner: the values that the last call read, and its result."""

    def __get__(self, owner: Any, cls: type | None = None) -> Any:
        run = current_run()
        # Only invariants of one state collect their reads, so `before` cannot be involved.
        if owner is None or type(run) is not Inspection or run.reads is None or run.has_copies:
            return self._original.__get__(owner, cls)
        inputs, result = self._results.get(id(owner), ({}, None))
        if not inputs or any(run.get(cell) is not value for cell, value in inputs.items()):
            return self._compute(run, owner)
        run.reads.update(inputs)
        return result.copy()

    def _compute(self, run: Inspection, owner: Any) -> Any:
        outer, reads = run.reads, set[Any]()
        assert outer is not None
        run.reads = reads
        try:
            result = self._original.fget(owner)
        finally:
            run.reads = outer
            outer |= reads
        if type(result) not in (set, frozenset):
            self.uninstall()
        elif all(map(is_variable, reads)):
            self._results[id(owner)] = {cell: run.get(cell) for cell in reads}, result.copy()
        return result

    def install(self) -> None:
        type.__setattr__(self._cls, self._name, self)

    def uninstall(self) -> None:
        type.__setattr__(self._cls, self._name, self._original)


@contextmanager
def memoize_derived_sets(model: Model) -> Iterator[None]:
    """Memoize the properties of the model's and its nodes' classes within the block."""
    classes = {cls for owner in (model, *model.layout.nodes) for cls in type(owner).__mro__}
    replacements = [
        _MemoizedProperty(cls, name)
        for cls in classes - {*Model.__mro__, *Node.__mro__}
        for name, member in vars(cls).items()
        if type(member) is property
    ]
    try:
        for replacement in replacements:
            replacement.install()
        yield
    finally:
        for replacement in replacements:
            replacement.uninstall()
