"""`@view`: an abstraction of the state. A search treats states with the same view as one.

    @view
    def lag(self) -> int:
        return self.written - self.replicated

With this view, the states (written=3, replicated=2) and (written=4, replicated=3) count as one, so the search
can end although both numbers grow forever. This module evaluates such methods to hashable keys;
rules/reduction/quotient.py merges the states.
"""

from collections import OrderedDict, deque
from collections.abc import Callable, Hashable, Mapping, Sequence, Set
from dataclasses import dataclass, field
from traceback import format_exception_only
from typing import TYPE_CHECKING, Any, Final

from dscheck._engine import Packed
from dscheck.checker.notation.codec import pack
from dscheck.checker.notation.counters import Counter
from dscheck.checker.notation.marks import Declared, mark
from dscheck.checker.notation.messages import unseal
from dscheck.checker.notation.run import Disabled
from dscheck.checker.notation.values import SCALARS, key
from dscheck.common.errors import ModelError, user_code
from dscheck.common.limits import raise_if_out_of_memory

if TYPE_CHECKING:
    from dscheck.checker.notation.messages import Message
    from dscheck.checker.notation.model import Model


VIEW: Final = "view"


def view[View: Callable[..., object]](function: View) -> View:
    """Mark a method whose value identifies a state, in place of the variables. (TLA+: VIEW.)

    Of the states with the same view, a search expands only the first. So they must agree in all properties,
    and their steps must lead to the same views. The results of several such methods, and of one method for
    all its arguments, form one view.

    Messages in flight, crashed nodes, partitions, fault budgets, processes and recorded operations still
    distinguish states. A method whose one parameter is a message gives the value that stands for the fields
    of such a message in flight, or None to leave the message out.
    """
    return mark(function, VIEW)


def name_views(model: Model) -> str:
    return f"@view {', '.join(declared.name for declared in model.declared(VIEW))}"


def evaluate_view(declared: Declared, model: Model, args: Sequence[Any]) -> Hashable:
    try:
        with user_code(declared):
            value = _freeze(declared.call(model, *args))
    except Disabled:
        raise ModelError(f"{declared}: require(...) is for actions; every state needs a view") from None
    except ModelError:
        raise
    except Exception as raised:
        raise_if_out_of_memory(raised)
        text = "".join(format_exception_only(raised)).strip()
        raise ModelError(f"{declared} raised {text}").with_traceback(raised.__traceback__) from raised
    if type(packed := pack(value, f"the result of {declared}")) is Packed:
        return packed.unordered_key(), _KeepAlive(packed)
    return None if value is None else key(value)


@dataclass(frozen=True)
class _KeepAlive:
    """Keeps the objects alive whose addresses a key has. It takes no part in comparisons."""

    packed: Packed = field(compare=False)


def evaluate_message_view(model: Model, message: Message) -> Hashable:
    """Return the key that stands for a message in the current run; None if the view leaves it out.

    A message to which no view applies stands for itself.
    """
    methods = (
        method for method in model.declared(VIEW) if isinstance(message, method.options.get("messages", ()))
    )
    parts = [evaluate_view(declared, model, (unseal(message),)) for declared in methods]
    if not parts:
        return key(message)
    cls: type = type(message)
    return None if None in parts else (cls, message.src, message.dst, *parts)


def _freeze(value: Any) -> Any:
    """Return a value with tuples and frozensets in place of its lists, sets and dicts."""
    if type(value) in SCALARS:
        return value
    if type(value) is tuple or isinstance(value, list | deque):
        return tuple([_freeze(part) for part in value])
    if isinstance(value, Counter):  # not that of `collections`, but an int variable that is still unread
        return value.value
    if isinstance(value, Set):
        return frozenset(value)
    if isinstance(value, Mapping):
        items = ((name, _freeze(part)) for name, part in value.items())
        # Only in an OrderedDict does the order count for equality.
        return tuple(items) if isinstance(value, OrderedDict) else frozenset(items)
    return value
