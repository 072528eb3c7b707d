"""A change of a value shows the parts that differ."""

from __future__ import annotations

import pytest

from dscheck.checker.traces.changes import format_change


@pytest.mark.parametrize(
    ("before", "after", "shown"),
    [
        ("R(a=1, b='x')", "R(a=1, b='y')", "v.b: 'x' => 'y'"),
        ("R(a=1, b=2)", "R(a=2, b=3)", "v: R(a=1, b=2) => R(a=2, b=3)"),
        ("R(a=1, b=2)", "S(a=1, b=3)", "v: R(a=1, b=2) => S(a=1, b=3)"),
        ("[R(a=1, b={s1: 0})]", "[R(a=1, b={s1: 1})]", "v[0].b[s1]: 0 => 1"),
        ("(1, 2, 3)", "(1, 5, 3)", "v[1]: 2 => 5"),
        ("[1, 2, 3]", "[2, 3, 4]", "v: [1, 2, 3] => [2, 3, 4]"),
        ("[1, 2, 3]", "[2, 3]", "del v[0], which was 1"),
        ("[1, 3]", "[1, 2, 3]", "v.insert(1, 2)"),
        ("{1, 2, 3}", "{1, 2, 4}", "v -= {3}; v |= {4}"),
        ("{1: 0, 2: 0}", "{2: 0, 1: 0}", "v: {1: 0, 2: 0} => {2: 0, 1: 0}"),
        ("[<a>, 1]", "[<a>, 2]", "v: [<a>, 1] => [<a>, 2]"),
    ],
)
def test_shows_the_changed_part(before: str, after: str, shown: str) -> None:
    assert format_change("v", before, after) == shown


def test_a_large_object_shows_its_changed_parts_however_many() -> None:
    before, after = (f"End(state={n}, rows={dict.fromkeys(range(40), 0) | {1: n, 2: n}})" for n in (0, 1))
    assert format_change("e", before, after) == "e.state: 0 => 1; e.rows[1]: 0 => 1; e.rows[2]: 0 => 1"
