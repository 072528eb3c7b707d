"""The result of checking one consistency level: its verdict, anomalies and witnesses.

A violated `LevelResult` has an `Anomaly` for each kind of violation, and that has a `Witness`:

    LevelResult   level="serializable", verdict=VIOLATED
      Anomaly     name="G2-item", everyday="write skew"
        Witness   operations=(0, 1), with an `Edge` from 0 to 1 and one back

The fields of these classes are also the fields of the JSON output, except for the few that `to_json` removes
or renames.
"""

from collections.abc import Iterable, Mapping, Sequence, Sized
from dataclasses import asdict, dataclass, field, replace
from typing import Any, Final

from dscheck.common.account import Account, Omission, name_doubt
from dscheck.common.formatting import join_with_and, plural
from dscheck.common.limits import STOP_REASONS
from dscheck.common.verdict import Verdict
from dscheck.consistency.reasons import Reason, Remedy, choose_remedy, reword
from dscheck.histories.history import History
from dscheck.specifications.specification import Specification

TIME_LIMIT_REASON: Final = STOP_REASONS["time"]
MEMORY_LIMIT_REASON: Final = STOP_REASONS["memory"]
INTERRUPT_REASON: Final = STOP_REASONS["interrupted"]
TRUNCATED_REASON: Final = Reason("the rest of the history is missing", Remedy.COMPLETE_FILES)
MISSING_PARTS_REASON: Final = Reason(
    "parts of the history are missing, and may explain the apparent violation", Remedy.COMPLETE_FILES
)
ABORT_EXCEPTIONS: Final = (KeyboardInterrupt, MemoryError)
"""The exceptions that abort a check. Results obtained before them remain valid."""
UNREQUESTED_SECONDS: Final = 2.0
"""After a violation, unrequested levels get this much work, in nominal seconds."""
NOT_FALSIFIABLE: Final = "nothing in this history could violate the level"
"""Why a level was not tested, if its checker gives no `untested_reason`."""
NOTHING_TESTED: Final = "nothing-tested"
"""The name of the doubt that the history could violate no requested level."""
_NO_ACCOUNT: Final = Account()
_HIGHER_LIMITS: Final = (Remedy.SET_TIME, Remedy.MORE_TIME, Remedy.MORE_MEMORY)


@dataclass(frozen=True, slots=True)
class Edge:
    """A dependency: one operation must be ordered before another."""

    source: int
    """The row of the earlier operation."""
    target: int
    kind: str
    """ww, wr or rw (w is a write, r a read), session, real-time, predicate, version or causal."""
    sentence: str
    """The reason for the dependency, naming both operations and the values."""
    key: Any = None
    shown_by: int | None = None
    """The row of the read that establishes the dependency, if it is a third operation."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Witness:
    """A small set of operations that proves a violation."""

    operations: tuple[int, ...]
    """Rows of the history, in invocation order."""
    sentence: str
    """The violation, explained in one sentence."""
    edges: tuple[Edge, ...] = ()
    """A dependency cycle, in order: the last edge leads back to the first operation."""
    details: tuple[str, ...] = ()
    """Further sentences."""
    minimal: bool = False
    """Whether removing any one operation removes the violation."""
    order: tuple[int, ...] = ()
    """Linearizability: the longest valid order of operations that was found; if it is long, its end."""
    along: tuple[str, ...] = ()
    """Always empty; a field of the released format."""
    states: tuple[str, ...] = ()
    """Linearizability: the states that are possible during the `stuck` operation."""
    states_complete: bool = False
    """Whether no other state is possible then."""
    stuck: tuple[int, ...] = ()
    """Linearizability: the candidates for the next operation, none of which can be linearized."""
    impossible: tuple[int, ...] = ()
    """The operation that is wrong whatever the others returned, if one is known."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Anomaly:
    """A kind of violation, with one witness."""

    name: str
    """The name in the literature: G1a, G-single, long fork, not linearizable, ..."""
    everyday: str
    """The informal name: aborted read, read skew, ..."""
    witness: Witness
    key: Any = None
    count: int = 1
    """The number of occurrences found. The witness is one of the shortest."""
    has_others: bool = False
    """Whether more occurrences certainly exist. Cycles can be too numerous to count."""


@dataclass(frozen=True, slots=True)
class Unexplained:
    """Where an undecided search for an order stopped. This is no evidence of a violation."""

    operation: int
    """The row of the first operation to complete for which no order was found."""
    neighbours: tuple[int, ...] = ()
    """The rows of the last few other successful operations on its object that began before it completed."""

    def renumber(self, rows: Sequence[int]) -> Unexplained | None:
        """Replace each row n by `rows[n]`. A negative entry stands for an operation that was not recorded."""
        neighbours = tuple(rows[row] for row in self.neighbours if rows[row] >= 0)
        return Unexplained(rows[self.operation], neighbours) if rows[self.operation] >= 0 else None


