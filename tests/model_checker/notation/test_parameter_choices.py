"""Parameters whose annotations list their values."""

from enum import Enum, StrEnum
from inspect import getsource
from typing import Annotated, Literal

import pytest

from dscheck import Model, ModelError, action, explore, param, var
from support.command import dscheck
from support.doubts import list_mistakes

Locking = Literal["no-lock", "row-lock"]
Mode = StrEnum("Mode", {"NONE": "no-lock", "ROW": "row-lock"})
Plain = Enum("Plain", {"NONE": "no-lock", "ROW": "row-lock"})


class Seats(Model):
    locking: Locking = param("row-lock")
    sold: bool = var(False)

    @action
    def sell(self):
        self.sold = True


def write_seats(folder, annotation):
    header = f"import typing\nfrom dscheck import *\nLocking = {annotation}\n"
    (file := folder / "seats.py").write_text(header + getsource(Seats))
    return file


def annotate(annotation):
    return type("Annotated", (Seats,), {"__annotations__": {"locking": annotation}, "__module__": __name__})


@pytest.mark.sampled(7)
@pytest.mark.parametrize(
    "annotation",
    [Locking, "Locking", Locking | None, Locking | int, Annotated[Locking, ""], Mode, Literal[*Mode]],
    ids=str,
)
def test_a_misspelt_value_is_refused(annotation):
    model = annotate(annotation)
    assert list_mistakes(explore(model, locking="no-lock")) == ()
    with pytest.raises(ModelError, match="write one of 'no-lock', 'row-lock'"):
        explore(model, locking="no_lock")


class Extended(Seats):
    @action
    def refund(self):
        self.sold = self.locking in ("row-locks", "none")


@pytest.mark.sampled(3)
@pytest.mark.parametrize("value", ["optimistic", "row-lock2", "row-locks"])
def test_a_value_that_may_be_meant_gets_a_warning(value):
    assert f"Extended.locking is {value!r}, but" in "".join(list_mistakes(explore(Extended, locking=value)))


@pytest.mark.sampled(4)
@pytest.mark.parametrize("annotation", [str, Locking | str, Locking | object, "Undefined"], ids=str)
def test_an_open_annotation_allows_any_value(annotation):
    assert list_mistakes(explore(annotate(annotation), locking="other")) == ()


@pytest.mark.parametrize("member", [param("no_lock"), "no_lock"])
def test_another_value_in_a_subclass_gets_a_warning(member):
    assert list_mistakes(explore(type("Racy", (Seats,), {"locking": member}))) == (
        "Racy.locking is 'no_lock', but `locking` is annotated Literal['no-lock', 'row-lock']",
    )


def test_a_string_equals_no_member_of_a_plain_enum():
    [warning] = list_mistakes(explore(annotate(Plain)))
    assert warning.endswith("is annotated Plain")


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize(
    "command", ["explore", pytest.param("sweep", marks=pytest.mark.exhaustive), "graph", "prove", "mutate"]
)
def test_commands_list_the_values(command, tmp_path):
    file = write_seats(tmp_path, Locking)
    result = dscheck(command, file, "--locking", "no_lock")
    assert result.exit_code == 4
    assert "'no-lock'," in result.output
    assert "no-lock|row-lock" in dscheck(command, file, "--help").output


@pytest.mark.slow
def test_a_checkpoint_with_a_misspelt_value_resumes(tmp_path):
    dscheck(
        "explore", write_seats(tmp_path, "str"), "--locking", "no_lock", "--checkpoint", tmp_path / "saved"
    )
    write_seats(tmp_path, Locking)
    assert "Seats.locking is 'no_lock', but" in dscheck("resume", tmp_path / "saved").output
