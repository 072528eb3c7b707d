"""The solver of proofs."""

import sys

import pytest

from dscheck.common.limits import Budget, Limits


def test_an_interrupt_while_a_context_is_created_prints_no_error(monkeypatch):
    from dscheck.checker.proof.solving import Solver  # slow to import

    def interrupt():
        raise KeyboardInterrupt

    errors = []
    monkeypatch.setattr(sys, "unraisablehook", lambda lost: errors.append(lost.exc_type))
    monkeypatch.setattr("z3.z3.Z3_mk_config", interrupt)
    with pytest.raises(KeyboardInterrupt):
        Solver(Budget(Limits()))
    assert errors == []
