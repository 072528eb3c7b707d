"""Own steps: methods of a user's `System` that a plan runs like faults, such as a snapshot or an upgrade.

>>> class Store:
...     @step
...     def compact(self, node): ...
>>> list_steps(Store)
['compact']

With `--fault compact`, real and simulated runs call that method through `call_step`. Steps may stop and start
servers, and so make nodes absent.
"""

import inspect
from collections.abc import Callable, Collection, Iterable, Sequence
from typing import Any, Final

from dscheck.common.account import Doubt, name_doubt
from dscheck.common.annotations import read_signature
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import shorten
from dscheck.common.option_names import format_option
from dscheck.common.options import OptionError
from dscheck.common.spelling import suggest
from dscheck.harness.environment import Fault
from dscheck.harness.plan import get_fault_kind, list_variants
from dscheck.harness.roles import list_role_faults
from dscheck.recording.processes import mark_step
from dscheck.recording.systems.invalid import raise_if_invalid
from dscheck.recording.systems.system import NoEffect, System

_MARK: Final = "dscheck_step"
_FAILED_REQUESTS: Final = (ConnectionError, TimeoutError)


def step[Method: Callable[[Any, int], object]](method: Method) -> Method:
    """Declare a method of a `System` as a step, which `--fault NAME` runs at random times.

    The method gets the index of a node: a random one, the leader for `NAME:leader`, or one after another for
    `NAME:all`. It may send requests, and stop and start `self.servers`. It has taken effect if it returns, so
    raise `NoEffect` if there is nothing to do.

    Raises:
        DscheckError: If the method does not take a node, or a call would not run its body.
    """
    advice = f"write the step as `def {getattr(method, '__name__', 'NAME')}(self, node)`"
    lazy_kinds = (inspect.iscoroutinefunction, inspect.isgeneratorfunction, inspect.isasyncgenfunction)
    if not inspect.isfunction(method) or any(is_kind(method) for is_kind in lazy_kinds):
        raise DscheckError(f"a step must be a plain method, without `async` or `yield`: {advice}")
    try:
        read_signature(method).bind(None, 0)
    except TypeError:
        raise DscheckError(f"a step gets the index of a node: {advice}") from None
    setattr(method, _MARK, True)
    return method


def list_steps(system: type) -> list[str]:
    """Return the names of a class's steps. A method that overrides a step is one too."""
    members = (member for base in system.__mro__ for member in vars(base).items())
    return sorted({name for name, value in members if inspect.isfunction(value) and hasattr(value, _MARK)})


def list_step_variants(system: type[System]) -> list[str]:
    """Return the names under which `--fault` takes a class's steps."""
    steps = list_steps(system)
    return [*list_variants(steps), *list_role_faults(steps, system._node_roles)]


def select_steps(system: type[System], faults: Iterable[str], built_in: Collection[str]) -> list[str]:
    """Return those of `faults` that are steps of the system. All others must be among the `built_in` ones.

    Raises OptionError for an unknown fault, and DscheckError if a step has the name of a built-in one.
    """
    steps = list_steps(system)
    if taken := set(map(get_fault_kind, built_in)).intersection(steps):
        raise DscheckError(f"the step {min(taken)} of {system.name} is named like a fault: rename the method")
    own, selected = list_step_variants(system), []
    for fault in faults:
        if fault in own:
            selected.append(fault)
        elif fault not in built_in:
            is_method = callable(getattr(system, get_fault_kind(fault), None)) and ":" not in fault
            advice = "To run that method, mark it with @step" if is_method else ""
            kind, _, role = fault.partition(":")
            if role in system._node_roles and kind in built_in:
                advice = f"In this mode, {kind} cannot aim at a role; see `dscheck guide faults`"
            advice = advice or suggest(fault.replace("crash", "kill", 1), [*own, *built_in])
            raise OptionError(f"there is no fault {fault!r:.80}. {advice}")
    return selected


def list_absent_nodes(system: System) -> list[int]:
    """Return the absent nodes. Only a system with steps can have any."""
    servers = system.servers
    if not (servers and list_steps(type(system))):
        return []
    nodes = range(len(system.network.hosts))
    return [node for node in nodes if node >= len(servers) or not servers[node].is_started()]


def call_step(
    system: System, fault: Fault, nodes: Sequence[int], session_errors: tuple[type[BaseException], ...]
) -> None:
    """Call the step `fault.kind` for one node after another, and enter the outcome in `fault`.

    `NoEffect` skips a node. After a failed request, the remaining nodes are left alone, as an operator would.
    Any other exception is passed on.
    """
    expected_errors: tuple[type[BaseException], ...] = (NoEffect, *_FAILED_REQUESTS, *session_errors)
    has_returned = False
    fault.has_struck = True  # so it stays if a violation ends the run during the step
    for node in nodes:
        try:
            with mark_step():
                getattr(system, fault.kind)(system._get_step_argument(node))
        except DscheckError:
            raise
        except expected_errors as error:
            raise_if_invalid(error)
            fault.error = shorten(" ".join(str(error).split()) or type(error).__name__, 200)
            if not isinstance(error, NoEffect):
                break
        else:
            has_returned = True
    fault.has_struck = has_returned


def explain_unfinished(fault: Fault, problem: str) -> Doubt:
    """Return the doubt for a step that has left the system in an unknown state."""
    remedy = f"see the nodes' logs; if it needs more time, raise {format_option('start_timeout')}"
    reason = f"the step {fault.name} on {fault.detail} did not finish: {problem}"
    return Doubt(reason, remedy, name=name_doubt("unfinished-step", fault.name))
