"""Uses of a service with which a search checks less than it seems to.

    if not self.db.rows("locks"):               in a process, this takes no step and ignores isolation
    consumer = self.kafka.subscribe("billing")  by default, it skips the records that exist

An *inspection* is a member that shows a service's state to properties. A service lists them, each with what a
process does instead, and may define a method that reviews the calls in the model's source:

    _dscheck_inspections = {"rows": "await its select(...)"}

    def _review_call(self, method: str, keywords: Collection[str], usage: Usage) -> Remark | None
"""

import ast
from collections.abc import Container, Iterator, Sequence
from inspect import unwrap
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.marks import list_remote_methods
from dscheck.checker.notation.presentation import is_service
from dscheck.checker.notation.usage import Remark, Usage, list_distinct_starts, reading_start
from dscheck.checker.search.lint.methods import Method, list_methods, quote
from dscheck.checker.search.lint.service_references import ServiceReferences
from dscheck.common.account import Account, Doubt, name_doubt

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model

_INSPECTIONS: Final = "_dscheck_inspections"


def review_service_uses(model: Model) -> Account:
    if not any(map(is_service, model.layout.nodes)) or not model.layout.processes:
        return Account()
    methods = list_methods(model)
    references = ServiceReferences(model, methods)
    remarks: list[Remark] = []
    for method in _select_process_code(model, methods):
        remarks += _find_inspections(method, references)
        remarks += _review_calls(method, references)
        remarks += _find_poll_timeouts(method, references)
    distinct = dict.fromkeys(remarks)
    return Account(
        assumptions=tuple(one.text for one in distinct if not one.doubt_name),
        untested=tuple(Doubt(one.text, name=one.doubt_name) for one in distinct if one.doubt_name),
    )


def _select_process_code(model: Model, methods: Sequence[Method]) -> list[Method]:
    """Return the processes and the helpers that they name, without the code that a service runs itself."""
    processes = {unwrap(process.function) for process in model.layout.processes}
    of_clients = [method for method in methods if not _runs_at_service(method, processes)]
    selected = [method for method in of_clients if method.function in processes]
    helpers = [method for method in of_clients if not method.kind]
    for method in selected:  # the list grows
        names = _list_helper_names(method)
        selected += [one for one in helpers if one.node.name in names and one not in selected]
    return selected


def _list_helper_names(method: Method) -> set[str]:
    """An attribute of an unknown object counts only in a call, since `row.total` is no helper."""
    nodes = method.syntax_nodes
    called = {node.func for node in nodes if isinstance(node, ast.Call)}
    attributes = (node for node in nodes if isinstance(node, ast.Attribute))
    names = {node.attr for node in attributes if node in called or method.list_owner_classes(node)}
    return names | {node.id for node in nodes if isinstance(node, ast.Name)}


def _runs_at_service(method: Method, processes: Container[object]) -> bool:
    """Return whether it is a process or a @remote method of the user's subclass of a service."""
    if not hasattr(method.cls, _INSPECTIONS):
        return False
    is_remote = method.node.name in {one.__name__ for one in list_remote_methods(method.cls)}
    return is_remote or method.function in processes


def _find_inspections(method: Method, references: ServiceReferences) -> Iterator[Remark]:
    """An assertion or a print changes no run. A guard usually stands for a loop that polls."""
    observing = _list_parts(method, "print") | {
        part for node in method.syntax_nodes if isinstance(node, ast.Assert) for part in ast.walk(node)
    }
    in_guards = _list_parts(method, "require")
    for node in method.syntax_nodes:
        if not isinstance(node, ast.Attribute) or node in observing:
            continue
        declaring = [one for one in references.services if node.attr in getattr(one, _INSPECTIONS, ())]
        if owners := references.select_owners(method, node, declaring):
            remedy = getattr(owners[0], _INSPECTIONS)[node.attr]
            if node in in_guards:
                text = f"{quote(node)} shows the current state, without a call (or {remedy} in a loop)"
            else:
                text = (
                    f"{quote(node)} is for properties: in a process it takes no step, and has no isolation "
                    f"or faults, which may hide a race; {remedy} instead"
                )
            name = "" if node in in_guards else name_doubt("inspection", method.node.name)
            yield Remark(method.locate(node, text), name)


def _list_parts(method: Method, function: str) -> set[ast.AST]:
    """Return the syntax nodes in all calls of a function."""
    calls = (node for node in method.syntax_nodes if isinstance(node, ast.Call))
    named = (call for call in calls if isinstance(call.func, ast.Name) and call.func.id == function)
    return {part for call in named for part in ast.walk(call)}


def _review_calls(method: Method, references: ServiceReferences) -> Iterator[Remark]:
    reviewing = [service for service in references.services if hasattr(service, "_review_call")]
    for call in method.syntax_nodes:
        if not (isinstance(call, ast.Call) and isinstance(call.func, ast.Attribute)):
            continue
        keywords = [keyword.arg for keyword in call.keywords if keyword.arg]
        if len(keywords) < len(call.keywords):  # `**options` may pass anything
            continue
        having = [service for service in reviewing if hasattr(type(service), call.func.attr)]
        for service in references.select_owners(method, call.func, having):
            usage = Usage(service.layout)
            for start in list_distinct_starts(service.layout, service):
                with reading_start(method.model, start):
                    remark = service._review_call(call.func.attr, keywords, usage)  # type: ignore[attr-defined]
                if remark is not None:
                    yield remark._replace(text=method.locate(call, remark.text))


def _find_poll_timeouts(method: Method, references: ServiceReferences) -> Iterator[Remark]:
    """The first argument of `poll` is a timeout in Kafka's clients, but a number of records in a `Log`."""
    logs = [service for service in references.services if hasattr(service, "subscribe")]
    for node in method.syntax_nodes:
        match node:
            case ast.Call(ast.Attribute(attr="poll") as poll, [ast.Constant(float(number)), *_]):
                if not references.select_owners(method, poll, logs):
                    continue
                text = f"{quote(node)} sets max_records to {number}; for a timeout, write poll(wait=False)"
                yield Remark(method.locate(node, text), name_doubt("poll-timeout", method.node.name))
