"""Choose the workload of a history: the one that the user names, or else the first that all its calls fit.

    write(1), write(2), read() -> #{1 2}, read() -> #{}

These calls fit causal-reverse, which accepts the empty read, and a set, which has lost its elements. The
first is chosen, and the second is its rival. A pass stands only if it satisfies the rules of all rivals.
A violation needs no such test: what violates the earlier workload violates the later one's stronger level.
"""

from collections.abc import Iterator
from functools import cached_property
from typing import Final, NamedTuple

from dscheck.common import spelling
from dscheck.common.account import Guess
from dscheck.common.errors import DscheckError
from dscheck.common.option_names import format_option
from dscheck.consistency.levels import RULE_PREFIX
from dscheck.consistency.workloads import maelstrom
from dscheck.consistency.workloads.catalogue import JEPSEN_WORKLOADS
from dscheck.consistency.workloads.forms import NOTHING
from dscheck.consistency.workloads.independent import split_pairs
from dscheck.consistency.workloads.workload import Scope, Workload
from dscheck.histories.formats.jepsen.maelstrom import marks_final_reads
from dscheck.histories.history import History

WORKLOADS: Final = JEPSEN_WORKLOADS | maelstrom.MAELSTROM_WORKLOADS
_ALIASES: Final = {
    "cas-register": "register",
    "comments": "causal-reverse",
    "list-append": "append",
    "multi-key-acid": "multi-register",
    "mutex": "lock",
    "rw-register": "wr",
    "single-key-acid": "register",
    "total-queue": "queue",
}
"""The names in elle-cli and in some suites."""


class Recognition(NamedTuple):
    name: str
    has_pairs: bool = False
    """Whether the values are `[key value]` pairs, which the reader has left as they are."""
    is_named: bool = False
    """Whether the user has named the workload."""
    rivals: tuple[str, ...] = ()

    @property
    def workload(self) -> Workload:
        return WORKLOADS[self.name]

    def translate(self, history: History) -> History:
        if self.has_pairs:
            history = split_pairs(history) or history
        translate = self.workload.translate
        return translate(history) if translate else history

    def list_levels(self, history: History) -> tuple[str, ...]:
        """Return the levels of the rule; none if that is the default level."""
        if self.name in JEPSEN_WORKLOADS:
            return self.workload.rule_levels
        return maelstrom.list_levels(history, self.workload, is_named=self.is_named)

    def list_guesses(self, history: History) -> tuple[Guess, ...]:
        if self.is_named:
            return ()
        if self.name in JEPSEN_WORKLOADS:
            return (Guess("workload", f"Jepsen's {self.name}", "--workload"),)
        return (maelstrom.describe_guess(history, self.workload),)


def resolve_workload(name: str) -> str:
    """Return a workload's own name. Raises DscheckError for an unknown one."""
    plain = name.strip().lower().replace("_", "-").removeprefix(RULE_PREFIX)
    for candidate in (_ALIASES.get(plain, plain), maelstrom.PREFIX + plain):
        if candidate in WORKLOADS:
            return candidate
    similar = spelling.similar_names(plain, [*WORKLOADS, *_ALIASES])
    raise DscheckError(
        f"unknown workload {name!r}. {spelling.suggest(plain, similar, 'dscheck guide from-jepsen')}"
    )


def recognise(history: History) -> Recognition | None:
    """Return the workload of a history from Jepsen or Maelstrom, if it is a standard one."""
    run, matcher = maelstrom.get_run(history), _Matcher(history)
    if (name := f"{maelstrom.PREFIX}{run.get('workload')}") in WORKLOADS:
        # Jepsen's own tests may pause before their final reads too, but they do not mark them.
        is_certain = run.get("source") != "operations" or marks_final_reads(history)
        return Recognition(name, rivals=() if is_certain else matcher.list_rivals(name))
    # Only dscheck's own recordings have the column `final`.
    if not history.is_from_jepsen or history.final is not None:
        return None
    first = next(matcher.iter_recognitions(list(JEPSEN_WORKLOADS.values())), None)
    # A workload with a stronger level, or without a data type, leaves nothing for a rival to find.
    if first is None or first.workload.scope is not Scope.RULE or not first.workload.has_data_type:
        return first
    return first._replace(rivals=matcher.list_rivals(first.name))


def require_fit(history: History, name: str) -> Recognition:
    """Return the workload that the user has named. Raises HistoryError at a call that does not fit it."""
    name = resolve_workload(name)
    workload, matcher = WORKLOADS[name], _Matcher(history)
    if not len(history):
        return Recognition(name, is_named=True)
    if fitting := list(matcher.iter_fitting(workload)):
        _refuse_other_type(history, workload)
        best = next(filter(workload.sign, fitting), fitting[0])
        return Recognition(name, has_pairs=best is not history, is_named=True)
    misfit = workload.find_foreign_call(history) or workload.find_wrong_form(history)
    assert misfit is not None
    function = history.functions[history.function[misfit.row]]
    raise history.error_at(
        misfit.row,
        f"this {function} does not fit the workload {name}, which has {misfit.expected}",
        fix=f"leave {format_option('workload')} out, or rename functions with {format_option('functions')}",
    )


def _refuse_other_type(history: History, workload: Workload) -> None:
    """Loose forms, such as a register's, also fit calls that a more specific workload explains."""
    if (found := recognise(history)) is None or found.name == workload.name:
        return
    if not found.workload.has_data_type or found.workload.model not in (None, workload.model):
        raise DscheckError(
            f"{history.name} has the calls of the workload {found.name}, which {workload.name} would "
            f"misread: leave {format_option('workload')} out, or use {format_option('model')}"
        )


class _Matcher:
    def __init__(self, history: History) -> None:
        self._history = history

    @cached_property
    def _with_keys(self) -> History | None:
        return split_pairs(self._history)

    def iter_fitting(self, workload: Workload) -> Iterator[History]:
        """Yield the history if its calls fit, and then the history with its pairs split if those do."""
        history = self._history
        if workload.find_foreign_call(history):
            return
        if not workload.find_wrong_form(history):
            yield history
        # The reader has split the pairs if a read without an argument was invoked with `[key nil]`.
        has_plain_read = any(one.function == "read" and one.argument is NOTHING for one in workload.calls)
        if has_plain_read and "read" in history.functions:
            return
        if self._with_keys is not None and not workload.find_wrong_form(self._with_keys):
            yield self._with_keys

    def iter_recognitions(self, workloads: list[Workload]) -> Iterator[Recognition]:
        for workload in workloads:
            fitting = next(filter(workload.sign, self.iter_fitting(workload)), None)
            if fitting is not None:
                yield Recognition(workload.name, has_pairs=fitting is not self._history)

    def list_rivals(self, name: str) -> tuple[str, ...]:
        others = [one for one in JEPSEN_WORKLOADS.values() if one.rule and one.name != name]
        return tuple(recognition.name for recognition in self.iter_recognitions(others))
