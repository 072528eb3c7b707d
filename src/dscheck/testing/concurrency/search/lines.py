"""Line coverage: which lines of the object have run, and which of them in a call that overlapped another.

A race in a line can show only if both hold. So a passed test lists the gaps, in rows such as:

    3 of 40 lines never ran: Cache.evict 31-33
    1 of 40 lines never ran beside another call: Cache.put 18
"""

import inspect
from collections import defaultdict
from collections.abc import Iterable, Iterator
from itertools import groupby
from types import CodeType, FrameType
from typing import Final

from dscheck.common.formatting import plural
from dscheck.testing.concurrency.execution.concurrent import run_concurrently
from dscheck.testing.concurrency.execution.subject import Subject
from dscheck.testing.concurrency.objects.operations import CallRecord, Program
from dscheck.testing.scheduling.actors import Actor, client_actor, current_actor
from dscheck.testing.scheduling.introspection import is_under_test
from dscheck.testing.scheduling.schedules import Choices
from dscheck.testing.scheduling.scheduling_points import SchedulingPoints

_MAX_FUNCTIONS_SHOWN: Final = 5
_MAX_RANGES_SHOWN: Final = 4

_Instruction = tuple[SchedulingPoints, int]
"""A function, and an offset in its bytecode."""


class LineCoverage:
    def __init__(self, subject: Subject) -> None:
        self._subject = subject
        self._executed: set[_Instruction] = set()
        self._overlapped: set[_Instruction] = set()

    def run(self, program: Program, choices: Choices) -> list[CallRecord]:
        """Run a program, and fill in `CallRecord.instructions`."""
        executed: defaultdict[tuple[Actor, int], set[_Instruction]] = defaultdict(set)
        """By the actor, and the number of calls that all clients together had begun by then."""
        earlier_hook, count = choices.on_instruction, 0

        def note(frame: FrameType, points: SchedulingPoints) -> None:
            nonlocal count
            count += 1
            executed[current_actor.get(), len(choices.operations)].add((points, frame.f_lasti))
            if earlier_hook:
                earlier_hook(frame, points)

        choices.on_instruction = note
        calls = run_concurrently(self._subject, program, choices)
        self._subject.work.add_instructions(count)
        is_concurrent = any(call.client for call in calls)
        for (actor, begun), instructions in executed.items():
            self._executed |= instructions
            # `calls` is in order of invocation, so the instructions belong to the actor's last call among the
            # first `begun`. Background work has no call, and counts as overlapping.
            call = next(
                (call for call in reversed(calls[:begun]) if actor == client_actor(call.client)), None
            )
            if call:
                call.instructions |= instructions
            if not call or (
                is_concurrent and any(call.overlaps(other) for other in calls if other is not call)
            ):
                self._overlapped |= instructions
        return calls

    def list_constants(self) -> set[float]:
        functions = {points for points, _ in self._executed}
        return {
            value for points in functions for value in points.code.co_consts if type(value) in (int, float)
        }

    def describe_gaps(self, cls: type) -> Iterator[str]:
        """Yield a text for the lines that never ran, and one for those that ran only alone.

        The lines are those of the functions that calls have entered, and of the methods of the class.
        """
        executed, overlapped = _find_lines(self._executed), _find_lines(self._overlapped)
        methods = dict.fromkeys(_iter_methods(cls))
        entered = self._subject.scope.function_names  # this includes what only the factory runs
        # Special methods such as `__repr__` are not reported if nothing has called them.
        unused = [code for code in methods if code.co_name not in entered and not code.co_name.endswith("__")]
        functions = sorted(
            {*executed, *unused},
            key=lambda code: (code not in methods, code.co_filename, code.co_firstlineno),
        )
        lines = {code: _list_lines(code) for code in functions}
        never = {code: lines[code] - executed[code] for code in functions}
        alone = {code: lines[code] & executed[code] - overlapped[code] for code in functions}
        total = plural(sum(map(len, lines.values())), "line")
        for gaps, text in ((never, "never ran"), (alone, "never ran beside another call")):
            if missed := sum(map(len, gaps.values())):
                places = [
                    f"{code.co_qualname} {_format_ranges(gap, lines[code])}"
                    for code, gap in gaps.items()
                    if gap
                ]
                yield f"{missed:,} of {total} {text}: {_abridge(places, _MAX_FUNCTIONS_SHOWN, '; ')}"


def _iter_methods(cls: type) -> Iterator[CodeType]:
    definitions = {
        name: value for base in cls.__mro__[::-1] if is_under_test(base) for name, value in vars(base).items()
    }
    for definition in definitions.values():
        function = definition.fget if isinstance(definition, property) else definition
        if (
            inspect.isfunction(function)
            and inspect.isfunction(inner := inspect.unwrap(function))
            and is_under_test(inner)
        ):
            yield inner.__code__


def _find_lines(instructions: Iterable[_Instruction]) -> defaultdict[CodeType, set[int]]:
    offsets = defaultdict(set)
    for points, offset in instructions:
        offsets[points].add(offset)
    lines: defaultdict[CodeType, set[int]] = defaultdict(set)
    for points, executed in offsets.items():
        ranges = points.code.co_lines()
        lines[points.code] |= {
            line for start, end, line in ranges if line and not executed.isdisjoint(range(start, end))
        }
    return lines


def _list_lines(code: CodeType) -> set[int]:
    lines = {line for _, _, line in code.co_lines() if line}
    return lines - {code.co_firstlineno}


def _format_ranges(gap: set[int], lines: set[int]) -> str:
    """Format the lines in `gap` as ranges. Only a line of code that is not in the gap ends a range.

    >>> _format_ranges({12, 15, 20}, lines={12, 15, 17, 20})
    '12-15, 20'
    """
    groups = [list(group) for is_gap, group in groupby(sorted(lines), gap.__contains__) if is_gap]
    ranges = [f"{group[0]}-{group[-1]}" if len(group) > 1 else str(group[0]) for group in groups]
    return _abridge(ranges, _MAX_RANGES_SHOWN, ", ")


def _abridge(texts: list[str], limit: int, separator: str) -> str:
    more = [f"and {len(texts) - limit} more"] if len(texts) > limit else []
    return separator.join(texts[:limit] + more)
