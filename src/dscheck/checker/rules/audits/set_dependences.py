"""What is known of the order of sets in one system, and what that means for its verdict."""

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import NamedTuple

from dscheck.checker.notation.source import format_line
from dscheck.checker.rules.audits.set_iteration import Site
from dscheck.common.account import Account, Doubt, Omission, name_doubt
from dscheck.common.formatting import join_first, join_with_and
from dscheck.common.option_names import format_option

_ADVICE = "write choose(...) for any member, or sorted(...) or min(...) for a fixed order"


class Dependence(NamedTuple):
    site: Site
    method: str


@dataclass
class SetOrderFindings:
    """Each set has the names of methods."""

    dependences: list[Dependence] = field(default_factory=list)
    """The dependences for which the search has tried only one order."""
    sampled: set[str] = field(default_factory=set)
    """Some runs were left out, with no sign of a use of the order, or some orders of large sets."""
    unfinished: set[str] = field(default_factory=set)
    """They use the order, and a limit has ended their test."""
    opaque: set[str] = field(default_factory=set)
    """They pass a set to code in which its order cannot be selected."""
    chosen: set[str] = field(default_factory=set)
    """They have made an order a choice (chosen_orders.py). The next two are among these."""
    too_many: set[str] = field(default_factory=set)
    disabled: set[str] = field(default_factory=set)
    """A guard has failed after such a choice."""

    def describe_dependences(self) -> Iterator[tuple[str, str]]:
        """Yield each method that depends on an order, and a sentence with its lines."""
        sites: defaultdict[str, list[str]] = defaultdict(list)
        for site, method in sorted(set(self.dependences)):
            sites[method].append(format_line(*site))
        for method, lines in sites.items():
            text = "depends on the order of a set, which Python leaves open, and only one order was tried"
            yield method, f"{method} ({join_with_and(lines)}) {text}"

    def build_account(self) -> Account:
        return Account(left_out=tuple(self._list_omissions()), untested=tuple(self._list_doubts()))

    def _list_omissions(self) -> Iterator[Omission]:
        reason, remedy = (
            "tested on a sample",
            f"iterate over sorted(...), or use {format_option('audit', 'all')}",
        )
        for method in sorted(self.unfinished):
            what, name = f"other orders of the sets in {method}", _name_doubt(method)
            yield Omission(what, 1, reason, remedy, may_hide_violation=True, name=name)
        if names := sorted(self.sampled - self.unfinished):
            what = f"other orders of the sets in {join_first(names)}"
            yield Omission(what, len(names), reason, remedy, name="sampled-set-orders")

    def _list_doubts(self) -> Iterator[Doubt]:
        for method, text in self.describe_dependences():
            yield Doubt(text, _ADVICE, name=_name_doubt(method))
        for method in sorted(self.opaque):
            reason = f"{method} passes a set to code in which dscheck cannot try its other orders"
            yield Doubt(reason, "pass sorted(...) of the set", name=_name_doubt(method))
        for method in sorted(self.too_many):
            reason = f"{method} depends on the order of a set that has too many orders to try"
            yield Doubt(reason, _ADVICE, name=_name_doubt(method))

    def list_progress_doubts(self, *, has_recovery: bool) -> Iterator[Doubt]:
        """For a check of deadlocks or liveness, to which a step is enabled if any choice enables it.

        Likewise, a @recoverable counts a path that needs a lucky order.
        """
        for method in sorted(self.chosen if has_recovery else self.disabled):
            reason = f"progress may depend on the order of a set in {method}, which Python leaves open"
            yield Doubt(reason, _ADVICE, name=_name_doubt(method))


def _name_doubt(method: str) -> str:
    return name_doubt("set-order", method)
