"""Each method of a list, deque, set or dict variable does what it does in Python, in every kind of run.

The model has one step for each call. Its property compares the result and the new content with Python's.
"""

from __future__ import annotations

import re
from collections import deque

import pytest

from dscheck import Model, action, always, each, explore, require, var
from model_checker.plain_python.comparison import load_model

SOURCE = """
from collections import deque
from dscheck import Model, action, always, require, var

CONTENTS = {contents!r}
RESULTS = {results!r}

class Calls(Model):
    x: {annotation} = var({initial}{options})
    last: int = var(-1)
    result: str = var("")

    def call(self, number):
{branches}

    @action
    def step(self, number: range({count})):
        require(self.last == -1)
        self.last = number
        try:
            self.result = repr(self.call(number))
        except LookupError:  # a call of `type` would give all runs built-in containers instead of proxies
            self.result = "LookupError"
        except ValueError:
            self.result = "ValueError"

    @always
    def is_as_in_python(self):
        return self.last == -1 or (self.result, repr({content})) == (RESULTS[self.last], CONTENTS[self.last])
"""

SEQUENCE = """
    x.remove(A) ; x.remove(B) ; x.remove(C) ; x.pop() ; x.append(C) ; x.extend([C, A]) ; x.insert(1, C)
    x.insert(-1, C) ; x.reverse() ; x.clear() ; x.index(B) ; x.index(A, 1) ; x.index(C) ; x.count(A)
    x.__delitem__(0) ; x.__delitem__(999) ; x.__setitem__(0, C) ; x.__setitem__(-1, C) ; x[0] ; x[-1]
    x[999] ; x[len(x)] ; x[-len(x)] ; x[-len(x) - 1] ; len(x) ; bool(x) ; C in x ; B in x
    list(reversed(x)) ; list(x.copy()) ; list(x * 2) ; x == x.copy() ; x != x.copy() ; x < x.copy()
    x <= x.copy() ; len(x.__imul__(2)) ; len(x.__iadd__([C]))
    (x.append(C), x[-1], x[0], len(x), x.pop(), x.pop())
    (x.pop(), x.append(C), x.__setitem__(1, C), x[1])
"""
LIST = """
    x.pop(0) ; x.pop(1) ; x.sort() ; x.sort(reverse=True) ; x[1:] ; x[::-2] ; x + [C] ; [C] + x ; x == [A]
"""
DEQUE = """
    x.popleft() ; x.appendleft(C) ; x.extendleft([C, B]) ; x.rotate() ; x.rotate(-1) ; (x.popleft(), x[0])
"""
SET = """
    x.add(3) ; x.add(1) ; x.remove(1) ; x.remove(3) ; x.discard(2) ; x.discard(3) ; x.clear()
    x.update([0], [3]) ; x.difference_update([1], [3]) ; x.intersection_update([1, 3])
    x.symmetric_difference_update([1, 3]) ; len(x) ; bool(x) ; 1 in x ; 3 in x ; x == {1, 2} ; x != {1, 2}
    x == {1} ; x <= {1, 2} ; x < {1, 2} ; x > {1} ; x < {1, 2, 3} ; x >= {1, 2} ; x > {1, 2} ; x >= {3}
    x.issubset([1]) ; x.issuperset([1]) ; x.isdisjoint([3]) ; x.isdisjoint([2, 3]) ; sorted(x | {3})
    sorted(x & {1, 3}) ; sorted(x - {1, 3}) ; sorted(x ^ {1, 3}) ; sorted({1, 3} - x) ; sorted({1, 3} ^ x)
    sorted({1, 3} & x) ; sorted({3} | x) ; sorted(x.union([0], [3])) ; sorted(x.intersection([1], [1, 2]))
    sorted(x.difference([1])) ; sorted(x.symmetric_difference([1, 3])) ; len(x.__ior__({3}))
    len(x.__iand__({1, 3})) ; len(x.__isub__({1, 3})) ; len(x.__ixor__({1, 3}))
    (x.add(3), len(x), x.discard(1), len(x), 1 in x) ; (x.clear(), bool(x), x.add(0), len(x))
"""
DICT = """
    x[1] ; x[3] ; x.get(1) ; x.get(3) ; x.get(3, C) ; x.pop(1) ; x.pop(3) ; x.pop(3, C) ; x.popitem()
    x.clear() ; x.setdefault(1, C) ; x.setdefault(3, C) ; x.update({1: C, 3: C}) ; x.update([(3, C)])
    x.__delitem__(1) ; x.__delitem__(3) ; x.__setitem__(1, C) ; x.__setitem__(3, C) ; len(x) ; bool(x)
    1 in x ; 3 in x ; list(x) ; list(x.values()) ; list(x.items()) ; list(reversed(x)) ; x == {1: A, 2: B}
    x == {1: A} ; x != {1: A, 2: C} ; dict(x | {1: C}) ; dict({1: C, 3: C} | x) ; dict(x.copy())
    len(x.__ior__({3: C})) ; sorted(x.keys() - {1})
    (x.pop(1), len(x), 1 in x, x.setdefault(3, C), len(x))
    (x.clear(), bool(x), x.setdefault(2, C), len(x))
"""
TABLE = """
    x[1] ; x.get(2) ; x.get(3, C) ; x.update({1: C}) ; x.__setitem__(2, C) ; len(x) ; 1 in x ; 3 in x
    list(x) ; list(x.values()) ; list(reversed(x.items())) ; x == {1: A, 2: B} ; x != {1: A}
    dict(x | {1: C}) ; dict({1: C, 3: C} | x) ; dict(x.copy()) ; len(x.__ior__({2: C}))
    x.setdefault(1, C)
"""

