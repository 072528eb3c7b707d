"""The rules that decide, from a few facts about a history, whether it tested anything.

If all reads failed, `has_successful_read` is false, and `list_doubts` returns "nothing was tested: no read
succeeded".
"""

from dataclasses import dataclass, field, fields
from typing import Final

from dscheck.common.account import Doubt
from dscheck.consistency.interpret import Decisions
from dscheck.consistency.level_result import NOTHING_TESTED
from dscheck.consistency.type_interface.data_type import MinimalTest
from dscheck.consistency.type_interface.registry import get_data_type
from dscheck.specifications.catalogue import is_own
from dscheck.specifications.specification import Specification

REMEDY: Final = "find out why the operations failed or timed out, and record again"
_VALUES_REMEDY: Final = "record each argument and result; in a table, check which columns were read as those"


@dataclass(frozen=True, slots=True, kw_only=True)
class Activity:
    """The facts that decide whether a history tests anything. Those of its partitions can be added up."""

    successes: int = 0
    has_failures: bool = False
    """Whether some operation failed or timed out."""
    is_tested: bool = False
    """Whether a successful read follows a write that is known to have taken effect, or to have failed.

    The other ways to test something also set it, such as an observed write that timed out. If it is set, the
    fields for built-in data types and for a user's are irrelevant, and may be unset.
    """

    has_values: bool = False
    """Whether an initial value, a stored argument or an observed result is not empty."""
    has_storing_call: bool = False
    """Whether some call needs an argument, as a write does."""
    has_observing_call: bool = False
    """Whether some successful call needs a result, as a read does."""
    has_id_call: bool = False
    """Whether some successful call takes nothing and must return a value, as a generator of ids does."""
    constrains_initial: bool = False
    """Whether a read can be wrong whatever the initial value was. Measured only if that value is unknown."""

    # For built-in data types:
    has_successful_read: bool = False
    has_write: bool = False
    has_successful_write: bool = False
    has_read_after_write: bool = False
    """Whether a read, whatever its outcome, follows a write of its key that did not fail."""
    has_successful_read_after_write: bool = False
    """The same for a successful read. That write must have timed out, or `is_tested` would be set instead."""

    # For a user's data type, which need not declare its reads and writes:
    succeeded: frozenset[str] = frozenset()
    """The functions with a successful call."""
    called: dict[str, None] = field(default_factory=dict)
    """All functions, in the order of their first call."""

    def __add__(self, other: Activity) -> Activity:
        names = (member.name for member in fields(self) if member.name != "successes")
        united = {name: getattr(self, name) | getattr(other, name) for name in names}
        return Activity(successes=self.successes + other.successes, **united)

    def list_doubts(self, decisions: Decisions) -> tuple[Doubt, ...]:
        if reason := self._find_vacuity(decisions.datatype, decisions.specification):
            return (Doubt.of_vacuity(reason, REMEDY, name=NOTHING_TESTED),)
        if not self.has_values and self.has_id_call:
            return (Doubt.of_vacuity("no id was read", _VALUES_REMEDY, name=NOTHING_TESTED),)
        if not self.has_values and self.has_storing_call and self.has_observing_call:
            return (Doubt.of_vacuity("all values are empty", _VALUES_REMEDY, name=NOTHING_TESTED),)
        if decisions.is_initial_unknown and not self.constrains_initial:
            return (
                Doubt.of_vacuity(
                    "some initial value explains any result", "check a longer log", name=NOTHING_TESTED
                ),
            )
        return ()

    def _find_vacuity(self, datatype: str, specification: Specification | None) -> str:
        """Return why the failures and timeouts have left nothing tested; empty if they have not."""
        if not self.has_failures:
            return ""
        if not self.successes:
            return "no operation succeeded"
        if get_data_type(datatype).minimal_test is MinimalTest.TWO_IDS and self.successes == 1:
            return "only one id was generated"
        if self.is_tested:
            return ""
        if specification is None or not is_custom(datatype, specification):
            return self._find_untested_write()
        # A user's type does not say which functions read. If one never succeeded, at least two others must
        # have, and one of those must be able to write.
        unsuccessful = [name for name in self.called if name not in self.succeeded]
        if not unsuccessful or (len(self.succeeded) > 1 and self.succeeded - set(specification.pure)):
            return ""
        return f"no {unsuccessful[0]} succeeded"

    def _find_untested_write(self) -> str:
        """Return why no read tested a write.

        The result is empty if reads succeeded, but none was even attempted after a write of its key. The
        failures are then not the reason why no write was tested.
        """
        if not self.has_successful_read:
            return "no read succeeded"
        if self.has_write and not self.has_successful_write:
            return "no write succeeded"
        if self.has_successful_read_after_write:
            return "no read succeeded after a confirmed write of its key"
        return "no read succeeded after a write of its key" if self.has_read_after_write else ""


def is_custom(datatype: str, specification: Specification) -> bool:
    """Whether the specification is a user's, and not the built-in one of this name."""
    return is_own(specification) or specification.name != datatype
