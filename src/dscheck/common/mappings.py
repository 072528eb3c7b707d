"""The decorator `@mapping`, and the types that a mapping for `verify` returns.

A mapping translates each record of a log. For `verify`, it returns operations:

    @mapping(time_unit="ms")
    def read(record):    # {"client": 1, "cmd": "get", "key": "x", "reply": 7, "start": 10, "end": 12}
        return Op(record["cmd"], key=record["key"], result=record["reply"], process=record["client"],
                  invoked=record["start"], returned=record["end"])

If the log has separate records for the start and the end of a call, it returns an `Invoke` and later a
`Return`. In all three types, the default `...` stands for a value that the log does not give.

`follow` uses the same decorator, with its own result types.
"""

import inspect
import os
from collections.abc import Callable, Hashable, Iterable, Sequence
from dataclasses import KW_ONLY, dataclass, field
from pathlib import Path
from typing import Any, Final, overload

from dscheck.common.errors import DscheckError
from dscheck.common.importing import import_file
from dscheck.common.packages import expand_dotted_name
from dscheck.common.spelling import suggest

MappingSource = Callable[..., Any] | str | os.PathLike[str]
"""A mapping, or its file as `FILE` or `FILE:NAME`."""
Steps = Sequence[tuple[str, Any, Any]]
"""The micro-operations of a transaction, each as (kind, key, value), such as `("r", "x", 1)`."""

TIME_UNITS: Final = ("s", "ms", "us", "ns")
_OPTIONS: Final = "_dscheck_mapping"
"""The attribute in which `@mapping` stores the `MappingOptions` on the function."""


@dataclass(slots=True)
class Op:
    """A whole operation. Its values are taken as they are: None is nil, and "7" is not 7.

    Give any two of `invoked`, `returned` and `duration`, or none if the log has no times.
    """

    function: str
    argument: Any = ...
    result: Any = ...
    """If it is left out, the result is unknown. None means that a read found nothing."""
    _: KW_ONLY
    value: Any = ...
    """For a log with one column for both: the result if the function has one, such as `get`, and otherwise
    the argument."""
    process: Hashable = None
    key: Any = None
    outcome: Any = None
    """"ok", "fail", "unknown", "absent", "refused", or a status such as 404; by default ok if it returned.

    "fail" means that it certainly had no effect, and "unknown" that it may have had one. "absent" means that
    it found nothing, and "refused" that its condition was not met, as with a compare-and-set.
    """
    error: Any = None
    """The error message or code, if any. The outcome is then unknown, unless the error itself shows it."""
    invoked: Any = None
    returned: Any = None
    duration: Any = None
    final: bool = False
    """Whether it is a final read: one that was taken after the system had healed."""
    micro: Steps | None = None
    """The reads and writes of a transaction, if the operation is a whole one."""
    transaction: Hashable = None
    """The id of its transaction, if the operation is only one step of it."""
    id: Hashable = None
    """The id of its request. Equal calls with one id are retries, and take effect at most once."""


@dataclass(slots=True)
class Invoke:
    """The invocation of an operation. A `Return` with its `id`, or else its `process`, completes it.

    Here `id` pairs the two events, and `time` is that of the event. The other fields are those of `Op`.
    """

    function: str
    argument: Any = ...
    _: KW_ONLY
    process: Hashable = None
    key: Any = None
    id: Hashable = None
    time: Any = None
    final: bool = False
    micro: Steps | None = None


@dataclass(slots=True)
class Return:
    """The completion of an operation that an `Invoke` began."""

    result: Any = ...
    _: KW_ONLY
    process: Hashable = None
    id: Hashable = None
    outcome: Any = None
    error: Any = None
    time: Any = None
    micro: Steps | None = None
    """The steps of the invocation again, with the values that were read."""


@dataclass(frozen=True, slots=True)
class MappingOptions:
    """What a mapping declares about its logs: see `mapping`."""

    hidden: tuple[str, ...] = ()
    complete_sends: bool = False
    records: str | None = None
    time_unit: str | None = None
    duration_unit: str | None = None
    ignore: tuple[str, ...] = ()
    unanswered: tuple[str, ...] = ()
    hints: dict[str, Any] = field(default_factory=dict)
    """The data type and its options."""


