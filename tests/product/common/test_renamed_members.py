"""A subclass that overrides a member under its former name is refused, since the override has no effect."""

from __future__ import annotations

import pytest

from dscheck import DscheckError, Specification
from dscheck.recording import LibrarySystem, System, Workload
from dscheck.specifications import FifoQueue, Register
from support.command import dscheck


@pytest.mark.parametrize(
    ("base", "former", "current"),
    [
        (Specification, "fault", "validate_call"),
        (Register, "knowing", "restricted_to"),
        (FifoQueue, "holding", "make_state"),
        (System, "known_as", "consistency_names"),
        (LibrarySystem, "election", "election_seconds"),
        (Workload, "asks", "verify_level"),
    ],
)
@pytest.mark.parametrize("is_in_mixin", [False, True])
def test_an_override_under_a_former_name_is_refused(base, former, current, is_in_mixin):
    body = {former: lambda self: None}
    bases = (type("Mixin", (), body), base) if is_in_mixin else (base,)
    with pytest.raises(DscheckError, match=f"Mine.{former} overrides nothing: .* `{current}`"):
        type("Mine", bases, {} if is_in_mixin else body)


def test_a_former_name_of_another_class_is_free():
    class Mine(Register):
        holding, election = 1, 2

    assert (Mine.holding, Mine.election) == (1, 2)


def test_a_check_with_such_a_specification_names_its_line(tmp_path):
    (tmp_path / "strict.py").write_text(
        "from dscheck.specifications import Register\n"
        "class Strict(Register):\n"
        "    def fault(self, call):\n"
        "        return 'too much' if call.argument == 9 else None\n"
    )
    (tmp_path / "run.csv").write_text("client,op,value,start,end\na,write,9,1,2\na,read,9,3,4\n")
    result = dscheck("verify", tmp_path / "run.csv", "--model", tmp_path / "strict.py")
    assert result.exit_code == 4
    assert "line 2" in result.output
    assert "`validate_call`" in result.output
