"""Detection of the repeated rounds of a trace, such as those in which the tickets of a bakery grow.

*Rounds* are consecutive runs of steps that print the same text, apart from numbers. A report shows the first
and the last round, and a `Fold` stands for those between them:

    >>> texts = [["tick()", f"count: {number} => {number + 1}"] for number in range(10)]
    >>> find_folds(texts, actors=[""] * 10, first=1, nodes=())
    [Fold(first=2, last=9, content='8 more rounds like step 1', differences='numbers in count rise by 1')]

The number in a node's name counts too, so a round may move from `s1` to `s2`. A round may contain inner
rounds, and their count may grow from one outer round to the next.

`find_folds` makes up to three attempts, until the rest of the trace is short:

1. Regular rounds, in which each number changes by a constant. The first and the last round then determine all
   others, and a counter that wraps or jumps ends the repetition. A second pass joins what remains by a
   looser rule: a number may rise or fall by varying amounts, and each round may have other nodes.
2. The same, but each round may have other nodes in the first pass too.
3. The rounds of each node on its own, for a trace that interleaves them at random, as a random walk does.
"""

import re
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Sequence
from itertools import accumulate, groupby, pairwise
from typing import Final, NamedTuple

from dscheck.common.formatting import join_first, plural

LONG_TRACE_LINES: Final = 100
"""A trace with more lines is folded, and repeats its reason at the end."""
_MIN_ROUNDS: Final = 4
_MIN_FOLDED_LINES: Final = 12
_MAX_PERIOD: Final = 1_000
"""The greatest length of a round, in steps. A whole repetition of inner rounds counts as one step."""
_NUMBER: Final = re.compile(r"((?<![\w)])-[1-9][0-9]{0,17}|0|[1-9][0-9]{0,17})")
"""An integer of up to 18 digits. A minus sign belongs to it, unless it follows a name or a parenthesis."""
_WORD_END: Final = re.compile(r"(?<!\w)\w*+\Z")
"""The start of a name that a number completes: the `s` of `s1`."""
_SUBJECT: Final = re.compile(r"(?:del )?([\w.]++(?:\[[^\[\]\d]++\])*+)")
"""The first name in a line, with the keys after it that contain no number."""
_MAX_LISTED: Final = 6


class _Number(NamedTuple):
    value: int
    subject: str
    """The variable, message or step in whose line it is."""
    node: str = ""
    """The node whose name it ends, if any."""


_Fits = Callable[[_Number, _Number, _Number], bool]
"""Tests the values of one number in three consecutive rounds."""


class _Part(NamedTuple):
    """One step, or a whole repetition, which can in turn be part of a longer round."""

    first: int
    last: int
    """The numbers of its first and last step."""
    shape: int
    """Equal for the parts that differ only in their `numbers`."""
    numbers: tuple[_Number, ...]
    rounds: tuple[tuple[_Part, ...], ...] = ()
    """The parts of each round; empty for one step."""


class Fold(NamedTuple):
    """The rounds between the first and the last of a repetition, which a report may leave out."""

    first: int
    last: int
    """The numbers of their first and last step."""
    content: str
    """``125 more rounds like steps 5 to 16``."""
    differences: str
    """How each round differs from the one before it."""


def find_folds(
    texts: Sequence[Sequence[str]], actors: Sequence[str], first: int, nodes: Collection[str]
) -> list[Fold]:
    """Return disjoint folds in order.

    `texts` has the lines of each step from number `first` on, and `actors` the node that takes it, or "".
    `nodes` has the names of all nodes.
    """
    finder = _Finder(frozenset(nodes))
    steps = [finder.parse_step(number, lines) for number, lines in enumerate(texts, first)]
    lines_before = dict(enumerate(accumulate(map(len, texts), initial=0), first))

    def count_lines(fold: Fold) -> int:
        return lines_before[fold.last + 1] - lines_before[fold.first]

    def iter_attempts() -> Iterator[Iterable[Fold]]:
        yield _list_folds(finder.group(steps, (_is_regular, _is_monotonic)))
        # If nodes take turns at random, short stretches are regular by chance, and break up the repetition.
        yield _list_folds(finder.group(steps, (_is_permuted, _is_monotonic)))
        yield _fold_interleaved(finder, steps, actors)

    best: list[Fold] = []
    for attempt in iter_attempts():
        folds = [fold for fold in attempt if count_lines(fold) >= _MIN_FOLDED_LINES]
        best = max(best, folds, key=lambda chosen: sum(map(count_lines, chosen)))
        if sum(map(len, texts)) - sum(map(count_lines, best)) <= LONG_TRACE_LINES:
            break
    return best