NUMBERS, LISTS = {"A": "5", "B": "4", "C": "6"}, {"A": "[5]", "B": "[4]", "C": "[6]"}
VARIABLES = {
    "list": ("list[int]", "[A, B, A]", NUMBERS, f"{SEQUENCE}{LIST}", "list(x)"),
    "list of lists": ("list[list[int]]", "[A, B, A]", LISTS, f"{SEQUENCE}{LIST}", "list(x)"),
    "deque": ("deque[int]", "deque([A, B, A])", NUMBERS, f"{SEQUENCE}{DEQUE}", "list(x)"),
    "deque of lists": ("deque[list[int]]", "deque([A, B, A])", LISTS, f"{SEQUENCE}{DEQUE}", "list(x)"),
    "set": ("set[int]", "{1, 2}", {}, SET, "sorted(x)"),
    "set of a range": ("set[range(4)]", "{1, 2}", {}, SET, "sorted(x)"),
    "dict": ("dict[int, int]", "{1: A, 2: B}", NUMBERS, DICT, "sorted(x.items())"),
    "dict of lists": ("dict[int, list[int]]", "{1: A, 2: B}", LISTS, DICT, "sorted(x.items())"),
    "table": ("dict[int, int]", "{1: A, 2: B}", NUMBERS, TABLE, "sorted(x.items())"),
    "table of lists": ("dict[int, list[int]]", "{1: A, 2: B}", LISTS, TABLE, "sorted(x.items())"),
    "long list": ("list[list[int]]", "[A, B, A]", LISTS, f"{SEQUENCE}{LIST}", "list(x)"),
    "long deque": ("deque[list[int]]", "deque([A, B, A])", LISTS, f"{SEQUENCE}{DEQUE}", "list(x)"),
}
CASES = [
    (name, direct) for name in VARIABLES for direct in ("off", "on") if direct == "off" or "long" not in name
]


def call_in_python(call: str, x: object) -> str:
    try:
        return repr(eval(call, {"x": x}))
    except LookupError:
        return "LookupError"
    except ValueError:
        return "ValueError"


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize(("variable", "direct"), CASES)
def test_a_method_does_what_it_does_in_python(variable, direct, monkeypatch):
    if variable.startswith("long"):  # a tracked run then thaws only the items that it uses
        monkeypatch.setattr("dscheck.checker.notation.item_buffer._MAX_SHORT", 0)
    annotation, initial, items, calls, content = VARIABLES[variable]
    initial, calls = (text.translate(str.maketrans(items)) for text in (initial, calls))
    calls = [call.strip() for call in re.split(r"[;\n]", calls) if call.strip()]
    copies = [eval(initial, {"deque": deque}) for _ in calls]
    source = SOURCE.format(
        results=[call_in_python(call, x) for call, x in zip(calls, copies, strict=True)],
        contents=[call_in_python(content, x) for x in copies],
        branches="\n".join(
            [
                "        x = self.x",
                *(f"        if number == {n}: return {call}" for n, call in enumerate(calls)),
            ]
        ),
        content=content.replace("x", "self.x"),
        annotation=annotation,
        initial=initial,
        options=", fixed_keys=False" if variable.startswith("dict") else "",
        count=len(calls),
    )
    with load_model(source) as model:
        result = explore(model(), direct=direct, audit="none")
    assert (str(result.verdict), result.states) == ("holds", len(calls) + 1), f"{result}\n{source}"


class Assignments(Model):
    groups: set[frozenset[int]] = var({frozenset({1}), frozenset({2})})
    items: list[int] = var([])
    names: dict[int, int] = var({})
    table: dict[range(2), int] = var(each(0))
    is_done: bool = var(False)

    @action
    def assign(self):
        require(not self.is_done and {1} in self.groups and {3} not in self.groups)
        self.is_done = True
        self.groups.discard({2})
        self.items, self.names, self.table = items, names, table = [1], {1: 1}, {0: 1, 1: 1}
        items.append(2)
        names[2] = table[1] = 2

    @action
    def convert(self):
        require(self.is_done)
        self.items, self.names, self.table = Items([1, 2]), {1: 1, 2: 2}, each(1)
        self.table[1] = 2

    @always
    def is_as_in_python(self):
        after = ({frozenset({1})}, [1, 2], {1: 1, 2: 2}, {0: 1, 1: 2})
        return not self.is_done or (self.groups, self.items, self.names, self.table) == after


class Items(list): ...


@pytest.mark.parametrize("direct", ["off", "on"])
def test_assigned_containers_stay_shared_and_a_set_finds_the_equal_frozenset(direct):
    result = explore(Assignments(), direct=direct, audit="none")
    assert (str(result.verdict), result.states) == ("holds", 2)
