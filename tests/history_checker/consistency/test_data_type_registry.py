"""A data type with its own checkers needs one class, and one entry in the registry."""

from __future__ import annotations

from collections.abc import Sequence

import pytest

from dscheck import Verdict, verify
from dscheck.common.errors import DscheckError
from dscheck.common.limits import Limits
from dscheck.consistency.level_result import Anomaly, LevelResult, Witness, choose_verdict
from dscheck.consistency.type_interface.algorithm import (
    NotApplicableError,
    PerKeyAlgorithm,
    Violation,
)
from dscheck.consistency.type_interface.data_type import DataType
from dscheck.consistency.type_interface.registry import DATA_TYPES
from dscheck.histories.building import Builder
from dscheck.histories.history import OK, History
from dscheck.specifications.catalogue import SPECIFICATIONS
from dscheck.specifications.functions import reader, writer
from dscheck.specifications.specification import REFUSED, Call, Specification

TOO_SMALL = "the result is not the greatest offer so far"


class Maximum(Specification):
    name = "maximum"
    declarations = (writer("offer"), reader("greatest"))

    def initial(self) -> int:
        return 0

    def step(self, state: int, call: Call) -> object:
        if call.function == "offer":
            return max(state, call.argument)
        return state if call.returned(state) else REFUSED


def find_violation(history: History, rows: Sequence[int]) -> Violation | None:
    """Replay calls that do not overlap."""
    if (history.outcome[rows] != OK).any() or (history.returned[rows[:-1]] > history.invoked[rows[1:]]).any():
        raise NotApplicableError("calls overlap")
    greatest = 0
    for index, operation in enumerate(map(history.operation, rows)):
        if operation.function == "offer":
            greatest = max(greatest, operation.argument)
        elif operation.result != greatest:
            return tuple(rows[: index + 1]), TOO_SMALL
    return None


class MaximumType(DataType):
    specification = Maximum
    guarantees = ("convergent",)
    near_linear = PerKeyAlgorithm(find_violation)

    def check_guarantees(self, history: History, levels: Sequence[str], limits: Limits) -> list[LevelResult]:
        *others, last = map(history.operation, range(len(history)))
        anomalies: tuple[Anomaly, ...] = ()
        if last.result != max(one.argument for one in others if one.function == "offer"):
            witness = Witness(operations=(len(others),), sentence="the last read lacks an offer")
            anomalies = (Anomaly(name="divergence", everyday="lost offer", witness=witness),)
        verdict = choose_verdict(anomalies, ())
        return [
            LevelResult(
                level=level, verdict=verdict, covered="one read", algorithm="own", anomalies=anomalies
            )
            for level in levels
        ]


@pytest.fixture
def registered(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(DATA_TYPES, "maximum", MaximumType())


def build_offers(*results: int) -> History:
    """Return offers of 5 and 3, and then reads with these results."""
    builder = Builder()
    for offer in (5, 3):
        builder.respond(builder.invoke(0, "offer", offer))
    for result in results:
        builder.respond(builder.invoke(1, "greatest"), result)
    return builder.build()


@pytest.mark.usefixtures("registered")
@pytest.mark.parametrize(("read", "verdict"), [(5, Verdict.HOLDS), (3, Verdict.VIOLATED)])
def test_a_registered_algorithm_decides_linearizability(read: int, verdict: Verdict) -> None:
    verification = verify(build_offers(read), model=Maximum())
    result = verification.level_result("linearizable")
    assert verification.verdict is verdict
    assert result.algorithm == "near-linear algorithm for a maximum"
    assert all(anomaly.witness.sentence == TOO_SMALL for anomaly in result.anomalies)


@pytest.mark.usefixtures("registered")
@pytest.mark.parametrize(("reads", "verdict"), [((3, 5), Verdict.HOLDS), ((5, 3), Verdict.VIOLATED)])
def test_a_registered_type_chooses_its_default_level(
    monkeypatch: pytest.MonkeyPatch, reads: tuple[int, ...], verdict: Verdict
) -> None:
    monkeypatch.setattr(MaximumType, "default_level", "convergent")
    verification = verify(build_offers(*reads), model=Maximum())
    assert verification.verdict is verdict
    assert [(one.level, one.algorithm) for one in verification.level_results] == [("convergent", "own")]


def test_an_unregistered_type_has_only_the_general_search() -> None:
    assert verify(build_offers(5), model=Maximum()).level_results[0].algorithm.startswith("search")
    with pytest.raises(DscheckError, match=r"convergent applies only to a set or a counter$"):
        verify(build_offers(5), model=Maximum(), consistency=["convergent"])


@pytest.mark.usefixtures("registered")
def test_a_subclass_has_the_guarantees_but_not_the_algorithm() -> None:
    class Latest(Maximum):
        def step(self, state: int, call: Call) -> object:
            return call.argument if call.function == "offer" else super().step(state, call)

    verification = verify(build_offers(3), model=Latest(), consistency=["linearizable", "convergent"])
    assert verification.level_result("linearizable").verdict is Verdict.HOLDS
    assert verification.level_result("convergent").verdict is Verdict.VIOLATED


def test_each_entry_has_the_specification_of_its_name() -> None:
    assert {name: one.specification for name, one in DATA_TYPES.items()} == {
        name: SPECIFICATIONS.get(name) for name in DATA_TYPES
    }
