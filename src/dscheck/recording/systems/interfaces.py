"""The interfaces that a system lists in `offers`: the workloads that use each, and their methods.

A user's session class may lack such a method. The table `INTERFACES` lets the error say which workloads need
it:

>>> describe_workloads(find_interface("dequeue"))
'the workload queue'
"""

from typing import Any, Final, NamedTuple

from dscheck.common.errors import DscheckError


class Interface(NamedTuple):
    workloads: tuple[str, ...]
    """The first is the default."""
    methods: tuple[str, ...]
    """The methods that a subclass of `Session` must define."""


INTERFACES: Final = {
    "registers": Interface(
        ("cas", "read-write", "read-your-writes", "counter", "unique-ids"), ("read", "write", "cas")
    ),
    "set": Interface(("set",), ("add", "elements")),
    "queue": Interface(("queue",), ("enqueue", "dequeue")),
    "log": Interface(("log",), ("send", "poll")),
    "leases": Interface(("lease",), ("lend", "give_back")),
    "SQL": Interface(("append",), ()),  # its workload sends SQL statements, and needs no method of its own
}
_WITHOUT_CAS: Final = ("read-write", "read-your-writes")
"""The workloads of registers that only read and write."""


class MissingMethodError(DscheckError, NotImplementedError):
    """A user's system or session lacks a method that the run needs."""


class OfferedWorkload:
    """The descriptor behind `System.default_workload`, so that its value follows a subclass's `offers`.

    The value is the default workload of the first of `INTERFACES` that the system offers, or that of
    "registers" if it offers none of them.
    """

    def __get__(self, instance: object, owner: Any) -> str:
        offered = (interface for name, interface in INTERFACES.items() if name in owner.offers)
        return next(offered, INTERFACES["registers"]).workloads[0]


def find_interface(method: str) -> Interface | None:
    return next((interface for interface in INTERFACES.values() if method in interface.methods), None)


def describe_workloads(interface: Interface, method: str = "") -> str:
    """Return a phrase such as "the workload queue", for those of the interface that call `method`."""
    names = [name for name in interface.workloads if method != "cas" or name not in _WITHOUT_CAS]
    noun = "workload" if len(names) == 1 else "workloads"
    return f"the {noun} {', '.join(names)}"
