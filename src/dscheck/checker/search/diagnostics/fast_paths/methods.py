"""Finds the fast paths that one method has lost.

A method needs many runs if its reads have many results. The profiler knows the variable that has contributed
most, and the line that reads it. This module asks why that variable was not read in smaller parts, and why
the runs were not compiled. A method that simply needs all that it reads has lost nothing.
"""

import ast
from collections import defaultdict
from collections.abc import Iterator, Sequence
from functools import cached_property, partial
from typing import TYPE_CHECKING, Final, NamedTuple

from dscheck.checker.notation.precision import label_variable
from dscheck.checker.notation.run import Place, name_holder
from dscheck.checker.notation.shapes import Part, has_parts
from dscheck.checker.notation.variables import variables_of
from dscheck.checker.rules.profiler import MethodCost
from dscheck.checker.rules.purity import Purity
from dscheck.checker.rules.slot import Group, Slot
from dscheck.checker.search.diagnostics.fast_paths import lines
from dscheck.checker.search.diagnostics.fast_paths.evidence import Line, Restart
from dscheck.checker.search.diagnostics.fast_paths.lost_path import FastPath, LostPath
from dscheck.checker.search.diagnostics.fast_paths.services import is_private_to_service
from dscheck.common.formatting import shorten

if TYPE_CHECKING:
    from dscheck.checker.rules.instances import Instance
    from dscheck.checker.rules.system import System

_MIN_RUNS: Final = 500
"""A method with fewer runs is slow because of what it computes, if at all."""
_MIN_TIME_SHARE: Final = 0.1
_MIN_READ_SHARE: Final = 1 / 3
"""The least share of a method's score with which a variable counts as the cause of its runs."""
_MIN_FALLBACK_SHARE: Final = 0.25
"""The same for a line that is not compiled, as a share of the method's runs in Python."""
_MAX_QUOTED: Final = 30


class _Read(NamedTuple):
    line: Line
    subject: Slot | Group
    place: Place
    """The place of the slot, or of some member of the group."""


