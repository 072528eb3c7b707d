"""How a service declares the entries of its variables that are private to one process.

A search may merge a step that touches nothing else (rules/reduction/local_steps.py). A service defines

    def _is_private_access(self, access: Access) -> bool

and returns True only if the access commutes with every step of the other processes and of the service, and
enables none of them. It may assume that no node crashes any more, and must read no variable.
"""

from typing import TYPE_CHECKING, Any, NamedTuple

if TYPE_CHECKING:
    from dscheck.checker.notation.processes.calls import Caller


class Access(NamedTuple):
    """A read or a write of one entry of a dict or set, by a process between two of its calls."""

    variable: str
    key: Any
    written: Any
    """The new value of a dict's entry; None for any other access."""
    caller: Caller
    is_alone: bool
    """Whether no other process has the same `caller`."""
