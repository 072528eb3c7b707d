"""The validated options of trace validation (`follow`)."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from dscheck.histories.sources.records import ReadOptions
from dscheck.trace_validation.inputs.logs import Source

DEFAULT_MAX_HIDDEN: Final = 3
DEFAULT_MAX_STEPS: Final = 100_000


@dataclass(frozen=True, kw_only=True)
class Request:
    """The arguments of `follow`, and internal settings that differ between attempts to match the log."""

    sources: Sequence[tuple[str, Source]]
    """The name and content of each log."""
    read_options: ReadOptions = field(default_factory=ReadOptions)
    mapping: Callable[..., Any] | None = None
    properties: Sequence[str] = ()
    hidden: Sequence[str] | None = None
    """None if the user has not said which steps are hidden."""
    max_hidden: int = DEFAULT_MAX_HIDDEN
    complete_sends: bool = False
    max_steps: int = DEFAULT_MAX_STEPS
    until: int | None = None
    keep_run: bool = False
    allow_vacuous: bool = False
    strict: bool = False
    progress: Callable[[Mapping[str, float]], None] | None = None
    order_by: str | None = None
    """The field by which the user wants the events sorted; "" for none, and None to look for one."""
    each: str = ""
    """The field by which the log was split into runs."""
    time_field: str = ""
    """The field of the time stamps, whether it was given or found."""
    follows_time: bool = False
    """Whether only events with equal time stamps can be swapped. Otherwise other swaps are counted."""
    counts_copies: bool = False
    """Whether equal messages stay apart, although the model's network would merge them."""
    sends_are_inline: bool = False
    """Whether the record of a step must show all its messages itself."""
    tries_all_orders: bool = False
    """Whether to try every interleaving of the events of different logs or nodes, instead of one."""
    last_event: int | None = None
    """Stop once this many events of the log have been matched with steps."""
