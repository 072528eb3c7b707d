"""How locks are checked.

A process that acquires a lock twice violates a lock without owners, but not a reentrant one. So if the type
was only guessed, such a history is also checked as a `reentrant-lock`. Conversely, a release by another
process violates only an `owned-lock`.
"""

from dscheck.consistency.groups import has_repeats
from dscheck.consistency.interpretation.locks import describe_foreign_release, is_acquired_again
from dscheck.consistency.linearizability.near_linear import sets_and_locks
from dscheck.consistency.linearizability.near_linear.engine import EngineAlgorithm
from dscheck.consistency.type_interface.data_type import DataType, PartitionObstacle, Rival
from dscheck.histories.history import History
from dscheck.specifications.lock import FencedLock, Mutex, OwnedLock, ReentrantLock
from dscheck.specifications.specification import Specification


class OwnedLockType(DataType):
    specification: type[Specification] = OwnedLock

    def explain_untested(self, history: History) -> str:
        is_tested = history.metadata.initial or has_repeats(history.key)
        return "" if is_tested else "no lock was called twice"


class ReentrantLockType(OwnedLockType):
    specification = ReentrantLock


class LockType(OwnedLockType):
    specification: type[Specification] = FencedLock

    def list_look_alikes(self, history: History) -> list[str]:
        return ["reentrant-lock"] if is_acquired_again(history) else []

    def find_faulty_rival(self, history: History) -> Rival | None:
        # Jepsen defines its locks without owners. A lock that is held at the start has an unknown one.
        if history.is_from_jepsen or history.metadata.lacks_processes or history.metadata.initial:
            return None
        reason = describe_foreign_release(history)
        return Rival("owned-lock", reason) if reason else None

    def find_partition_obstacle(self, sample: History, *, is_guessed: bool) -> PartitionObstacle | None:
        if not is_guessed:
            return None
        problem = "only the whole history shows whether its locks are reentrant"
        return PartitionObstacle(problem, f"name the type, as in {{model={self.specification.name}}}")


class MutexType(LockType):
    specification = Mutex
    near_linear = EngineAlgorithm(sets_and_locks.LOCK)