def _list_folds(parts: Iterable[_Part]) -> Iterator[Fold]:
    """Yield the folds of some parts, except those within another fold."""
    for part in parts:
        if not part.rounds:
            continue
        example, *hidden, last = part.rounds
        end = example[-1].last
        steps = f"step {end}" if part.first == end else f"steps {part.first} to {end}"
        content = f"{plural(len(hidden), 'more round')} like {steps}"
        yield from _list_folds(example)
        yield Fold(hidden[0][0].first, hidden[-1][-1].last, content, _describe_differences(part))
        yield from _list_folds(last)


def _fold_interleaved(finder: _Finder, steps: Sequence[_Part], actors: Sequence[str]) -> Iterator[Fold]:
    """Yield the stretches in which every step lies within a fold of the steps of its own node.

    Suppose that s1 and s2 each tick 50 times, in random order. The whole trace has no period, but the steps
    of s1 alone have one, and so do those of s2. Each tick but the first and last of its node is then
    *hidden*, and each stretch of consecutive hidden steps becomes a fold.
    """
    by_actor: dict[str, dict[int, _Part]] = {}
    for step, actor in zip(steps, actors, strict=True):
        by_actor.setdefault(actor or "the model", {})[step.first] = step
    hidden: dict[int, tuple[str, str]] = {}  # for each folded step: its node, and how its rounds differ
    for actor, own_steps in by_actor.items():
        for fold in _list_folds(finder.group(list(own_steps.values()), (_is_regular, _is_monotonic))):
            numbers = (number for number in range(fold.first, fold.last + 1) if number in own_steps)
            hidden.update(dict.fromkeys(numbers, (actor, fold.differences)))
    for is_hidden, run in groupby((step.first for step in steps), hidden.__contains__):
        if is_hidden:
            stretch = list(run)
            by_node = dict(sorted({hidden[number] for number in stretch}))
            content = f"more rounds of {join_first(list(by_node), _MAX_LISTED)}, interleaved in any order"
            yield Fold(stretch[0], stretch[-1], content, "; ".join(dict.fromkeys(by_node.values())))


def _describe_differences(part: _Part) -> str:
    subjects: dict[str, dict[str, None]] = {}
    node_change = ""
    for column in zip(*map(_list_numbers, part.rounds), strict=True):  # one number, in every round
        changes = {after.value - before.value for before, after in pairwise(column)}
        if changes == {0}:
            continue
        if not column[0].node:
            low, high = sorted((abs(min(changes)), abs(max(changes))))
            amount = f"{low:,}" if low == high else f"{low:,} to {high:,}"
            change = f"{'rise' if min(changes) > 0 else 'fall'} by {amount}"
            subjects.setdefault(change, {})[column[0].subject] = None
        elif len(changes) > 1:
            node_change = "the nodes vary"
        elif not node_change:
            node_change = f"{column[0].node} becomes {column[1].node}, and so on"
    phrases = [
        f"numbers in {join_first(list(names), _MAX_LISTED)} {change}" for change, names in subjects.items()
    ]
    return "; ".join(filter(None, [node_change, *phrases])) or "nothing differs"


def _is_regular(a: _Number, b: _Number, c: _Number) -> bool:
    return b.value - a.value == c.value - b.value


def _is_permuted(a: _Number, b: _Number, c: _Number) -> bool:
    return bool(a.node and b.node and c.node) or _is_regular(a, b, c)


def _is_monotonic(a: _Number, b: _Number, c: _Number) -> bool:
    """Return whether it is regular, names nodes, or moves in the same direction twice."""
    return _is_permuted(a, b, c) or (b.value - a.value) * (c.value - b.value) > 0


def _list_numbers(parts: Sequence[_Part]) -> list[_Number]:
    return [number for part in parts for number in part.numbers]


def _list_roles(parts: Sequence[_Part]) -> list[int]:
    """Number the nodes of a round by first mention. Equal lists mean the same round with other names.

    Both s1, s2, s1 and s3, s1, s3 give [0, 1, 0], whereas s1, s1, s1 gives [0, 0, 0].
    """
    roles: dict[str, int] = {}
    return [roles.setdefault(number.node, len(roles)) for number in _list_numbers(parts) if number.node]


