"""The append-only list."""

from typing import Any

from dscheck.specifications.collection import CollectionSpecification
from dscheck.specifications.equality import same
from dscheck.specifications.functions import reader, writer
from dscheck.specifications.specification import REFUSED, UNKNOWN, Call


class AppendList(CollectionSpecification):
    """An append-only list.

    `append` adds its argument at the end; its result is ignored. `read` returns the whole list, or None if it
    is empty.

    On the command line, it is `--model append-list`.

    Args:
        initial: a list of the elements that it starts with.
    """

    name = "append-list"
    declarations = (writer("append"), reader("read", "r"))

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "append":
            return (*state, call.argument)
        matches = call.result is UNKNOWN or same(() if call.result is None else call.result, state)
        return state if matches else REFUSED
