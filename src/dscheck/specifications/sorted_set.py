"""Redis's sorted set. A state is a tuple of (score, member) pairs in the order of their ranks:

state                 call                   next state
((1, "a"),)           zadd("b", 0) -> 1      ((0, "b"), (1, "a"))
((1, "a"),)           zrank("a") -> 1        REFUSED, since its rank is 0
"""

import math
from collections.abc import Hashable, Mapping
from typing import Any, NamedTuple

from dscheck.common.errors import DscheckError
from dscheck.specifications.equality import TypedMap, same, typed_key, typed_map
from dscheck.specifications.functions import ArgumentKind, Effect, Function, ResultKind, reader, writer
from dscheck.specifications.numbers import Number, is_number, matches_number, to_number
from dscheck.specifications.specification import (
    REFUSED,
    UNKNOWN,
    Call,
    Specification,
    describe_bad_argument,
    describe_quoted_number,
    format_literal,
)


class SortedSet(Specification):
    """Members with scores, ordered by score and then by the member's bytes.

    Scores are floating-point numbers: 1 equals 1.0, and sums of increments are compared within rounding.

    | function | argument | result |
    |---|---|---|
    | `zadd` | (member, score, options ...) | the number added, 0 or 1; with CH, the number changed |
    | `zincrby` | (member, increment) | the new score; a new member starts at 0 |
    | `zrem` | member | the number removed, 0 or 1 |
    | `zscore` | member | its score, or None |
    | `zrank`, `zrevrank` | member | its rank from the low or high end, or None |
    | `zrange`, `zrevrange` | (start, stop) | the members at these ranks; negative ones count from the end |
    | `zcard` | | the number of members |

    Options of `zadd`: NX only adds, XX only updates, GT and LT update only to a greater or lesser score.
    CH makes the result count a changed score too.

    `zadd`, `zincrby` and `zrem` may return None if the result was not recorded. `zrange`, `zrevrange` and
    `zcard` may return None for an empty result.

    On the command line, it is `--model sorted-set`.

    Args:
        initial: a map from member to score.
    """

    name = "sorted-set"
    declarations = (
        writer("zadd", argument=ArgumentKind.MEMBER_AND_SCORE, result=ResultKind.NUMBER),
        writer("zincrby", argument=ArgumentKind.MEMBER_AND_SCORE, result=ResultKind.NUMBER),
        Function("zrem", argument=ArgumentKind.VALUE, result=ResultKind.NUMBER, effect=Effect.REMOVE),
        reader("zscore", argument=ArgumentKind.VALUE),
        reader("zrank", argument=ArgumentKind.VALUE),
        reader("zrevrank", argument=ArgumentKind.VALUE),
        reader("zrange", argument=ArgumentKind.START_AND_STOP),
        reader("zrevrange", argument=ArgumentKind.START_AND_STOP),
        reader("zcard"),
    )

    def __init__(self, initial: Any = None) -> None:
        pairs = tuple(initial.items()) if isinstance(initial, Mapping) else initial or ()
        are_pairs = isinstance(pairs, tuple) and all(
            isinstance(pair, tuple) and len(pair) == 2 for pair in pairs
        )
        if not are_pairs or not all(_is_score(score) for _, score in pairs):
            raise DscheckError(
                "the initial value of a sorted set must be a map from member to score, not "
                f"{format_literal(initial)}"
            )
        self.beginning = initial
        self._scores = typed_map((member, _to_score(score)) for member, score in pairs)

    def initial(self) -> Hashable:
        return _to_state(self._scores)

    def step(self, state: Any, call: Call) -> Any:
        if call.function in self.pure:
            return state if _matches(call, evaluate_read(state, call)) else REFUSED
        scores = typed_map((member, score) for score, member in state)
        result = _apply_update(scores, call)
        if call.result is not None and not _matches(call, result):
            return REFUSED
        return _to_state(scores)

    def validate_call(self, call: Call) -> str | None:
        """Return what is wrong with a call's form, such as a number recorded as a string; else None."""
        argument = call.argument
        is_pair = isinstance(argument, tuple) and len(argument) >= 2
        if call.function in ("zadd", "zincrby"):
            return (
                describe_quoted_number(call)
                if is_pair and _is_score(argument[1])
                else describe_bad_argument(call, "[member, number]")
            )
        if call.function in ("zrange", "zrevrange"):
            is_valid = is_pair and len(argument) == 2 and all(type(index) is int for index in argument)
            return None if is_valid else describe_bad_argument(call, "[start, stop]")
        return describe_quoted_number(call)

    def describe(self, state: Any) -> str:
        return ", ".join(f"{member}: {score.value:g}" for score, member in state) or "empty"


