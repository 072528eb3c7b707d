"""Generates the source of a correct class, and of its twin in which one method's lock is too narrow."""

from __future__ import annotations

import re
from dataclasses import dataclass
from random import Random
from string import Template
from textwrap import indent
from typing import Final

from benchmarks.detection.linearizable.kinds import EXTRA_STATE, EXTRAS, Kind, Method

BUGS: Final = ("removed", "starts late", "ends early", "split")
_ATTRIBUTES: Final = ("data", "total", "other", "label", "notes", "is_on", "tags", "limit", "lock")
_LOCKS: Final = ("threading.Lock()", "threading.RLock()", "threading.Condition()", "threading.Semaphore()")
_TASK_LOCKS: Final = ("asyncio.Lock()", "asyncio.Semaphore()")
_PREAMBLES: Final = ("", "", "", 'log.debug("called")', "self._require_open()")
_MODULE: Final = """import asyncio, collections, functools, logging, threading, time

log = logging.getLogger(__name__)


def synchronized(method):
    @functools.wraps(method)
    {prefix}def locked(self, *args):
        {prefix}with $lock:
            return {wait}method(self, *args)

    return locked


class {name}:
    def __init__(self):
        $lock = {lock}
        self._is_closed = False
{state}

    def _require_open(self):
        if self._is_closed:
            raise RuntimeError("closed")

{methods}

def create():
    return {name}()
"""


@dataclass(frozen=True)
class Style:
    """How one class is written."""

    are_tasks: bool
    locking: str
    preamble: str
    """A statement that comes before the lock."""
    key_type: str
    """Empty if the parameters have no annotations."""

    def lock(self, body: str) -> str:
        if self.locking == "try":
            acquire = "await $lock.acquire()" if self.are_tasks else "$lock.acquire()"
            return f"{acquire}\ntry:\n{indent(body, '    ')}\nfinally:\n    $lock.release()"
        return f"{'async ' if self.are_tasks else ''}with $lock:\n{indent(body, '    ')}"


def generate_twins(kind: Kind, size: int, random: Random, *, are_tasks: bool) -> tuple[str, str]:
    """Return two modules whose `create` returns an object of about `size` methods: correct, and racy."""
    victim = random.choice([method for method in kind.methods if method.race])
    needed = [one for one in kind.methods if one is victim or one.name in victim.race.split()]
    related = [method for method in kind.methods if method not in needed]
    spare = random.sample(related, len(related)) + random.sample(EXTRAS, len(EXTRAS))
    methods = needed + spare[: max(size - len(needed), 0)]
    random.shuffle(methods)
    names = [random.choice(method.names.split()) for method in methods]
    locking = random.choice(("with", "with", "try", "decorator"))
    style = Style(are_tasks, locking, random.choice(_PREAMBLES), random.choice(("str", "int", "")))
    fields = {
        "name": random.choice(kind.names.split()),
        "lock": random.choice(_TASK_LOCKS if are_tasks else _LOCKS),
        "state": indent(f"{kind.state}\n{EXTRA_STATE}", " " * 8),
        "prefix": "async " if are_tasks else "",
        "wait": "await " if are_tasks else "",
    }
    attributes = {name: f"self._{random.choice(('', 'my_', 'm_'))}{name}" for name in _ATTRIBUTES}

    def write(bug: str) -> str:
        texts = (
            _write_method(method, name, style, bug if method is victim else "")
            for method, name in zip(methods, names, strict=True)
        )
        module = _MODULE.format(methods=indent("\n".join(texts), "    "), **fields)
        return Template(module).substitute(attributes)

    return write(""), write(random.choice(BUGS))


def _write_method(method: Method, name: str, style: Style, bug: str) -> str:
    first, second = method.first, method.second
    pause = "await asyncio.sleep(0)" if style.are_tasks and second else ""
    whole = _join(first, pause, second)
    is_decorated = style.locking == "decorator" and not bug
    match bug:
        case "removed":
            body = whole
        case "starts late":
            body = _join(first, pause, style.lock(second))
        case "ends early":
            body = _join(style.lock(first), pause, second)
        case "split":
            body = _join(style.lock(first), pause, style.lock(second))
        case _:
            body = whole if is_decorated else style.lock(whole)
    parameters = method.parameters.replace("KEY", style.key_type or "int")
    if not style.key_type:
        parameters = re.sub(r": \w+", "", parameters)
    head = f"{'async ' if style.are_tasks else ''}def {name}(self{', ' if parameters else ''}{parameters}):"
    return (
        _join("@synchronized" if is_decorated else "", head, indent(_join(style.preamble, body), "    "))
        + "\n"
    )


def _join(*parts: str) -> str:
    return "\n".join(filter(None, parts))
