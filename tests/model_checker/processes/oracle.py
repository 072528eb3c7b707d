"""Runs a process as a real generator on a plain object, and follows each step in the state graph.

A generator cannot be copied, so each path runs from the start. Paths through one state of the graph must all
agree with it, which shows that merging them was right.
"""

from contextlib import suppress
from textwrap import dedent, indent

from dscheck import explore
from dscheck.checker.catalogue import load_class
from dscheck.checker.traces.from_engine import read_variables

TEMPLATE = """
import itertools
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass

from dscheck import Model, action, always, choose, process, require, var


class Scope:
    def __init__(self, value):
        self.value = value

    def __enter__(self):
        return self.value

    def __exit__(self, kind, error, traceback):
        return kind is KeyError and self.value == 1


@dataclass(frozen=True)
class Point:
    x: int


class Code:
    def note(self, value):
        self.out = (self.out * 3 + value + 1) % 11
        return value

    @contextmanager
    def scope(self, value):
        self.note(value)
        try:
            yield value
        except KeyError:
            if value:
                raise
        finally:
            self.note(value + 1)

    @action
    def disturb(self):
        self.x = (self.x + 1) % 3
        {disturb}

{methods}


class Subject(Code, Model):
    out: int = var(0)
    x: int = var(0)
    items: list = var([1, 2])
    table: dict = var({{"a": 1, "b": 2}}, fixed_keys=False)

    @always
    def is_small(self):
        return self.out < 11
"""


class Blocked(BaseException):
    pass


class RealRun:
    """One path. `schedule` has the name and the picks of each step."""

    def __init__(self, namespace, schedule):
        self.model = model = namespace["Code"]()
        vars(model).update(out=0, x=0, items=[1, 2], table={"a": 1, "b": 2})
        namespace.update(require=self._require, choose=self._choose)
        self.generator, self.is_enabled = model.run(), True
        for name, picks in schedule:
            self.picks, self.counts = picks, []
            if name == "disturb":
                model.disturb()
            elif self.generator.gi_frame is None:
                self.is_enabled = False
            else:
                with suppress(Blocked, StopIteration):
                    next(self.generator)
        self.values = {name: repr(value) for name, value in vars(model).items()}
        is_enabled, counts = self.is_enabled, list(self.counts)
        while self.generator.gi_frame is not None:  # a `finally` may yield again
            with suppress(BaseException):
                self.generator.throw(Blocked)
        self.is_enabled, self.counts = is_enabled, counts

    def _require(self, condition):
        if not condition:
            self.is_enabled = False
            raise Blocked

    def _choose(self, options):
        if not self.is_enabled:  # in a `finally` after a failed guard
            raise Blocked
        self.counts.append(len(options))
        return options[(*self.picks, *[0] * len(self.counts))[len(self.counts) - 1]]


def list_real_steps(namespace, schedule, name, picks=()):
    """Yield the picks and the variables after each way of taking a step."""
    run = RealRun(namespace, [*schedule, (name, picks)])
    if len(run.counts) > len(picks):
        for pick in range(run.counts[len(picks)]):
            yield from list_real_steps(namespace, schedule, name, (*picks, pick))
    elif run.is_enabled:
        yield picks, run.values


def compare(methods, path, *, paths=150, depth=7, **options):
    """Return the result of the search, after it has agreed with Python on this many paths."""
    changes = {"items": "self.items[:] = [self.x, *self.items][:3]", "table": 'self.table["b"] = self.x'}
    disturb = "; ".join(line for name, line in changes.items() if f"self.{name}" in methods) or "pass"
    path.write_text(text := TEMPLATE.format(methods=indent(dedent(methods), "    "), disturb=disturb))
    result = explore(
        load_class(path, "Subject")(), depth=depth, **{"auto_walks": False, "deadlock": False, **options}
    )
    assert (result.is_finished, result.finding) == (True, None), str(result)
    system, search = result.graph.system, result.graph.search
    namespace = {"__name__": __name__}
    exec(compile(text.partition("class Subject")[0], path, "exec"), namespace)

    def read(index):
        variables = read_variables(system, search.state(index)).items()
        values = {str(place): list(value) if str(place) == "items" else value for place, value in variables}
        return {name: repr(value) for name, value in values.items() if name not in ("run()", "sharing")}

    pending, step = [([], 0)], 0
    while pending and (step := step + 1) <= paths:
        schedule, index = pending.pop(-(step % 2))  # deep and shallow ones in turn
        successors = search.successors(index)
        for name in ("disturb", "run"):
            own = [
                (picks, target) for tree, picks, target in successors if system.instances[tree].name == name
            ]
            real = dict(list_real_steps(namespace, schedule, name))
            found = {tuple(picks): read(target) for picks, target in own}
            assert found == real, f"{name} after {schedule}: {found} != {real}\n{methods}"
            if len(schedule) + 1 < depth:
                pending += [([*schedule, (name, tuple(picks))], target) for picks, target in own]
    return result