class Score(NamedTuple):
    value: float
    """Determines the order."""
    number: Number
    """The same score as an exact number, with an allowance for rounding if a float was inexact.

    Results are compared with it. It is unused if `value` is infinite.
    """


def _is_score(value: Any) -> bool:
    return is_number(value) or (isinstance(value, float) and math.isinf(value))


def _to_score(value: Any) -> Score:
    return Score(float(value), to_number(value) if is_number(value) else 0)


def _to_state(scores: TypedMap) -> tuple[tuple[Score, Any], ...]:
    return tuple(sorted(((score, member) for member, score in scores.values()), key=_sort_key))


def _sort_key(pair: tuple[Score, Any]) -> tuple[float, bytes, str]:
    score, member = pair
    return score.value, member if isinstance(member, bytes) else str(member).encode(), type(member).__name__


def _apply_update(scores: TypedMap, call: Call) -> int | Score:
    """Apply an update to `scores` in place, and return its expected result."""
    if call.function == "zrem":
        return 0 if scores.pop(typed_key(call.argument), None) is None else 1
    member, score, *rest = call.argument
    after = _to_score(score)
    options = {str(option).upper() for option in rest}
    _, before = scores.get(typed_key(member), (member, None))
    if call.function == "zincrby":
        if before is not None:
            after = Score(before.value + after.value, before.number + after.number)
        scores[typed_key(member)] = member, after
        return after
    if before is None:
        if "XX" not in options:
            scores[typed_key(member)] = member, after
        return int("XX" not in options)
    is_worse = ("GT" in options and after.value <= before.value) or (
        "LT" in options and after.value >= before.value
    )
    if "NX" in options or is_worse:
        return 0
    scores[typed_key(member)] = member, after
    return int("CH" in options and after.value != before.value)


def evaluate_read(state: tuple[tuple[Score, Any], ...], call: Call) -> Any:
    members = [member for _, member in state]
    if call.function == "zcard":
        return len(state)
    if call.function in ("zrange", "zrevrange"):
        if call.function == "zrevrange":
            members.reverse()
        start, stop = (max(index + len(members), 0) if index < 0 else index for index in call.argument)
        # `stop` is inclusive. If it lies before the first member, raising it to 0 must not select that one.
        _, given_stop = call.argument
        ends_before_first = given_stop < -len(members)
        return () if ends_before_first else tuple(members[start : stop + 1])
    rank = next((index for index, member in enumerate(members) if same(member, call.argument)), None)
    if rank is None:
        return None
    if call.function == "zscore":
        return state[rank][0]
    return len(members) - 1 - rank if call.function == "zrevrank" else rank


def _matches(call: Call, expected: Any) -> bool:
    """Compare a result with the expected one as Redis replies: numbers by value, True as 1, False as 0."""
    result = call.result
    if result is UNKNOWN:
        return True
    if result is None and call.function in ("zrange", "zrevrange", "zcard"):
        return not expected
    if isinstance(expected, Score):
        is_finite = math.isfinite(expected.value)
        return matches_number(result, expected.number) if is_finite else bool(result == expected.value)
    return same(result, expected) or ((result is None) == (expected is None) and bool(result == expected))
