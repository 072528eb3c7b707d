"""The options of `follow`: as the user gives them, and as one search of the logs uses them."""

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, field
from typing import Annotated, Any, Final, Literal

from dscheck.common.limits import Progress
from dscheck.common.options import Option
from dscheck.common.shared_options import (
    ACCEPT,
    ALLOW_VACUOUS,
    DEPTH,
    FORMAT,
    MAPPING,
    MEMORY,
    PROPERTIES,
    STRICT,
    TIME,
)
from dscheck.histories.sources.records import ReadOptions
from dscheck.trace_validation.sources import FORMATS, Source

DEFAULT_MAX_HIDDEN: Final = 3
DEFAULT_MAX_STEPS: Final = 100_000


@dataclass(frozen=True, kw_only=True)
class FollowOptions:
    story: Annotated[
        str | None,
        Option(
            "Checks",
            "text",
            "Search for a run with these steps instead of checking a log. Separate the steps with ';', or "
            "with '...' to allow any steps in between.",
            metavar="STEPS",
            disables=("Logs", "properties", "accept", "allow_vacuous", "strict", "max_steps"),
        ),
    ] = None
    properties: Annotated[
        Collection[str] | None,
        PROPERTIES,
    ] = None
    accept: Annotated[tuple[str, ...], ACCEPT] = ()
    allow_vacuous: Annotated[bool, ALLOW_VACUOUS] = False
    strict: Annotated[bool, STRICT] = False
    mapping: Annotated[
        Callable[..., Any] | Literal["none"] | None,
        MAPPING.adapt("It is marked with @mapping, and returns steps of the model.", section="Logs"),
    ] = None
    hidden: Annotated[
        Collection[str] | None,
        Option(
            "Logs",
            "text",
            "A step that the log does not show; repeatable. 'receive' means all handlers.",
            metavar="STEP",
            is_repeatable=True,
        ),
    ] = None
    max_hidden: Annotated[
        int,
        Option(
            "Logs",
            "integer",
            "Maximum number of hidden steps between two events.",
            minimum=0,
            no_effect=({"hidden": False, "mapping": False},),
        ),
    ] = DEFAULT_MAX_HIDDEN
    complete_sends: Annotated[
        bool | None, Option("Logs", "flag", "The log shows every message that is sent.")
    ] = None
    order_by: Annotated[
        str | None,
        Option(
            "Logs",
            "text",
            "Sort the events of all logs by this time stamp. With 'none', the logs are one run in an "
            "unknown order.",
            metavar="FIELD",
        ),
    ] = None
    time_zone: Annotated[
        str | None,
        Option(
            "Logs",
            "text",
            "Zone of the time stamps that have none: UTC, or an offset such as +02:00.",
            metavar="OFFSET",
        ),
    ] = None
    each: Annotated[
        str | None,
        Option(
            "Logs",
            "text",
            "Check the records with each value of this field as a separate run.",
            metavar="FIELD",
        ),
    ] = None
    separate: Annotated[
        bool, Option("Logs", "flag", "Check each LOG, or each entry of one folder, as a separate run.")
    ] = False
    until: Annotated[
        int | None,
        Option(
            "Logs",
            "integer",
            "Stop after this line of the log, and show the states that the model may be in.",
            minimum=0,
            metavar="LINE",
        ),
    ] = None
    format: Annotated[
        str | None,
        FORMAT.adapt(section="Logs", choices=FORMATS),
    ] = None
    max_steps: Annotated[
        int,
        Option(
            "Limits", "integer", "Stop as undecided after trying N steps without getting further in the log."
        ),
    ] = DEFAULT_MAX_STEPS
    depth: Annotated[int | None, DEPTH.adapt("This limits a story.", no_effect=({"story": False},))] = None
    time: Annotated[float | None, TIME] = None
    memory: Annotated[int | None, MEMORY] = None


@dataclass(frozen=True, kw_only=True)
class Request(FollowOptions):
    """The settings of one `Attempt` to match a log.

    The options that are declared again here have been resolved against the model and the mapping. The fields
    from `time_field` on are internal, and differ between attempts.
    """

    sources: Sequence[tuple[str, Source]]
    read_options: ReadOptions = field(default_factory=ReadOptions)
    mapping: Callable[..., Any] | None = None
    properties: Sequence[str] = ()
    hidden: Sequence[str] | None = None
    """None if the user has not said which steps are hidden."""
    complete_sends: bool = False
    keep_run: bool = False
    progress: Progress | None = None
    order_by: str | None = None
    """The field by which the user wants the events sorted; "" for none, and None to look for one."""
    each: str = ""
    time_field: str = ""
    """The field of the time stamps, given or found; or several alternatives with commas between them."""
    follows_time: bool = False
    """Whether events must be taken in the order of `time_field`. If not, they may be taken in another order,
    which the result lists as a guess."""
    counts_copies: bool = False
    """Whether a message that is sent twice is in flight twice, even if the model's network keeps one copy."""
    sends_are_inline: bool = False
    """Whether the record of a step must show all messages that the step sends. If not, later records may."""
    tries_all_orders: bool = False
    """Whether to try every interleaving of the events of different logs or nodes, instead of one."""
    compares_order: bool = False
    """Whether states that differ only in the order of a dict's keys are kept apart."""
    tolerant_from: int | None = None
    """Keep runs that violate a property after at least this many events; -1 includes the initial states."""
    last_event: int | None = None
    """Stop once this many events of the log have been matched with steps."""
