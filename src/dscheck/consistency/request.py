"""`Request`: the options of `verify`, as the command and the Python function pass them on."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Annotated, Any

from dscheck.common.account import Account, check_strictness, parse_accepted
from dscheck.common.cluster import Cluster
from dscheck.common.errors import DscheckError
from dscheck.common.option_names import format_option
from dscheck.common.options import Option
from dscheck.common.packages import expand_dotted_name
from dscheck.common.shared_options import (
    ACCEPT,
    ALLOW_VACUOUS,
    CLUSTER,
    CONSISTENCY,
    DATA_TYPE,
    DISK,
    MEMORY,
    STRICT,
    TIME,
    WORKLOAD,
)
from dscheck.histories.reading import Source
from dscheck.specifications.specification import Specification


@dataclass(frozen=True, slots=True, kw_only=True)
class Request:
    """What to check, and within which limits. The fields are the arguments of `verify`."""

    model: Annotated[str | Specification | None, DATA_TYPE.adapt(default_text="detected")] = None
    consistency: Annotated[
        Sequence[str],
        CONSISTENCY.adapt(default_text="the usual levels of the data type"),
    ] = ()
    workload: Annotated[
        str | None,
        WORKLOAD.adapt(
            "It is one of Jepsen's or Maelstrom's, such as bank or set-full. Only its own rule is then "
            "checked, and any level that you request.",
            section="Checks",
            metavar="NAME",
        ),
    ] = None
    initial: Annotated[
        Any,
        Option(
            "Checks",
            "text",
            "Initial value of every key, as JSON; or unknown, for a log that begins in mid-run.",
            metavar="VALUE",
        ),
    ] = None
    time: Annotated[float | None, TIME] = None
    memory: Annotated[int | None, MEMORY] = None
    disk: Annotated[Source | None, DISK.adapt("Only linearizability is then checked.")] = None
    cluster: Annotated[str | Cluster | None, CLUSTER] = None
    accept: Annotated[Sequence[str], ACCEPT] = ()
    allow_vacuous: Annotated[bool, ALLOW_VACUOUS] = False
    strict: Annotated[bool, STRICT] = False
    reader_options: Mapping[str, Any] = field(default_factory=dict)
    keeps_acknowledgements: bool = False
    """Whether a user's specification gets the recorded results of updates, such as "OK", in place of None.

    Users cannot set it. A specification may refuse a call only because it gets None. So after such a
    violation, checked_results.py checks the history again with this set.
    """

    def __post_init__(self) -> None:
        check_strictness(strict=self.strict, allow_vacuous=self.allow_vacuous)
        object.__setattr__(self, "accept", parse_accepted(self.accept))
        if self.workload is not None and self.model is not None:
            options = f"{format_option('workload')} or {format_option('model')}"
            raise DscheckError(f"a workload has its own data type: use either {options}")
        if isinstance(self.model, str):
            object.__setattr__(self, "model", expand_dotted_name(self.model))

    @property
    def is_partitioned(self) -> bool:
        return self.disk is not None or self.cluster is not None

    @property
    def account(self) -> Account:
        return Account(accepted=tuple(self.accept), allow_vacuous=self.allow_vacuous, strict=self.strict)
