"""The invariants that the output of every reader must satisfy, whatever its input."""

from __future__ import annotations

import numpy as np

from dscheck.histories.history import INFO, MICRO_KINDS, NEVER, History
from dscheck.histories.validation import validate


def check_invariants(history: History) -> None:
    """Assert equal column lengths, invocation order, distinct positions and valid codes."""
    count = len(history)
    assert count > 0
    columns = (history.function, history.outcome, history.key, history.argument, history.result)
    assert {len(column) for column in (*columns, history.invoked, history.returned, history.line)} == {count}
    assert int(history.outcome.max()) <= INFO
    assert int(history.function.max()) < len(history.functions)
    assert (np.diff(history.invoked) > 0).all()
    assert (history.returned > history.invoked).all()
    assert ((history.returned == NEVER) == (history.outcome == INFO)).all()
    positions = np.concatenate([history.invoked, history.returned[history.returned != NEVER]])
    assert len(np.unique(positions)) == len(positions)
    if history.micro is not None:
        micro = history.micro
        assert len(micro.offsets) == count + 1
        assert micro.offsets[0] == 0
        assert (np.diff(micro.offsets) >= 0).all()
        assert {len(micro.kind), len(micro.key), len(micro.value)} == {int(micro.offsets[-1])}
        assert int(micro.kind.max(initial=0)) < len(MICRO_KINDS)
    validate(history)
    for row in range(count):
        history.operation(row)
