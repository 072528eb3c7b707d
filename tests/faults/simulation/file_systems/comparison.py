"""Compares the states of real file systems with those that dscheck tries. See `test_file_systems.py`."""

from collections import Counter
from dataclasses import dataclass, field
from enum import Enum
from typing import NamedTuple

from faults.simulation.file_systems.images import FILE_SYSTEMS, mount_image
from faults.simulation.file_systems.observation import list_tried_states, lose_real_power
from faults.simulation.file_systems.programs import Step, drop_background, prepare_tree
from faults.simulation.file_systems.snapshots import MISSING, list_mismatches

_FILE = "file "
_NO_OPERATIONS = ("sync_file_range", "store")
"""dscheck need not stop at these steps. It stops at a store only if the file outlasts the program."""


class Match(Enum):
    TRIED = "tried"
    FILES = "covered file by file"
    SECTORS = "covered sector by sector"
    OTHER_NAMES = "no state has these names"
    OTHER_SECTOR = "no state has one of these sectors"


class RealState(NamedTuple):
    file_system: str
    steps: tuple[Step, ...]
    snapshot: dict[str, str]


class Difference(NamedTuple):
    steps: tuple[Step, ...]
    description: str

    def __str__(self):
        return f"{'; '.join(map(str, self.steps))}\n    {self.description}"


@dataclass
class Comparison:
    matches: Counter[Match] = field(default_factory=Counter)
    tried_count: int = 0
    uncovered: list[Difference] = field(default_factory=list)
    forbidden: list[Difference] = field(default_factory=list)
    """The states, real or tried, that the manual pages do not allow."""


def compare(programs, file_systems=FILE_SYSTEMS):
    real_states = {tuple(program): [] for program in programs}
    for file_system in file_systems:
        with mount_image(file_system) as image:
            for program, states in real_states.items():
                states += (
                    RealState(file_system, one, lose_real_power(image, one)) for one in _list_runs(program)
                )
    comparison = Comparison()
    for program, states in real_states.items():
        tried = list_tried_states(program)
        for state in states:
            _compare_real_state(comparison, state, _find_states(program, state.steps, tried))
        for count, patterns in enumerate(list_patterns(program)):
            comparison.tried_count += len(tried[count])
            steps = tuple(drop_background(program)[: count + 1])
            for snapshot in tried[count]:
                comparison.forbidden += _list_forbidden("dscheck", steps, snapshot, patterns)
    return comparison


def _list_runs(program):
    """Stop after each step: once with the background steps before and after it, and once without any."""
    starts = [index for index, step in enumerate(program) if not step.is_background]
    runs = [program[:end] for end in [*starts[1:], len(program)]]
    return dict.fromkeys([*runs, *(tuple(drop_background(run)) for run in runs)])


def _find_states(program, steps, tried):
    """Of consecutive outputs, dscheck tries only the last, which has promised most."""
    count = len(drop_background(steps))
    for step in drop_background(program)[count:]:
        if tried[count] or step.call not in _NO_OPERATIONS:
            break
        count += 1
    return tried[count]


def list_patterns(program):
    """Return what the manual pages allow once 0, 1, ... steps have ended, and the next may have begun."""
    tree, patterns = prepare_tree(), []
    for step in drop_background(program):
        tree.change(step)
        patterns.append(tree.build_patterns())
        tree.sync(step)
    return [*patterns, tree.build_patterns()]


def _compare_real_state(comparison, state, tried):
    file_system, steps, snapshot = state
    patterns = prepare_tree().run(steps).build_patterns()
    comparison.forbidden += _list_forbidden(file_system, steps, snapshot, patterns)
    match = find_match(snapshot, tried)
    comparison.matches[match] += 1
    if match is Match.OTHER_NAMES:
        description = f"{file_system} leaves the names {sorted(_list_names(snapshot).items())}"
        comparison.uncovered.append(Difference(steps, description))
    elif match is Match.OTHER_SECTOR:
        path = _list_uncovered_files(snapshot, tried)[0]
        contents = sorted({one.get(path, MISSING) for one in tried})
        description = f"{file_system} leaves {path} as {snapshot[path]!r}, and dscheck tries {contents}"
        comparison.uncovered.append(Difference(steps, description))


def _list_forbidden(source, steps, snapshot, patterns):
    return [
        Difference(
            steps, f"{source} leaves {path} as {snapshot.get(path, MISSING)!r}, not {patterns.get(path)!r}"
        )
        for path in list_mismatches(snapshot, patterns)[:1]
    ]


def find_match(snapshot, tried):
    if snapshot in tried:
        return Match.TRIED
    if _list_names(snapshot) not in map(_list_names, tried):
        return Match.OTHER_NAMES
    if all(any(one.get(path) == content for one in tried) for path, content in snapshot.items()):
        return Match.FILES
    return Match.OTHER_SECTOR if _list_uncovered_files(snapshot, tried) else Match.SECTORS


def _list_names(snapshot):
    return {path: "file" if content.startswith(_FILE) else content for path, content in snapshot.items()}


def _list_uncovered_files(snapshot, tried):
    return [
        path
        for path, content in sorted(snapshot.items())
        if content.startswith(_FILE)
        and not _is_mixture(content, [one[path] for one in tried if one.get(path, "").startswith(_FILE)])
    ]


def _is_mixture(content, others):
    """Return whether each sector is that of some other content, and some other content is no longer."""
    has_sectors = all(
        any(one[index : index + 1] == letter for one in others) for index, letter in enumerate(content)
    )
    return has_sectors and any(len(one) <= len(content) for one in others)