class _Finder:
    def __init__(self, nodes: Collection[str]) -> None:
        self._nodes = nodes
        self._shapes: dict[Hashable, int] = {}

    def _intern(self, shape: Hashable) -> int:
        return self._shapes.setdefault(shape, len(self._shapes))

    def parse_step(self, number: int, lines: Sequence[str]) -> _Part:
        """Split the lines of a step into their numbers, and the text around them, which is its shape."""
        shape, numbers = [], []
        for line in (part for whole in lines for part in whole.split("; ")):  # the entries of a dict
            pieces = _NUMBER.split(line)  # text and numbers in turn
            subject = match[1] if (match := _SUBJECT.search(line)) else ""
            shape.append(tuple(pieces[::2]))
            for before, digits in zip(pieces[::2], pieces[1::2], strict=False):
                word = match[0] + digits if (match := _WORD_END.search(before)) else ""
                numbers.append(_Number(int(digits), subject, word if word in self._nodes else ""))
        return _Part(number, number, self._intern(tuple(shape)), tuple(numbers))

    def group(self, parts: list[_Part], rules: Iterable[_Fits]) -> list[_Part]:
        """Join rounds by one rule after the other. `period` is the length of a round, in parts."""
        for fits in rules:
            period = 1
            while period <= min(len(parts) // _MIN_ROUNDS, _MAX_PERIOD):
                joined = self._join_runs(parts, period, fits)
                # New parts may form rounds themselves, so after a success, start again with the shortest.
                period = 1 if len(joined) < len(parts) else period + 1
                parts = joined
        return parts

    def _join_runs(self, parts: list[_Part], period: int, fits: _Fits) -> list[_Part]:
        folded: list[_Part] = []
        done = 0
        for start, end in _find_runs(parts, period, fits):
            rounds = [tuple(parts[at : at + period]) for at in range(start, end, period)]
            folded += parts[done:start]
            done = end
            if fits is _is_regular:
                groups = [rounds]
            else:
                # Nodes may swap their roles, but a round with two nodes must not pass for one with a single
                # node. That would hide the round in which they race.
                groups = [list(run) for _, run in groupby(rounds, _list_roles)]
            for group in groups:
                if len(group) >= _MIN_ROUNDS:
                    folded.append(self._join(group, fits))
                else:
                    folded += (part for round_ in group for part in round_)
        return folded + parts[done:] if done else parts

    def _join(self, rounds: Sequence[tuple[_Part, ...]], fits: _Fits) -> _Part:
        """Return one part for these rounds.

        Its numbers are those of the first and the last round, and the count of rounds. Its shape does not
        depend on that count, so repetitions of 4, 5 and 6 rounds can themselves be the rounds of an outer
        one.
        """
        first, last = rounds[0], rounds[-1]
        numbers = (
            *_list_numbers(first),
            *_list_numbers(last),
            _Number(len(rounds), "the count of inner rounds"),
        )
        shape = self._intern((fits, *(part.shape for part in first)))
        return _Part(first[0].first, last[-1].last, shape, numbers, tuple(rounds))


def _find_runs(parts: Sequence[_Part], period: int, fits: _Fits) -> Iterator[tuple[int, int]]:
    """Yield the start and end of disjoint runs of whole rounds, each of at least `_MIN_ROUNDS`.

    A part *recurs* if the parts one and two periods later repeat it. In a run, all parts recur except those
    of the last two rounds. With a period of 2:

        index    0  1  2  3  4  5  6  7  8  9
        shape    x  a  b  a  b  a  b  a  b  y
        recurs      *  *  *  *

    The parts 1 to 4 recur, which are two rounds. With the two rounds after them, the run is (1, 9).
    """
    limit = len(parts) - 2 * period

    def recurs(index: int) -> bool:
        a, b, c = parts[index], parts[index + period], parts[index + 2 * period]
        return a.shape == b.shape == c.shape and all(map(fits, a.numbers, b.numbers, c.numbers))

    # A run has at least `stride` consecutive parts that recur. So it suffices to probe that far apart, and to
    # extend each hit in both directions.
    stride = (_MIN_ROUNDS - 2) * period
    probe = done = 0  # `done` is the end of the last run
    while probe < limit:
        start = end = probe
        while end < limit and recurs(end):
            end += 1
        while start > done and end > probe and recurs(start - 1):
            start -= 1
        if end - start >= stride:
            probe = done = start + ((end - start) // period + 2) * period  # with its last two rounds
            yield start, done
        else:
            probe = end + stride
