"""The actions and handlers into which a model's processes are turned.

Besides the action that resumes it, a process may have further steps:

    @process(fair_at={"idle": False})       client           the action
    def client(self, c: Client):            client_idle      the same at "idle", with its own fairness
        yield "idle"                        client_receive   the handler of Reply at a Client
        c.send(self.server, Request())
        reply = yield Reply
"""

import re
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from functools import update_wrapper
from inspect import Parameter, Signature
from itertools import chain, product
from typing import TYPE_CHECKING, Any

from dscheck.checker.notation.marks import Declared, set_processes
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.processes.endings import (
    has_guarded_queue,
    list_servers,
    make_end_test,
    some_process_is_done,
    workers_are_done,
)
from dscheck.checker.notation.processes.instances import Process, make_handler, make_step
from dscheck.common.errors import ModelError
from dscheck.common.formatting import join_with_and

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model

Route = tuple[type[Message], type[Node]]


def list_actions(process: Process) -> Iterator[Declared]:
    declared, fair_at = process.declared, process.declared.options["fair_at"]
    check_names(process, fair_at, f"{declared}, fair_at")
    if waiting := sorted(process.yields.waiting_names.intersection(fair_at)):
        raise ModelError(
            f"{declared}, fair_at: at {waiting[0]!r} it only waits for a message, whose delivery has the "
            "fairness of the whole process; write fair=... instead"
        )
    options = {"fair": declared.options["fair"], "processes": (process,)}
    if process.initial.position.may_step or process.yields.may_step:
        yield _declare(process, make_step(process, fair_at, is_listed=False), options=options)
    for position, fair in fair_at.items():
        name = re.sub(r"\W", "_", f"{process.name}_{position}")
        step = make_step(process, [position], is_listed=True)
        yield _declare(process, step, name=name, options={**options, "fair": fair, "position": position})


def merge_actions(action: Declared) -> Declared:
    """Return an action, or if it is the main one of a process, one that also takes those of `fair_at`."""
    if not action.processes or "position" in action.options:
        return action
    [process] = action.processes
    return _declare(process, make_step(process, (), is_listed=False), options=action.options)


def check_names(process: Process, names: Any, context: str) -> None:
    if unknown := [name for name in names if name != "done" and name not in process.yields.names]:
        known = map(repr, sorted({*process.yields.names, "done"}))
        raise ModelError(
            f"{context}: {process.name} has no position {unknown[0]!r}; it has {join_with_and(known)}"
        )


def list_handlers(
    processes: Iterable[Process], is_handled: Callable[[type[Message], type[Node]], object]
) -> Iterator[tuple[Declared, list[Route]]]:
    """Yield a handler for each group of processes that wait for the same messages at the same nodes."""
    receivers = {
        process: dict.fromkeys(type(arguments[process.node_index]) for arguments in process.instances)
        for process in processes
        if process.node_index is not None
    }
    awaited = dict.fromkeys(cls for process in receivers for cls in process.yields.awaited)
    groups: dict[tuple[Process, ...], list[Route]] = {}
    for cls, node in product(awaited, dict.fromkeys(chain(*receivers.values()))):
        at_node = (process for process, nodes in receivers.items() if node in nodes)
        waiting = tuple(process for process in at_node if issubclass(cls, process.yields.awaited))
        if waiting and not is_handled(cls, node):
            groups.setdefault(waiting, []).append((cls, node))
    for group, own in groups.items():
        name = f"{'_or_'.join(process.name for process in group)}_receive"
        fairs = {process.declared.options["fair"] for process in group}
        if len({"weak" if fair is True else fair for fair in fairs}) > 1:
            raise ModelError(
                f"{join_with_and(str(process.declared) for process in group)} wait for "
                f"{own[0][0].__name__} at one node, so they need the same `fair`"
            )
        options = {"fair": group[0].declared.options["fair"], "processes": group}
        handler = _declare(group[0], make_handler(group), kind="receive", name=name, options=options)
        node_name = group[0].ranges[group[0].node_index or 0].name
        parameters = (
            Parameter(one, Parameter.POSITIONAL_OR_KEYWORD) for one in ("self", node_name, "message")
        )
        vars(handler.function)["__signature__"] = Signature(list(parameters))
        yield handler, own


def declare_ends(model: Model, *, has_actions: bool) -> Iterator[Declared]:
    """Yield the @ends of a model that has none. Only the first is about stuck processes."""
    servers = list_servers(model)
    tests = [make_end_test(model, servers)]
    if len(servers) == len(model.layout.processes) and not has_actions:
        tests.append(some_process_is_done)
    if any(map(has_guarded_queue, servers)):
        tests.append(workers_are_done)
    for test in tests:
        yield Declared("ends", test.__name__, test, {"is_implicit": True}, type(model))


def _declare(process: Process, function: Callable[..., None], **changes: Any) -> Declared:
    """The function gets the name and the signature of the process."""
    update_wrapper(function, process.declared.function, updated=())
    declared = replace(process.declared, function=function, node_classes=(), **changes)
    set_processes(function, declared.processes)
    return declared
