"""The forms that the arguments and results of a workload's calls may have.

>>> values = Values()
>>> pair(INTEGER, ANY).accepts(values, values.code([1, "a"])), INTEGER.accepts(values, NIL)
(True, False)

Forms test value codes, so that a large result, such as that of reading a set, is not decoded.
"""

from collections.abc import Callable
from typing import Final, NamedTuple

from dscheck.histories.values import ATOM, COMPOUND, LIST, MAP, NIL, SET, Values
from dscheck.specifications.numbers import is_number


class Form(NamedTuple):
    text: str
    """How messages and the manual write it."""
    accepts: Callable[[Values, int], bool]

    def called(self, text: str) -> Form:
        return self._replace(text=text)

    def or_nil(self) -> Form:
        return Form(self.text, lambda values, code: code == NIL or self.accepts(values, code))


def pair(first: Form, second: Form) -> Form:
    def accepts(values: Values, code: int) -> bool:
        items = values.list_items(code)
        return len(items) == 2 and first.accepts(values, items[0]) and second.accepts(values, items[1])

    return Form(f"[{first.text} {second.text}]", accepts)


def list_of(item: Form) -> Form:
    def accepts(values: Values, code: int) -> bool:
        if values.get_kind(code) != LIST:
            return False
        return all(item.accepts(values, each) for each in values.item_codes(code))

    return Form(f"[{item.text} ...]", accepts)


def map_to(entry: Form) -> Form:
    def accepts(values: Values, code: int) -> bool:
        if values.get_kind(code) != MAP:
            return False
        return all(entry.accepts(values, each) for each in values.item_codes(code)[1::2])

    return Form(f"{{key {entry.text}}}", accepts)


def with_numbers(*fields: str) -> Form:
    """Return the form of a map that has a number in each of these fields."""

    def accepts(values: Values, code: int) -> bool:
        record = values.value(code) if values.get_kind(code) == MAP else {}
        return all(is_number(record.get(name)) for name in fields)

    return Form("{" + ", ".join(f":{name} n" for name in fields) + "}", accepts)


def _is_log_step(values: Values, code: int) -> bool:
    items = values.list_items(code)
    return bool(items) and items[0] >= ATOM and values.value(items[0]) in ("send", "poll")


ANY: Final = Form("x", lambda values, code: True)
UNUSED: Final = ANY.called("")
NOTHING: Final = Form("", lambda values, code: code == NIL)
"""The reader also turns the argument of a read, and a result that repeats the argument, into nil."""
INTEGER: Final = Form("n", lambda values, code: NIL < code < COMPOUND)
SCALAR: Final = Form("x", lambda values, code: code != NIL and values.get_kind(code) is None)
COLLECTION: Final = Form("[x ...]", lambda values, code: values.get_kind(code) in (LIST, SET))
LOG_STEPS: Final = list_of(Form("step", _is_log_step))
