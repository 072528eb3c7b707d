"""Decides how to order time stamps without a zone among others that have one.

Unless the user gives their zone, they are read as UTC. The logs come from one run, so their times should
overlap. Whether UTC is a safe guess therefore depends on the time stamps that have a zone:

    without a zone    with a zone       decision
    14:00:00          14:00:01Z         UTC is assumed, since the logs then overlap
    14:00:00          12:00:01Z         unclear, since they would overlap in the zone +02:00
    14:00:00          14:00:01+02:00    unclear, since local time is likely, but UTC is possible

Times that are too far apart for any zone to change their order are never unclear.
"""

from dataclasses import dataclass
from typing import Any, Final

from dscheck.common.dates import parse_offset
from dscheck.common.errors import DscheckError
from dscheck.common.option_names import format_option
from dscheck.trace_validation.inputs.time_stamps import Time, find_offset
from dscheck.trace_validation.semantics.matching import describe, quote

_MINUTE: Final = 60 * 10**9
_OFFSETS: Final = range(-12 * 60 * _MINUTE, 14 * 60 * _MINUTE + 1, 15 * _MINUTE)
"""The offsets from UTC that a zone may have, in nanoseconds."""


def parse_zone(text: str) -> int:
    """Return the offset of a zone such as +02:00 or UTC, in nanoseconds. Raises DscheckError for a name."""
    if not isinstance(text, str) or (minutes := parse_offset(text)) is None:
        raise DscheckError(
            f"{format_option('time_zone')} needs UTC or an offset such as +02:00, not {quote(text)}"
        )
    return minutes * _MINUTE


@dataclass(slots=True)
class _Span:
    """The earliest and the latest of some times, in nanoseconds, and an example as it was written."""

    example: Any
    earliest: float
    latest: float


class TimeZones:
    def __init__(self, zone: str | None) -> None:
        self._offset = None if zone is None else parse_zone(zone)
        self._spans: dict[bool, _Span] = {}
        """By whether the times have a zone."""
        self._has_local_offset = False

    def to_utc(self, value: Any, time: Time) -> Time:
        """Return the time in UTC of the logged time stamp `value`.

        `time` is its time if a missing zone means UTC.
        """
        offset = find_offset(value)
        if self._offset is not None:
            return time - self._offset if offset is None else time
        has_zone = offset is not None
        if (span := self._spans.get(has_zone)) is None:
            self._spans[has_zone] = _Span(value, float(time), float(time))
        elif time > span.latest:
            span.latest = float(time)
        elif time < span.earliest:
            span.earliest = float(time)
        # This time stamp shows that some machine logs local time, so it is the better example for the
        # message.
        if offset and not self._has_local_offset:
            self._has_local_offset, self._spans[True].example = True, value
        return time

    @property
    def assumes_utc(self) -> bool:
        """Whether times without a zone were compared with others, and the user has not given their zone."""
        return len(self._spans) > 1

    def find_conflict(self) -> str:
        """Describe the time stamps if their order depends on a zone that is unknown; else return ""."""
        if not self.assumes_utc:
            return ""
        local, zoned = self._spans[False], self._spans[True]
        # If the unknown zone has an offset between `least` and `most`, the two spans overlap, or are at most
        # a minute apart.
        least, most = local.earliest - zoned.latest - _MINUTE, local.latest - zoned.earliest + _MINUTE
        if self._has_local_offset:
            # Some log has local time, so UTC is not a safe guess. The order is unclear if any real zone makes
            # the spans overlap.
            is_unclear = least <= _OFFSETS[-1] and most >= _OFFSETS[0]
        else:
            # All known zones are UTC. The order is unclear only if the spans do not overlap in UTC, but do in
            # a zone that is at least an hour from UTC.
            overlapping_offsets = [offset for offset in _OFFSETS if least <= offset <= most]
            is_unclear = 0 not in overlapping_offsets and any(
                abs(offset) >= 60 * _MINUTE for offset in overlapping_offsets
            )
        if not is_unclear:
            return ""
        return f"{describe(local.example)} has no time zone, unlike {describe(zoned.example)}"


def advise_zone() -> str:
    offset, utc = format_option("time_zone", "+02:00"), format_option("time_zone", "UTC")
    return f"give the zone of such times, as in {offset} or {utc}"