class Subject:
    """What a search for an order was given: the history as it was finally read, after any prelude."""

    # This class is no dataclass, or `asdict` would copy its fields.
    def __init__(self, history: History, specification: Specification, level: str) -> None:
        self.history, self.specification, self.level = history, specification, level

    def __reduce__(self) -> tuple[Any, ...]:
        """A deep or pickled copy is None: a history is large, and a user's class may not be importable."""
        return type(None), ()


@dataclass(frozen=True, slots=True, kw_only=True)
class LevelResult:
    """The result for one consistency level."""

    level: str
    """A level, guarantee or bound: linearizable, serializable, monotonic-reads, 2-atomic, ..."""
    verdict: Verdict
    covered: str
    """How much was checked, such as "12 keys, 4,000 operations"; then the `remarks`, each after "; "."""
    size: str = ""
    """The part of `covered` before the `remarks`. By default that is all of it. It is not in JSON."""
    remarks: tuple[str, ...] = ()
    """Mostly, why the check was not enough. `with_remark` adds one. In JSON they are only in `covered`."""
    algorithm: str
    """The algorithm used, with its citation."""
    anomalies: tuple[Anomaly, ...] = ()
    """At least one if the level is violated."""
    unexplained: Unexplained | None = None
    """Set if a limit stopped the search for a linearization."""
    implied_by: str | None = None
    """The level from which this verdict follows, if this level was not checked directly."""
    vacuous: bool = False
    """Whether it holds only because nothing was recorded that could have violated it."""
    untested_reason: str = ""
    """What the history lacks to test this level in particular."""
    interrupted: bool = False
    """Whether Ctrl-C stopped the check. The level is then undecided, or its explanation is brief."""
    out_of_memory: bool = False
    """Whether the memory limit stopped a check of linearizability, or kept any check from starting.

    In JSON, only `covered` says so.
    """
    is_given_up: bool = False
    """Whether a limit left it undecided, and the verdict does without it. JSON lists such levels by name."""
    measures: Mapping[str, Any] = field(default_factory=dict)
    """Measurements, such as staleness quantiles and version counts."""
    seconds: float = 0.0
    account: Account = _NO_ACCOUNT
    """What this check guessed, left out or could not test. The overall result adds it to its own account."""
    question: str = ""
    """Set if a violation was found, but disappears under another interpretation of ambiguous input.

    The verdict is then undecided, and this text says what is ambiguous.
    """
    question_remedy: str = ""
    """How the user can settle the `question`, if that is known."""
    subject: Subject | None = field(default=None, compare=False, repr=False)
    """What `orders` needs to find an order later. It is not in JSON."""

    def __post_init__(self) -> None:
        if not self.remarks:
            object.__setattr__(self, "size", self.covered)

    @property
    def undecided_reason(self) -> str:
        """Why the level is undecided; empty if it is not."""
        if self.verdict is not Verdict.UNDECIDED:
            return ""
        return self.question or "; ".join(self.remarks) or "the history has too little information"

    @property
    def is_stopped_by_limit(self) -> bool:
        """Whether it is undecided for lack of work, time or memory."""
        return self.verdict is Verdict.UNDECIDED and choose_remedy(self.remarks) in _HIGHER_LIMITS

    def to_json(self) -> dict[str, Any]:
        """Return the result as plain data. The JSON schema calls the level `promise`."""
        data = {**asdict(self), "verdict": str(self.verdict), "measures": dict(self.measures)}
        del data["size"], data["remarks"], data["out_of_memory"]
        del data["account"], data["question"], data["question_remedy"], data["subject"]
        del data["is_given_up"]
        if self.verdict is not Verdict.UNDECIDED:
            data["unexplained"] = None
        return {"promise": data.pop("level"), **data}


@dataclass(frozen=True, slots=True)
class Finding:
    """What one algorithm found. Its caller adds the level and the coverage, to make a `LevelResult`."""

    anomalies: tuple[Anomaly, ...] = ()
    stop: str | None = None
    """The limit that stopped the check: `time` or `memory`."""
    inconclusive: str | None = None
    """The reason why a finished check is inconclusive: some algorithms are incomplete."""
    measures: Mapping[str, Any] = field(default_factory=dict)

    @property
    def verdict(self) -> Verdict:
        return choose_verdict(self.anomalies, self.reason)

    @property
    def reason(self) -> str:
        if self.stop:
            return reword(f"stopped by the {self.stop} limit", STOP_REASONS[self.stop])
        return self.inconclusive or ""


