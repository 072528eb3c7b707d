"""Finds the field of a log's records that holds their time stamps, by which several logs are merged.

`find_time_field` guesses it from the first records of each log:

>>> find_time_field([[{"n": 7, "ts": 1}, {"n": 7, "ts": 3}], [{"n": 7, "ts": 2}]], excluded=())
'ts'
"""

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import chain, pairwise
from typing import Any, Final

from dscheck.common.lexicon.times import OTHER_TIME_STEMS, SEQUENCE_WORDS, TIME_WORDS
from dscheck.trace_validation.inputs.line_records import LineRecord
from dscheck.trace_validation.inputs.time_stamps import (
    LEADING_SECONDS,
    MIN_UNIX_TIME,
    Time,
    is_protobuf_time,
    read_time,
)

SAMPLE_SIZE: Final = 200
_TIME_WORDS: Final = TIME_WORDS | {"when", "tick"}
_OTHER_TIMES: Final = re.compile("|".join(OTHER_TIME_STEMS), re.IGNORECASE)
"""Matches the names of durations and of times other than that of the event, such as `expires_at`."""
_WORD: Final = re.compile(r"[A-Z]?[a-z]++|[A-Z]++")
_MAX_DEPTH: Final = 3
"""The most names in a path that `iter_paths` yields."""
MAX_DESCENTS: Final = 1 / 3
"""A field that goes back in a larger share of the lines is no time stamp, but perhaps a duration."""


def find_time_field(samples: Sequence[Sequence[Any]], excluded: Collection[str]) -> str:
    """Return a field that orders the records of several logs, or "" if there is none.

    `samples` has the first records of each log. `excluded` are the names that the model uses, such as a
    variable `time`; these fields are data of the model, and are skipped. The fields of the first log are
    tried in turn, beginning with those that have a name such as `ts`. A field is chosen if all of these hold:

    * At least two logs have it, and it is not constant.
    * It mostly rises within each log. This is not required if it has the name of a time stamp, and all its
      values are dates or Unix times.
    * It looks like a time stamp, or it is named like a sequence number and no two records share a value.

    If no field qualifies, each log may have its own name for its dates or Unix times. The result then lists
    those names, as in "ts,timestamp", which is the form that `get_first` takes.
    """
    samples = [records for records in samples if records]
    if len(samples) < 2:
        return ""
    paths = dict.fromkeys(chain.from_iterable(map(iter_paths, samples[0])))
    for path in sorted(paths, key=lambda path: not _has_time_name(path)):
        if _get_last_name(path) in excluded:
            continue
        values = [[get_path(record, path) for record in records] for records in samples]
        times = [[time for time in map(read_time, log_values) if time is not None] for log_values in values]
        all_times = list(chain.from_iterable(times))
        if sum(map(bool, times)) < 2 or len(set(all_times)) < 2:  # only one log has it, or it is constant
            continue
        if not (_mostly_rise(times) or (_has_time_name(path) and min(all_times) >= MIN_UNIX_TIME)):
            continue
        are_distinct = len(set(all_times)) == len(all_times)
        is_sequence = are_distinct and not SEQUENCE_WORDS.isdisjoint(_list_words(path))
        if is_sequence or any(is_time_stamp(path, value) for value in values[0]):
            return path
    own_fields = dict.fromkeys(_find_own_field(records[0], excluded) for records in samples)
    return ",".join(own_fields) if len(own_fields) > 1 and all(own_fields) else ""


def _find_own_field(record: Any, excluded: Collection[str]) -> str:
    for path in sorted(iter_paths(record), key=lambda path: not _has_time_name(path)):
        value = get_path(record, path)
        if path not in excluded and is_time_stamp(path, value) and (read_time(value) or 0) >= MIN_UNIX_TIME:
            return path
    return ""


def _mostly_rise(times_by_log: Sequence[Sequence[Time]]) -> bool:
    pairs = [pair for times in times_by_log for pair in pairwise(times)]
    return sum(later < earlier for earlier, later in pairs) <= MAX_DESCENTS * len(pairs)


def is_time_stamp(path: str, value: Any) -> bool:
    time = None if _OTHER_TIMES.search(path) else read_time(value)
    if time is not None and isinstance(value, str) and LEADING_SECONDS.match(value):
        return True
    return time is not None and (time >= MIN_UNIX_TIME or not _TIME_WORDS.isdisjoint(_list_words(path)))


def _has_time_name(path: str) -> bool:
    return _get_last_name(path).lstrip("@_").lower() in _TIME_WORDS


def _list_words(path: str) -> set[str]:
    """Return the words of a field's name, in lower case: `eventTime` has `event` and `time`.

    A run of capitals is one word, so `CPUTime` has `cput` and `ime`, and is not taken for a time stamp.
    """
    return {word.lower() for word in _WORD.findall(_get_last_name(path))}


def _get_last_name(path: str) -> str:
    return path.rpartition(".")[2]


@dataclass(slots=True)
class Descents:
    field: str
    last: Any
    """The time stamp of the latest line, as it was written."""
    count: int = 0
    first_line: int = 0
    """The number of the first such line, or 0 if there is none."""

    @classmethod
    def find(cls, record: Any, excluded: Collection[str]) -> Descents | None:
        """Start with a log's first record; return None if it has no time stamp."""
        for path in iter_paths(record):
            value = get_path(record, path)
            if _get_last_name(path) not in excluded and is_time_stamp(path, value):
                return cls(path, value)
        return None

    def note(self, record: Any, line: int) -> None:
        """Compare the time stamp of the next record with the last one. One of another type is skipped."""
        if type(value := get_path(record, self.field)) is not type(self.last):
            return
        # Parsing is slow, so the values are first compared as they were written. Mappings, which are protobuf
        # times, cannot be compared in that way.
        if isinstance(value, Mapping) or value < self.last:
            time, earlier = read_time(value), read_time(self.last)
            if time is not None and earlier is not None and time < earlier:
                self.count, self.first_line = self.count + 1, self.first_line or line
        self.last = value


def get_path(record: Any, path: str) -> Any:
    if type(record) is not dict and not isinstance(record, Mapping):
        return None
    if path in record:
        return record[path]
    outer, _, inner = path.partition(".")
    return get_path(record[outer], inner) if inner and outer in record else None


def get_first(record: Any, paths: str) -> Any:
    """Return the first field that a record has, of several that are separated by commas."""
    return next((value for path in paths.split(",") if (value := get_path(record, path)) is not None), None)


def iter_paths(record: Any, depth: int = _MAX_DEPTH) -> Iterator[str]:
    """Yield the paths of a record's fields that are no objects themselves."""
    if isinstance(record, Mapping) and depth:
        for name, value in record.items():
            if isinstance(value, Mapping) and not is_protobuf_time(value):
                yield from (f"{name}.{path}" for path in iter_paths(value, depth - 1))
            else:
                yield str(name)
    # The record of a line of text has further fields, such as `text`, which `items` does not list.
    if type(record) is LineRecord:
        yield from record.extras
