"""A value that only grew is shown as an augmented assignment."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dscheck.checker.notation.values import format_value
from dscheck.checker.traces.changes import format_addition
from dscheck.checker.traces.trace import Change


@pytest.mark.parametrize(
    ("before", "after", "addition"),
    [
        ("(None,)", "(None, Seen(uid=1, deleting=False))", "+= (Seen(uid=1, deleting=False),)"),
        ("(1, 2)", "(1, 2, (3, 4), 5)", "+= ((3, 4), 5)"),
        ("('é, ü',)", "('é, ü', 'ö')", "+= ('ö',)"),
        ("[1]", "[1, 2]", "+= [2]"),
        ("{s2}", "{s1, s2, s3}", "|= {s1, s3}"),
        ("'it'", "'it is'", "+= ' is'"),
        ("(<a thing>,)", "(<a thing>, <a thing>)", "+= (<a thing>,)"),
    ],
)
def test_growth_is_shown_as_an_addition(before: str, after: str, addition: str) -> None:
    assert format_addition(before, after) == addition
    assert str(Change("s1.log", before, after)) == f"s1.log {addition}"


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("0", "1"),
        ("()", "(1,)"),
        ("''", "'a'"),
        ("(1, 2)", "(3, 25)"),
        ("(1,)", "(0, 1)"),
        ("(1, 2)", "(1,)"),
        ("{a, b}", "{b, c, d}"),
        ("(1,)", "{1, 2}"),
        ("'it'", '"it\'s"'),
        ("{<a thing>}", "{<a thing>, 1}"),
        ("('a',)", "'a, b'"),
    ],
)
def test_other_changes_show_both_values(before: str, after: str) -> None:
    assert format_addition(before, after) is None
    assert str(Change("s1.log", before, after)) == f"s1.log: {before} => {after}"


ATOMS = st.none() | st.booleans() | st.integers(0, 12) | st.text("a', (é\\\n", max_size=3)
VALUES = (
    st.recursive(ATOMS, lambda inner: st.lists(inner, max_size=3).map(tuple))
    | st.frozensets(ATOMS, min_size=1, max_size=4)
    | st.text("a', (é\\\n", max_size=4)
)


@given(VALUES, VALUES)
def test_executing_an_addition_gives_the_new_value(before: object, after: object) -> None:
    pairs = [(before, after)]
    if isinstance(before, tuple) and isinstance(after, tuple):
        pairs.append((before, before + after))
    if isinstance(before, frozenset) and isinstance(after, frozenset):
        pairs.append((before, before | after))
    for old, new in pairs:
        if old != new and (addition := format_addition(format_value(old), format_value(new))):
            scope = {"value": eval(format_value(old))}
            exec(f"value {addition}", scope)
            assert scope["value"] == eval(format_value(new)), addition