class MethodDiagnosis:
    def __init__(self, system: System, cost: MethodCost, seconds: float, restarts: Sequence[Restart]) -> None:
        """`seconds` is the time of the whole search."""
        self._system, self._layout = system, system.model.layout
        self._cost, self._name, self._restarts = cost, cost.name, restarts
        has_many_runs = cost.tracked_runs + cost.direct_runs >= _MIN_RUNS
        self.is_slow_in_python = has_many_runs and cost.seconds >= _MIN_TIME_SHARE * seconds
        # The time of compiled runs is mostly the engine's, so only their number shows that they are costly.
        self._is_costly = self.is_slow_in_python or (
            has_many_runs and cost.compiled_runs >= system.direct.planned_states
        )

    @cached_property
    def _instance(self) -> Instance:
        return next(one for one in self._system.instances if one.name == self._name)

    def explain(self) -> Iterator[LostPath]:
        if not self._is_costly:
            return
        read = self._find_costliest_read()
        if read is not None and not is_private_to_service(read.place):
            if read.place.name in variables_of(type(read.place.owner)):  # and not the network, for example
                yield from self._explain_whole_container(read)
                yield from self._explain_whole_value(read)
            yield from self._explain_member_choice(read)
            yield from self._explain_loop(read)
        yield from self._explain_whole_invariant()
        if self.is_slow_in_python:
            yield from self._explain_python_runs()

    def _find_costliest_read(self) -> _Read | None:
        """Return the costliest read of the variable that causes most runs; None if no variable stands out."""
        by_variable: defaultdict[str, defaultdict[_Read, float]] = defaultdict(lambda: defaultdict(float))
        scores = self._system.profiler.tallies[self._name].score_reads()
        for (line, observation), score in scores.items():
            subject = self._system.encoding.slots.find_subject(observation)
            for place in subject.places[:1] if isinstance(subject, Group) else [subject.place]:
                by_variable[name_holder(place)][_Read(line, subject, place)] += score
        if not by_variable:
            return None
        reads = max(by_variable.values(), key=lambda reads: sum(reads.values()))
        if sum(reads.values()) <= _MIN_READ_SHARE * sum(scores.values()):
            return None
        return max(reads, key=reads.__getitem__)

    # -- variables

    def _explain_whole_container(self, read: _Read) -> Iterator[LostPath]:
        owner, name, precision = read.place.owner, read.place.name, self._layout.precision
        if precision.has_real_objects:
            return
        variable, label = self._layout.variable(owner, name), label_variable(owner, name)

        def lose(line: Line, reason: str, remedy: str) -> LostPath:
            return LostPath(
                FastPath.PROXIES, *line, f"{self._name} reads all of {name}, since {reason}", remedy
            )

        if label in precision.whole:
            causes = (one.lines for one in self._restarts if label in one.precision.whole and one.lines)
            yield lose(
                next(causes, [read.line])[0],
                "that holds a mutable member or key, or an object of another class",
                f"keep {name} a plain container of immutable members or keys",
            )
        elif variable.holds_value:
            cls = type(variable.declared_as)
            if cls in (list, set, dict) and (declaration := lines.locate_class(type(owner), name)):
                remedy = f"declare {name} without `| None`, and use an empty {cls.__name__} instead"
                yield lose(declaration, "that is optional", remedy)
        elif label in precision.real | precision.exact:
            causes = (
                one.lines
                for one in self._restarts
                if label in one.precision.real | one.precision.exact and one.lines
            )
            yield lose(
                next(causes, [read.line])[0],
                "this call needs a built-in container",
                f"pass it a copy of {name}, and assign that back if it changes",
            )
        elif self._layout.shuns_proxies(name) and (exposure := self._layout.proxy_uses.find_exposure(name)):
            function, guarded = exposure
            if guarded and isinstance(guarded[0], ast.stmt):
                yield lose(
                    (function.__code__.co_filename, guarded[0].lineno),
                    "the handler of this statement might hide that a library needs a built-in container",
                    "catch a narrower exception than TypeError, AttributeError or Exception",
                )
            else:
                reason = "this call might treat a built-in container differently"
                yield lose(lines.find_library_call(function), reason, "do without this call")

    def _explain_whole_value(self, read: _Read) -> Iterator[LostPath]:
        place, name = read.place, read.place.name
        if not self._system.may_narrow or self._layout.has_real_object(place.owner, name):
            return
        loss = f"{self._name} reads nested parts of {name} as a whole, since"
        prefix = f"{name_holder(place)}: "  # that of the labels of its shapes
        for restart in self._restarts:
            if any(label.startswith(prefix) for label in restart.unsplit):
                if line := self._locate_change(restart, name):
                    remedy = f"create all keys and items of {name} at the start, and keep them"
                    yield LostPath(FastPath.SPLIT_VALUES, *line, f"{loss} this changes its shape", remedy)
                return
        if isinstance(place, Part) or not has_parts(self._layout, place):
            return
        if function := self._layout.proxy_uses.find_escape(name):
            line, remedy = lines.find_library_call(function), f"keep {name} away from this library"
            yield LostPath(FastPath.SPLIT_VALUES, *line, f"{loss} it may reach this call", remedy)

    def _locate_change(self, restart: Restart, variable: str) -> Line | None:
        if restart.lines:
            return restart.lines[0]
        # The change was noticed after the run, when no line was running.
        for method in (restart.method or None, None):
            functions = lines.list_functions(self._system, method)
            for test in (lines.changes_keys, lines.assigns_in):
                if line := lines.find_line(functions, partial(test, variable=variable)):
                    return line
        return None

    # -- loops

    def _describe(self, read: _Read) -> str:
        is_network = self._system.encoding.network.has(read.place)
        return "all messages" if is_network else f"all members of {read.place.name}"

    def _explain_loop(self, read: _Read) -> Iterator[LostPath]:
        slots = self._system.encoding.slots
        collection = next((one for one, group in slots.groups() if group is read.subject), None)
        if collection is None or collection in slots.selected or collection.empty is not None:
            return  # it is no set or network, or the loop has a filter
        for iterable, test in _list_tested_loops(read.line):
            if lines.copies_iterable(iterable):
                reason, remedy = "a copy", "loop over the collection itself, and sort or copy the result"
            elif any(isinstance(node, ast.Call) for node in ast.walk(test)):
                reason = "it, and the test begins with a call"
                remedy = "begin the loop's test with a plain comparison, such as m.term == s.term"
            else:
                continue
            loss = f"{self._name} reads {self._describe(read)}, since this loops over {reason}"
            yield LostPath(FastPath.LOOP_FILTERS, *read.line, loss, remedy)

    def _explain_member_choice(self, read: _Read) -> Iterator[LostPath]:
        system = self._system
        is_possible = (
            system.may_narrow and self._instance.kind == "action" and isinstance(read.subject, Group)
        )
        is_process = bool(self._instance.processes)
        if not is_possible or is_process or self._name in system.member_methods:
            return
        nodes = list(lines.list_nodes_at(read.line))
        is_chosen = any(lines.calls(node, ("choose",)) for node in nodes)
        filled = {node.id for node in nodes if isinstance(node, ast.Name)}

        def chooses_from_it(node: ast.AST) -> bool:
            match node:
                case ast.Call(args=[ast.Name(options)]) if lines.calls(node, ("choose",)):
                    return options in filled
            return False

        if is_chosen or lines.find_line(lines.list_functions(system, self._name), chooses_from_it):
            yield LostPath(
                FastPath.MEMBER_CHOICES,
                *read.line,
                f"{self._name} reads {self._describe(read)} to choose one",
                "pass the collection, or a comprehension without effects, straight to choose(...), outside "
                "any try or with",
            )

    def _explain_whole_invariant(self) -> Iterator[LostPath]:
        if self._instance.kind != "always" or not self._system.may_narrow:
            return
        functions = lines.list_functions(self._system, self._name)
        if not lines.find_line(functions[:1], lines.is_universal):
            return
        purity = Purity(self._system.model)
        if purity.is_pure(functions[0]) or purity.rejected is None:
            return
        if line := lines.locate_node(lines.list_functions(self._system), purity.rejected):
            text = shorten(ast.unparse(purity.rejected).partition("\n")[0].removesuffix(":"), _MAX_QUOTED)
            yield LostPath(
                FastPath.CONJUNCTS,
                *line,
                f"{self._name} is checked as a whole and not part by part, since this may have an effect",
                f"replace `{text}` by comprehensions and built-in functions",
            )

    # -- runs

    def _explain_python_runs(self) -> Iterator[LostPath]:
        cost, system = self._cost, self._system
        in_python = cost.tracked_runs + cost.direct_runs - cost.compiled_runs
        if cost.fallbacks:
            worst = cost.fallbacks[0]
            if worst.runs >= max(_MIN_FALLBACK_SHARE * in_python, _MIN_RUNS):
                yield LostPath(
                    FastPath.COMPILED_RUNS,
                    worst.file,
                    worst.line,
                    f"{self._name} runs in Python",
                    f"rewrite this line, since {worst.reason}",
                )
        if system.has_copies and cost.direct_runs < cost.tracked_runs and system.direct.policy.mode != "off":
            functions = lines.list_functions(system, self._name)
            if line := lines.find_line(functions, partial(lines.calls, names=("copy", "deepcopy"))):
                loss = f"{self._name} is not compiled, since it copies a node"
                yield LostPath(FastPath.DIRECT_RUNS, *line, loss, "copy only the variables that you need")


def _list_tested_loops(line: Line) -> Iterator[tuple[ast.expr, ast.expr]]:
    """Yield the iterable and the first test of each loop in the statement at a line."""
    for node in lines.list_nodes_at(line):
        match node:
            case (
                ast.comprehension(iter=iterable, ifs=[test, *_])
                | ast.For(iter=iterable, body=[ast.If(test), *_])
            ):
                yield iterable, _find_first_operand(test)
            case ast.Call(
                ast.Name("any" | "all"), [ast.GeneratorExp(test, [ast.comprehension(iter=iterable, ifs=[])])]
            ):
                yield iterable, _find_first_operand(test)


def _find_first_operand(test: ast.expr) -> ast.expr:
    return _find_first_operand(test.values[0]) if isinstance(test, ast.BoolOp) else test