@overload
def mapping[F: Callable[..., Any]](function: F, /) -> F: ...
@overload
def mapping[F: Callable[..., Any]](
    *,
    hidden: Iterable[str] = (),
    complete_sends: bool = False,
    records: str | None = None,
    time_unit: str | None = None,
    duration_unit: str | None = None,
    ignore: Iterable[str] = (),
    unanswered: Iterable[str] = (),
    datatype: str | None = None,
    versions: str | None = None,
    tolerance: float | None = None,
    late: float | None = None,
) -> Callable[[F], F]: ...
def mapping(
    function: Any = None,
    /,
    *,
    hidden: Iterable[str] = (),
    complete_sends: bool = False,
    records: str | None = None,
    time_unit: str | None = None,
    duration_unit: str | None = None,
    ignore: Iterable[str] = (),
    unanswered: Iterable[str] = (),
    datatype: str | None = None,
    versions: str | None = None,
    tolerance: float | None = None,
    late: float | None = None,
) -> Any:
    """Mark the function that maps a record of a log to its meaning.

    For `verify`, it takes the record, and returns an `Op`, an `Invoke`, a `Return`, or several of them.

    For `follow`, it is a method of the model or a function beside it, and takes the model and the record. It
    returns a `Reading` (what the record shows of a step of the model), a list of alternative readings, or a
    `Start` (the parameters of the model that the log needs).

    Either kind may take one more parameter, a dict in which it keeps notes between records. It returns `[]`
    to pass over a record. None means that the record is unknown, which is an error.

    Args:
        function: The function.
        hidden: For `follow`: the steps that the log does not show; "receive" stands for all handlers.
        complete_sends: For `follow`: whether the log shows every message that is sent, so that a missing one
            is a mismatch.
        records: The path to the records in a JSON value, such as "hits.hits".
        time_unit: For `verify`: the unit of times that are numbers: "s", "ms", "us" or "ns". That of Unix
            time is detected.
        duration_unit: For `verify`: the unit of durations that are numbers.
        ignore: For `verify`: the fields that do not affect the verdict.
        unanswered: For `verify`: open questions about the log, as a generated draft of a mapping lists them.
            While there are any, the verdict is undecided.
        datatype: For `verify`: the name of a built-in data type. By default it is detected.
        versions: For a `versioned-kv`, a key-value store with versions: what these promise. "tags" are
            opaque, "reusable" versions may come back after a deletion, "revisions" increase across the whole
            store, and "consecutive" revisions increase by exactly 1.
        tolerance: For a `versioned-kv`: the seconds by which a key may expire early.
        late: For a `versioned-kv`: the seconds by which a key may expire late.
    """
    for name, unit in (("time_unit", time_unit), ("duration_unit", duration_unit)):
        if unit not in (None, *TIME_UNITS):
            raise DscheckError(f"{name}={unit!r} is not a unit; use one of {', '.join(TIME_UNITS)}")
    if not isinstance(records, str | None):
        raise DscheckError(f'records={records!r} is not a path; write one such as "hits.hits"')
    if datatype != "versioned-kv" and (versions, tolerance, late) != (None, None, None):
        raise DscheckError('versions=, tolerance= and late= need datatype="versioned-kv"')
    hints = {"datatype": datatype, "versions": versions, "tolerance": tolerance, "late": late}
    options = MappingOptions(
        _as_tuple(hidden),
        complete_sends,
        records,
        time_unit,
        duration_unit,
        _as_tuple(ignore),
        _as_tuple(unanswered),
        {name: value for name, value in hints.items() if value is not None},
    )

    def mark[F: Callable[..., Any]](marked: F) -> F:
        setattr(marked, _OPTIONS, options)
        return marked

    return mark if function is None else mark(function)


def _as_tuple(names: Iterable[str]) -> tuple[str, ...]:
    return (names,) if isinstance(names, str) else tuple(names)


def get_options(function: object) -> MappingOptions | None:
    """Return the options of a function that is marked @mapping; None for any other object."""
    options = getattr(function, "__dict__", {}).get(_OPTIONS)
    return options if isinstance(options, MappingOptions) else None


def split_reference(reference: str | os.PathLike[str]) -> tuple[Path, str]:
    reference = expand_dotted_name(os.fspath(reference))
    location, _, name = reference.partition(".py:")
    return Path(f"{location}.py" if name else reference), name


def load_mapping(reference: str | os.PathLike[str]) -> Callable[..., Any]:
    """Return the function that `FILE:NAME` names, or else the file's marked or only public function."""
    path, name = split_reference(reference)
    if path.suffix != ".py":
        raise DscheckError(f"{reference} is not a Python file, such as ./mapping.py")
    module = import_file(path, f"dscheck_mapping_{path.stem}")
    functions = {name: value for name, value in vars(module).items() if inspect.isfunction(value)}
    if name:
        if name not in functions:
            raise DscheckError(f"{path} has no function {name}. {suggest(name, functions)}")
        return functions[name]
    marked = [function for function in functions.values() if get_options(function)]
    public = [
        function
        for name, function in functions.items()
        if function.__module__ == module.__name__ and not name.startswith("_")
    ]
    candidates = marked or public
    if len(candidates) != 1:
        raise DscheckError(
            f"{path} must have exactly one function marked @mapping; or choose one with {path}:NAME"
        )
    return candidates[0]