def choose_verdict(anomalies: Sized, undecided_reasons: Sized) -> Verdict:
    """Return the verdict of a check. An anomaly proves a violation even if the check is incomplete."""
    if anomalies:
        return Verdict.VIOLATED
    return Verdict.UNDECIDED if undecided_reasons else Verdict.HOLDS


def merge_accounts(account: Account, results: Iterable[LevelResult]) -> Account:
    """Add the accounts of these results, without their counts, and with each omission once."""
    for result in results:
        if result.account is not _NO_ACCOUNT:
            new = tuple(omission for omission in result.account.left_out if omission not in account.left_out)
            account += replace(result.account, left_out=new, exercised=())
    return account


def with_remark(result: LevelResult, *remarks: str) -> LevelResult:
    """Append those of the remarks that are not empty to what the result has covered."""
    added = tuple(filter(None, remarks))
    if not added:
        return result
    return replace(result, covered="; ".join((result.covered, *added)), remarks=(*result.remarks, *added))


def with_left_out(result: LevelResult, omissions: Iterable[Omission]) -> LevelResult:
    """List what the check could not look at. A violation does not depend on that."""
    if result.verdict is Verdict.VIOLATED or not (left_out := tuple(omissions)):
        return result
    return replace(result, account=result.account + Account(left_out=left_out))


def with_note(result: LevelResult, sentence: str) -> LevelResult:
    """Add a sentence to each witness."""
    return replace(result, anomalies=tuple(with_detail(anomaly, sentence) for anomaly in result.anomalies))


def with_coverage(result: LevelResult, source: LevelResult) -> LevelResult:
    return replace(
        result,
        covered=source.covered,
        size=source.size,
        remarks=source.remarks,
        unexplained=source.unexplained,
    )


def with_undecided_reasons(result: LevelResult, reasons: Sequence[str]) -> LevelResult:
    """If the result is undecided, add the remark "undecided because A and B"."""
    if result.verdict is not Verdict.UNDECIDED or not reasons:
        return result
    remark = reword(" and ".join(dict.fromkeys(reasons)), *reasons)
    covered = f"{result.covered}; undecided because {remark}"
    return replace(result, covered=covered, remarks=(*result.remarks, remark))


def undecided_if_violated(result: LevelResult, reason: str) -> LevelResult:
    """Downgrade a violation to undecided, because something outside the history may explain it."""
    if result.verdict is not Verdict.VIOLATED:
        return result
    return with_remark(replace(result, verdict=Verdict.UNDECIDED, anomalies=(), implied_by=None), reason)


def undecided_if_holds(result: LevelResult, reason: str) -> LevelResult:
    """Downgrade "holds" to undecided, because the check was incomplete."""
    if result.verdict is not Verdict.HOLDS:
        return result
    return with_remark(replace(result, verdict=Verdict.UNDECIDED, implied_by=None), reason)


def mark_untested(result: LevelResult, reason: str) -> LevelResult:
    if result.verdict is not Verdict.HOLDS or not reason:
        return result
    return replace(result, vacuous=True, untested_reason=reason)


def mark_unchecked(level: str, reason: str, *, algorithm: str = "none") -> LevelResult:
    result = LevelResult(
        level=level,
        verdict=Verdict.UNDECIDED,
        covered="nothing",
        algorithm=algorithm,
        interrupted=reason == INTERRUPT_REASON,
        out_of_memory=reason == MEMORY_LIMIT_REASON,
    )
    return with_remark(result, reason)


def with_detail(anomaly: Anomaly, sentence: str) -> Anomaly:
    return replace(anomaly, witness=replace(anomaly.witness, details=(*anomaly.witness.details, sentence)))


def format_extent(key_count: int, operation_count: int) -> str:
    operations = plural(operation_count, "operation")
    return operations if key_count == 1 else f"{plural(key_count, 'key')}, {operations}"


def format_untested(level: str, reason: str) -> str:
    return f"{level} was not tested, as {reason}"


def name_untested(level: str) -> str:
    """Return the name of the doubt that the history could not violate this one of the requested levels."""
    return name_doubt("untested", level)


def format_given_up(levels: Sequence[str]) -> str:
    """Return what a headline adds to its verdict if these levels were given up."""
    if not levels:
        return ""
    return f" ({join_with_and(levels)} {'was' if len(levels) == 1 else 'were'} given up)"


def describe_abort(error: KeyboardInterrupt | MemoryError) -> str:
    """Return why a check was aborted. A KeyboardInterrupt with a message names a limit, not Ctrl-C."""
    return MEMORY_LIMIT_REASON if isinstance(error, MemoryError) else str(error) or INTERRUPT_REASON
