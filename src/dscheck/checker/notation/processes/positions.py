"""The value of a process's variable, and its text in traces.

The text has the position, the next line, and the locals:

    at critical (line 33)
    at line 22 in acquire [other=t2]
    waiting for Reply at line 40 [attempt=1]
    done
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import dataclass
from inspect import isgeneratorfunction
from types import NoneType
from typing import Any, Final, NamedTuple

from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.processes.blocks import HIDDEN
from dscheck.checker.notation.processes.generators import Frame, Reference, find_function, find_translation
from dscheck.checker.notation.processes.translation import Saved, Site
from dscheck.checker.notation.values import format_value
from dscheck.common.annotations import list_alternatives, strip_arguments
from dscheck.common.user_frames import is_dscheck


class Position(NamedTuple):
    name: str | None
    may_step: bool = True
    """Whether the process can go on without a message."""
    awaited: tuple[type[Message], ...] = ()


UNNAMED: Final = Position(None)
DONE: Final = Position("done", may_step=False)


def parse_position(yielded: Any) -> Position | None:
    """Return None unless it is a name, some classes of messages, or a pair of both."""
    is_pair = type(yielded) is tuple and len(yielded) == 2 and type(yielded[0]) is str
    if yielded is None or type(yielded) is str:
        return Position(yielded)
    name, awaited = yielded if is_pair else (None, yielded)
    try:
        alternatives = [strip_arguments(one) for one in list_alternatives(awaited)]
    except TypeError:
        return None
    classes = tuple(one for one in alternatives if one is not NoneType and one is not None)
    if not all(isinstance(one, type) and issubclass(one, Message) for one in classes):
        return None
    return Position(name, len(classes) < len(alternatives), classes)


class Local(NamedTuple):
    name: str
    value: Any
    is_users: bool
    """False for the progress of a loop, and the other values that Python would keep without a name."""

    @property
    def text(self) -> str:
        return format_value(self.value)


@dataclass(frozen=True)
class Paused:
    position: Position
    reference: Reference
    frame: Frame | None
    """None once the process is done."""

    def __repr__(self) -> str:
        texts = [f"{local.name}={local.text}" for local in self._list_locals().values()]
        return f"{self._locate()} [{', '.join(texts)}]" if texts else self._locate()

    def describe_step(self, before: Paused, arguments: Collection[str]) -> str:
        """Return the position, and the changed locals. A helper's copies of `arguments` are left out."""
        old = {key: local.text for key, local in before._list_locals().items()}
        changed = (
            f"{local.name} = {local.text}"
            for (depth, name), local in self._list_locals().items()
            if local.is_users and old.get((depth, name)) != local.text
            if not (depth and local.text in arguments and name in self._list_parameters(depth))
        )
        return "; ".join([self._locate(), *changed])

    def list_values(self) -> list[tuple[str, Any]]:
        return [(local.name, local.value) for local in self._list_locals().values()]

    def _list_calls(self) -> Iterator[tuple[Any, Site, Frame]]:
        """Yield the process and then its running helpers."""
        reference, frame, is_process = self.reference, self.frame, True
        while frame is not None:
            function = find_function(reference)
            site = _find_site(function, frame, is_process)
            yield function, site, frame
            if site.helper is None:
                return
            (reference, frame), is_process = frame[1 + site.names.index(site.helper)], False

    def _list_parameters(self, depth: int) -> tuple[str, ...]:
        function, _, _ = list(self._list_calls())[depth]
        return find_translation(function).sites[0].names

    def find_line(self) -> tuple[str, int] | None:
        """Return the file and the line of the next statement."""
        lines = [(function.__code__.co_filename, site.line) for function, site, _ in self._list_calls()]
        return lines[-1] if lines else None

    def _locate(self) -> str:
        if not (calls := list(self._list_calls())):
            return "done"
        function, site, _ = calls[-1]
        name, may_step, awaited = self.position
        line = f"line {site.line} in {function.__name__}" if len(calls) > 1 else f"line {site.line}"
        where = f"at {line}" if name is None else f"at {name} ({line})"
        options = [*(cls.__name__ for cls in awaited), *(["None"] if may_step else [])]
        return f"waiting for {' | '.join(options)} {where}" if awaited else where

    def _list_locals(self) -> dict[tuple[int, str], Local]:
        return {
            (depth, key): local
            for depth, (function, site, frame) in enumerate(self._list_calls())
            for key, local in _list_values(function, site, frame, is_process=depth == 0)
        }


def _find_site(function: Any, frame: Frame, is_process: bool) -> Site:
    if not isgeneratorfunction(function):
        return Site(function.__code__.co_firstlineno + 1, ())
    return find_translation(function, is_process).sites[frame[0]]


def _list_values(function: Any, site: Site, frame: Frame, *, is_process: bool) -> Iterator[tuple[str, Local]]:
    for name, value in zip(site.names, frame[1:], strict=False):
        if name == site.helper or type(value) is Saved:
            continue
        if not name.startswith(HIDDEN):
            yield name, Local(name, value, is_users=True)
        elif name in find_translation(function, is_process).generators and value[0] is not None:
            inner = find_function(value[0])
            inner_site = _find_site(inner, value[1], is_process=False)
            if not is_dscheck(inner.__code__.co_filename):
                yield name, Local(f"{inner.__name__}.line", inner_site.line, is_users=False)
            inner_site = inner_site._replace(helper=None)  # so that its own helper is listed too
            for key, local in _list_values(inner, inner_site, value[1], is_process=False):
                yield f"{name}.{key}", local._replace(is_users=False)
        else:
            is_manager = name in find_translation(function, is_process).generators
            yield name, Local("pending", value[1] if is_manager else value, is_users=False)
